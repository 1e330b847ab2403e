package dev.fencepost.jdbc;

/** The work of {@code fenced} outlasted its limit, and was rolled back. Its connection may be closed. */
public final class FenceLimitException extends RuntimeException {
  private static final long serialVersionUID = 1;

  FenceLimitException(int limitMs, Throwable cause) {
    super("The fenced work did not finish within its limit of " + limitMs + " ms, and was rolled back. Shorten the "
        + "work, or raise the limit with FenceOptions.withLimit. The default is Spring's transaction timeout, or else "
        + "the lease's TTL.", cause);
  }
}
