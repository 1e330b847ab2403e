package dev.fencepost;

/** The lease is not held. Stop its work; new work needs a new lease. The code is {@code LEASE_LOST}. */
public final class LeaseLostException extends FencepostException {
  private static final long serialVersionUID = 1;

  private final String reason;
  final String detail;

  LeaseLostException(Lease lease, String reason, String detail) {
    super("LEASE_LOST", ("The " + lease + " is not held (" + reason + "). " + detail).strip(), false, 0, 0);
    this.reason = reason;
    this.detail = detail;
  }

  /** Returns deadline, jeopardy, released, closed, abandoned, or the cluster's reason, such as force_released. */
  public String reason() {
    return reason;
  }
}
