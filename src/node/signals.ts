/** The signals that stop a node. */
import { constants } from 'node:os';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/** Calls `stop` at the first signal and ends the process at the second, of either kind. Returns what stops listening. */
export function onStopSignals(stop: () => void): () => void {
  let stopping = false;
  const off = (): void => {
    for (const signal of SIGNALS) process.off(signal, take);
  };
  const take = (signal: NodeJS.Signals): void => {
    if (!stopping) {
      stopping = true;
      stop();
      return;
    }
    // By the signal itself where that can be: `exit` waits for threads, and one may hang in a write.
    off();
    process.kill(process.pid, signal);
    // Process 1 of a container is still here: the kernel drops the signals for which it has no handler.
    process.exit(128 + constants.signals[signal]);
  };
  for (const signal of SIGNALS) process.on(signal, take);
  return off;
}
