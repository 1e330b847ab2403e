package dev.fencepost;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The store has lost commits, so a stale holder may have written since this lease read. Nothing was changed. */
@NullMarked
public final class FenceMovedBackException extends GuardException {
  private static final long serialVersionUID = 1;

  /** Describes a fence that had {@code reached} one token, and was then {@code found} at a lower one or 0. */
  public FenceMovedBackException(@Nullable String domain, long reached, long found) {
    super("MOVED_BACK", "The fence of " + domain + " has moved back from token " + reached + " to "
        + (found == 0 ? "none" : found) + ", as after a crash, a failover or a restore. Check the data, and acquire a new "
        + "lease. After a reset by an operator, restart this process.", null);
  }
}
