/** The clock and the timers of a connection. The simulator supplies its own. */
export interface EventLoop {
  /** Reads the monotonic clock. */
  nowMs(): number;
  /** Calls `fire` once after `delayMs`, without keeping the process alive. The returned function cancels the timer. */
  after(delayMs: number, fire: () => void): () => void;
  /** Calls `run` at the end of this turn, after pending I/O. */
  afterIo(run: () => void): void;
}

/** The real event loop. Like grpc-js, it reads the globals at each use, so a `RealTimeScope` applies to it. */
export const SYSTEM_LOOP: EventLoop = {
  nowMs: () => performance.now(),
  after(delayMs, fire) {
    // Node warns of a negative delay.
    const timer = setTimeout(fire, Math.max(0, delayMs)).unref();
    return () => {
      clearTimeout(timer);
    };
  },
  afterIo(run) {
    setImmediate(run);
  },
};
