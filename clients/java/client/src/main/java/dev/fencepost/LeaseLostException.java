package dev.fencepost;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The lease is not held. Stop its work; new work needs a new lease. The code is {@code LEASE_LOST}. The outcome is
 * unknown, because the work may have committed, unless {@code acquireAll} lost one lease while it waited for another.
 */
@NullMarked
public final class LeaseLostException extends FencepostException {
  private static final long serialVersionUID = 1;

  private final String reason;
  private final String by;
  final @Nullable String detail;

  LeaseLostException(Lease lease, String reason, String by, @Nullable String detail) {
    this(lease, reason, by, detail, /* mayHaveWorked= */ true);
  }

  LeaseLostException(Lease lease, String reason, String by, @Nullable String detail, boolean mayHaveWorked) {
    super("LEASE_LOST", ("The " + lease + " is not held (" + reason + "). " + detail).strip(), mayHaveWorked, 0, 0);
    this.reason = reason;
    this.by = by;
    this.detail = detail;
  }

  /** Returns deadline, jeopardy, released, closed, abandoned, no_progress, or the cluster's reason, such as expired. */
  public String reason() {
    return reason;
  }

  /** Returns the principal that force-released the lease, {@code lifeline} if its crash grace has passed, or "". */
  public String by() {
    return by;
  }
}
