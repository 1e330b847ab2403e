package dev.fencepost;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The base class of the guards' own exceptions. The class is separate from {@link FencepostException}, which reports a
 * failed call to the cluster. An invalid argument causes the JDK's usual exception, and a driver's errors keep their types.
 */
@NullMarked
public class GuardException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final String code;

  /** Creates an exception with its {@link #code}. */
  public GuardException(String code, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.code = code;
  }

  /**
   * Returns a stable name for what happened:
   *
   * <ul>
   *   <li>{@code FT001}, {@code FT003}, {@code FT004}, {@code FT005}: the token is stale, is from another issuer, is from
   *       another incarnation, or is too far above the fence.
   *   <li>{@code MOVED_BACK}: the store has lost a raise.
   *   <li>{@code WORK_TIMEOUT}: the work outlasted its limit.
   *   <li>{@code NOT_MIGRATED}, {@code NOT_GRANTED}: the database lacks the guard's schema, or the role may not use it.
   *   <li>{@code SHARED_LEASE}: the work wrote under a shared lease.
   *   <li>{@code LEFT_TRANSACTION}: the work ended its transaction, tried to, or swallowed an error that aborted it.
   *   <li>{@code REDIS_COMMAND}: a command of a list failed.
   *   <li>{@code UNSAFE_USE}: this call cannot be safe, for example with an entity from outside the work.
   *   <li>{@code UNSAFE_SETUP}: this library or server cannot be safe.
   * </ul>
   */
  public final String code() {
    return code;
  }
}
