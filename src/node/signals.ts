/** The signals that stop a node. */
import { constants } from 'node:os';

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

/** Ends this process as `signal` would have. The caller must have removed its handlers. */
export function dieBy(signal: NodeJS.Signals): never {
  // Prefer to die by the signal: `exit` waits for worker threads, and one of them may hang in a write.
  process.kill(process.pid, signal);
  // PID 1 of a container survives that, because the kernel drops the signals for which it has no handler.
  process.exit(128 + constants.signals[signal]);
}
