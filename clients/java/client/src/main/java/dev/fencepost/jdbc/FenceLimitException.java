package dev.fencepost.jdbc;

import dev.fencepost.GuardException;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The work of {@code fenced} outlasted its limit, and was rolled back. Its connection may be closed. */
@NullMarked
public final class FenceLimitException extends GuardException {
  private static final long serialVersionUID = 1;

  FenceLimitException(int limitMs, @Nullable Throwable cause) {
    super("WORK_TIMEOUT", "The fenced work did not finish within its limit of " + limitMs + " ms, and was rolled back. "
        + "Shorten the work, or raise the limit with FenceOptions.withLimit or the last argument of advance. The default is "
        + "Spring's transaction timeout, or else the lease's TTL.", cause);
  }
}
