package dev.fencepost;

import java.util.Arrays;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A failed call. It is unchecked, so Spring rolls a transaction back on it. */
@NullMarked
public class FencepostException extends RuntimeException {
  private static final long serialVersionUID = 1;
  static final String UNREACHABLE = "UNREACHABLE";
  static final String UNEXPECTED = "UNEXPECTED_ANSWER";
  static final String CLOSED = "CLOSED";

  private final String code;
  private final boolean outcomeUnknown;
  /** The pause before a retry, or 0 if a retry cannot help. */
  final long retryDelayMs;
  /** For REQUEST_TOO_OLD, the revision that the next request must name. */
  final long revision;

  FencepostException(String code, @Nullable String message, boolean outcomeUnknown, long retryDelayMs, long revision) {
    super(message);
    this.code = code;
    this.outcomeUnknown = outcomeUnknown;
    this.retryDelayMs = retryDelayMs;
    this.revision = revision;
  }

  /** Returns the stable name from docs/errors.md, such as {@code PERMISSION_DENIED} or {@code UNREACHABLE}. */
  public String code() {
    return code;
  }

  /** Returns whether the same call may succeed later. */
  public boolean isRetryable() {
    return retryDelayMs > 0;
  }

  /** Returns whether the call may have taken effect. The client withdraws such an acquire itself. */
  public boolean isOutcomeUnknown() {
    return outcomeUnknown;
  }

  boolean is(String... codes) {
    return Arrays.asList(codes).contains(code);
  }

  /** Returns a copy, which has the stack trace of the calling thread. */
  FencepostException withOutcome(boolean unknown) {
    return new FencepostException(code, getMessage(), unknown, retryDelayMs, revision);
  }

  static FencepostException unreachable(String message) {
    return new FencepostException(UNREACHABLE, message, true, 1, 0);
  }

  static FencepostException unexpected(String message) {
    return new FencepostException(UNEXPECTED, message, true, 0, 0);
  }

  static FencepostException nodeBehind(String message) {
    return new FencepostException("NODE_BEHIND", message, false, 1, 0);
  }

  static FencepostException closed() {
    return new FencepostException(CLOSED, "The client or the watch was closed.", true, 0, 0);
  }
}
