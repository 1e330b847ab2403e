/** The signals that a node handles. */
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import type { Log } from '../../log/log.js';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/** Calls `stop` on the first signal and kills the process on the second. Returns a cleanup function. */
export function onStopSignals(stop: (signal: NodeJS.Signals) => void): () => void {
  let stopping = false;
  const off = (): void => {
    for (const signal of SIGNALS) process.off(signal, take);
  };
  const take = (signal: NodeJS.Signals): void => {
    if (!stopping) {
      stopping = true;
      stop(signal);
      return;
    }
    off();
    dieBy(signal);
  };
  for (const signal of SIGNALS) process.on(signal, take);
  return off;
}

/**
 * Calls `reload` on SIGHUP, and ignores the two user signals, which log rotation often sends. Without a handler,
 * SIGUSR1 would open Node's debugger to every local user, and the other two would end the process.
 */
export function onReloadSignals(log: Log, reload: () => Promise<void>): void {
  const hadTerminal = isatty(process.stderr.fd);
  process.on('SIGHUP', (signal) => {
    // This is a real hang-up. The log has nowhere to go, and Node aborts if it exits normally without its terminal.
    if (hadTerminal && !isatty(process.stderr.fd)) {
      process.removeAllListeners(signal);
      dieBy(signal);
    }
    log.info('reloading', { signal });
    reload().catch((error: unknown) => {
      log.error('the files could not be reloaded', { error: String(error) });
    });
  });
  for (const signal of ['SIGUSR1', 'SIGUSR2'])
    process.on(signal, () => {
      log.info('ignored a signal; SIGHUP reloads the files, and SIGTERM stops the node', { signal });
    });
}

/** Ends this process as `signal` would have. The caller must have removed its handlers. */
export function dieBy(signal: NodeJS.Signals): never {
  // Prefer to die by the signal: `exit` waits for worker threads, and one of them may hang in a write.
  process.kill(process.pid, signal);
  // PID 1 of a container survives that, because the kernel drops the signals for which it has no handler.
  process.exit(128 + constants.signals[signal]);
}
