package dev.fencepost;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * The base class of the guards' own exceptions. The class is separate from {@link FencepostException}, which reports a
 * failed call to the cluster. Misuse causes the JDK's usual exceptions, and a driver's errors keep their types.
 */
@NullMarked
public abstract class GuardException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates an exception without a cause. */
  protected GuardException(@Nullable String message) {
    super(message);
  }

  /** Creates an exception with a cause. */
  protected GuardException(@Nullable String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
