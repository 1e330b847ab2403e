package dev.fencepost;

import java.util.Optional;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The domain was not available within the wait. The code is {@code NOT_GRANTED}. */
@NullMarked
public final class NotGrantedException extends FencepostException {
  private static final long serialVersionUID = 1;

  private final String reason;
  private final @Nullable LeaseInfo current;

  NotGrantedException(String domain, String reason, dev.fencepost.v1.Lease current) {
    super("NOT_GRANTED", describe(domain, reason, current), false, reason.equals("slots_differ") ? 0 : 1, 0);
    this.reason = reason;
    this.current = Views.optionalLease(current).orElse(null);
  }

  /** Returns held, wait_over, queue_full, cool_down, slots_differ, recovering or unspecified. */
  public String reason() {
    return reason;
  }

  /** Returns the lease that holds the domain, if any. */
  public Optional<LeaseInfo> current() {
    return Optional.ofNullable(current);
  }

  private static String describe(String domain, String reason, dev.fencepost.v1.Lease blocker) {
    var current = Views.optionalLease(blocker);
    boolean shared = current.isPresent() && current.get().shared();
    return domain + " was not granted (" + reason + ")."
        + current.map(lease -> " \"" + lease.holder() + "\" holds it with token " + lease.token() + ".").orElse("")
        + (shared ? " Up to 1000 readers share it, and none overtakes a waiting writer." : "")
        + (blocker.hasLifeline() ? " " + blocker.getLifeline().getExplanation() : "");
  }
}
