/**
 * Runs `work` until the process is told to stop, and delays the shutdown until `work` has ended. Next.js has no hook for
 * that, so this function puts itself in front of Next.js's signal handlers, which finish the requests and exit.
 */
export function runUntilShutdown(work: (stop: AbortSignal) => Promise<void>): void {
  const stop = new AbortController();
  const ended = work(stop.signal).catch(console.error);
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    const handlers = process.listeners(signal);
    const shutDown = async (): Promise<void> => {
      stop.abort();
      await ended;
      for (const handler of handlers) handler(signal);
    };
    process.removeAllListeners(signal).on(signal, () => {
      shutDown().catch(console.error);
    });
  }
}
