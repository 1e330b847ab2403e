/**
 * A reading of both Java clocks. Neither can measure a lease alone: nanoTime stops while the machine is suspended, and
 * the wall clock can be set back.
 */
record Moment(long nanos, long wallMs) {
  static Moment now() {
    return new Moment(System.nanoTime(), System.currentTimeMillis());
  }

  /** Returns the milliseconds since this moment, as the maximum over both clocks. */
  double elapsedMs() {
    return Math.max((System.nanoTime() - nanos) / 1e6, System.currentTimeMillis() - wallMs);
  }
}
