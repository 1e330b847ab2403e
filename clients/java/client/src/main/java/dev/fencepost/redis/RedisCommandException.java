package dev.fencepost.redis;

import dev.fencepost.GuardException;
import org.jspecify.annotations.NullMarked;

/** A command of a list failed. Redis does not roll back, so the fence stays raised and earlier commands stay applied. */
@NullMarked
public final class RedisCommandException extends GuardException {
  private static final long serialVersionUID = 1;

  private final int index;

  RedisCommandException(int index, String name, Object reply) {
    super("REDIS_COMMAND", "Command " + (index + 1) + " (" + name + ") failed: " + reply + ". The " + index
        + " before it ran and were not rolled back. The rest did not run.", null);
    this.index = index;
  }

  /** Returns the zero-based index of the failed command. */
  public int index() {
    return index;
  }
}
