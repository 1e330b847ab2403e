package dev.fencepost.jdbc;

import java.sql.Connection;
import java.time.Duration;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The options of {@code fenced}. Each method returns a copy, or throws an {@link IllegalArgumentException}. */
@NullMarked
public final class FenceOptions {
  static final Duration MAX_LIMIT = Duration.ofDays(1);

  /** These two are null at their default. */
  final @Nullable Duration limit;
  final @Nullable Integer isolation;

  /** Uses the defaults. */
  public FenceOptions() {
    this(null, null);
  }

  private FenceOptions(@Nullable Duration limit, @Nullable Integer isolation) {
    this.limit = limit;
    this.isolation = isolation;
  }

  /**
   * Sets how long the work may take, and so block the next holder, from 100 ms to a day. The default is Spring's
   * transaction timeout, or else the shortest TTL. A lease from another process has no TTL, and gets 3 s.
   */
  public FenceOptions withLimit(Duration value) {
    checkLimit(value);
    return new FenceOptions(value, isolation);
  }

  /** Sets a level such as {@link Connection#TRANSACTION_SERIALIZABLE}. The default is that of the connection. */
  public FenceOptions withIsolation(int level) {
    if (level != Connection.TRANSACTION_READ_COMMITTED && level != Connection.TRANSACTION_REPEATABLE_READ
        && level != Connection.TRANSACTION_SERIALIZABLE) {
      throw new IllegalArgumentException("The isolation level must be Connection.TRANSACTION_READ_COMMITTED, "
          + "TRANSACTION_REPEATABLE_READ or TRANSACTION_SERIALIZABLE, not " + level + ".");
    }
    return new FenceOptions(limit, level);
  }

  static void checkLimit(Duration limit) {
    if (limit.compareTo(Duration.ofMillis(100)) < 0 || limit.compareTo(MAX_LIMIT) > 0) {
      throw new IllegalArgumentException("The limit must be from 100 ms to a day, not " + limit + ".");
    }
  }
}
