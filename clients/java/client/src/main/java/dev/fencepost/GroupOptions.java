package dev.fencepost;

import java.time.Duration;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.function.BiConsumer;
import org.jspecify.annotations.NullMarked;

/**
 * The immutable options of {@link FencepostClient#group}. Each method returns a copy, or throws an
 * {@link IllegalArgumentException} for a value outside its range.
 */
@NullMarked
public final class GroupOptions {
  final int shards;
  final LeaseOptions lease;
  final long rebalanceDelayMs;
  final long stopTimeoutMs;
  final BiConsumer<Throwable, OptionalInt> onError;

  /** Describes a group of 1 to 1 000 shards. All workers must name the same number. */
  public GroupOptions(int shards) {
    this(Checks.range("shards", shards, 1, Checks.MAX_SLOTS), new LeaseOptions(), 0, Times.SHARD_STOP_MS,
        GroupOptions::warn);
  }

  private GroupOptions(
      int shards, LeaseOptions lease, long delayMs, long stopTimeoutMs, BiConsumer<Throwable, OptionalInt> onError) {
    this.shards = shards;
    this.lease = lease;
    this.rebalanceDelayMs = delayMs;
    this.stopTimeoutMs = stopTimeoutMs;
    this.onError = onError;
  }

  /** Sets the {@linkplain LeaseOptions#withTtl TTL} of the worker's leases. Default: 15 s. */
  public GroupOptions withTtl(Duration ttl) {
    return new GroupOptions(shards, lease.withTtl(ttl), rebalanceDelayMs, stopTimeoutMs, onError);
  }

  /**
   * Sets the {@linkplain LeaseOptions#withCrashGrace crash grace} of the worker's leases. It needs a guard, and must
   * exceed the restart time of a sidecar. Give all workers the option and the same endpoints. Default: none.
   */
  public GroupOptions withCrashGrace(Duration grace) {
    return new GroupOptions(shards, lease.withCrashGrace(grace), rebalanceDelayMs, stopTimeoutMs, onError);
  }

  /**
   * Sets the {@linkplain LeaseOptions#withProgressTimeout progress timeout} of each shard's lease. A timeout is a
   * failure of that shard. Default: none.
   */
  public GroupOptions withProgressTimeout(Duration timeout) {
    return new GroupOptions(shards, lease.withProgressTimeout(timeout), rebalanceDelayMs, stopTimeoutMs, onError);
  }

  /** Sets how long the shards of a worker that left wait for its replacement, up to an hour. Default: 0. */
  public GroupOptions withRebalanceDelay(Duration delay) {
    int delayMs = Checks.millis("rebalanceDelay", delay, 0, Checks.HOUR_MS);
    return new GroupOptions(shards, lease, delayMs, stopTimeoutMs, onError);
  }

  /** Sets how long a handoff waits for the interrupted work, from 1 ms to an hour. Default: 4 s. */
  public GroupOptions withStopTimeout(Duration timeout) {
    int timeoutMs = Checks.millis("stopTimeout", timeout, 1, Checks.HOUR_MS);
    return new GroupOptions(shards, lease, rebalanceDelayMs, timeoutMs, onError);
  }

  /**
   * Sets the handler of the errors after which the worker continues. An error of the work comes with its shard. Several
   * threads may call the handler at once. If it throws, the worker leaves with that error. Default: a logged warning.
   */
  public GroupOptions withErrorHandler(BiConsumer<Throwable, OptionalInt> handler) {
    return new GroupOptions(shards, lease, rebalanceDelayMs, stopTimeoutMs, Objects.requireNonNull(handler));
  }

  private static void warn(Throwable error, OptionalInt shard) {
    Task.warn(shard.isPresent() ? "The work on shard " + shard.getAsInt() + " failed." : "A group retries.", error);
  }
}
