/**
 * A reading of both clocks of Java. Neither can measure a lease alone: nanoTime stands still while the machine is
 * suspended, and the wall clock can be set back.
 */
record Moment(long nanos, long wallMs) {
  static Moment now() {
    return new Moment(System.nanoTime(), System.currentTimeMillis());
  }

  /** Milliseconds since then, by the clock that says more. */
  double elapsedMs() {
    return Math.max((System.nanoTime() - nanos) / 1e6, System.currentTimeMillis() - wallMs);
  }
}
