package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;

/** Keeps a worker's claims equal to its target, and runs the work on each shard. The user's code never has the lock. */
final class Shards {
  static final long NOT_FAILING = Long.MIN_VALUE;
  static final int MAX_OPEN = 16;
  private static final String RETURNED_EARLY = "The work returned before its interrupt, so its shard stays with this "
      + "worker and is idle. Make the work run until it is interrupted.";

  /** The start of a shard's last failed run, the time until which the shard is failing, and the pause after a hang. */
  private record FailedRun(long startedAt, long until, long pauseMs) {}

  /** Work may swallow its interrupt, so {@code stopping} also records the stop. */
  private record Shard(int number, Lease lease, Task<?> task, AtomicBoolean stopping) {}

  private final Group group;
  private final Deque<Task<Lease>> acquires = new ArrayDeque<>();
  private final Deque<Shard> held = new ArrayDeque<>();
  /** For each shard, the end or the stop timeout of all its earlier work. */
  private final Map<Integer, CompletableFuture<?>> stopped = new HashMap<>();
  private final Set<CompletableFuture<?>> releases = new HashSet<>();
  private final Map<Integer, FailedRun> failures = new ConcurrentHashMap<>();
  private int target;
  private boolean closed;

  Shards(Group group) {
    this.group = group;
  }

  synchronized void resize(int wanted) {
    target = closed ? 0 : wanted;
    releases.removeIf(CompletableFuture::isDone);
    while (acquires.size() + held.size() > target) {
      if (acquires.isEmpty()) stop(held.getLast());
      else withdraw(acquires.removeLast());
    }
    while (acquires.size() + held.size() < target && acquires.size() < MAX_OPEN) {
      var acquire = group.spawn(group::acquireShard);
      acquires.add(acquire);
      acquire.result.thenAcceptAsync(lease -> onGrant(acquire, lease), Task.POOL);
    }
  }

  /** Gives up all claims. The future completes when they are released. */
  synchronized CompletableFuture<Void> close() {
    closed = true;
    resize(0);
    return Task.all(releases);
  }

  /** Returns a time since which the work has started and failed on every shard, if all are failing. */
  synchronized long failedAt() {
    return failedRunStarts().min().orElse(NOT_FAILING);
  }

  synchronized boolean isAnyFailing() {
    return failedRunStarts().anyMatch(startedAt -> startedAt != NOT_FAILING);
  }

  private LongStream failedRunStarts() {
    return held.stream().map(shard -> failures.get(shard.number()))
        .mapToLong(run -> run != null && Clock.ms() < run.until() ? run.startedAt() : NOT_FAILING);
  }

  private void withdraw(Task<Lease> acquire) {
    acquire.interrupt();
    // The grant may win the race with the interrupt.
    releases.add(acquire.result.thenCompose(Lease::release).exceptionally(interrupt -> null));
  }

  private synchronized void onGrant(Task<Lease> acquire, Lease lease) {
    if (!acquires.remove(acquire)) return;
    int number = Group.shardNumber(lease.domain());
    // The grant shows that an earlier lease on this shard has ended, even if no renewal has reported that yet.
    held.stream().filter(each -> each.number() == number).findAny().ifPresent(this::stop);
    var earlier = stopped.get(number);
    var stopping = new AtomicBoolean();
    var task = new Task<>(lease.aroundWork(() -> {
      if (earlier != null) earlier.get();
      work(number, lease, stopping);
      // Work may close its lease, as try-with-resources does. The shard must then be acquired again.
      if (isReleased(lease) && !stopping.get()) Elect.pause();
      return null;
    }));
    var shard = new Shard(number, lease, task, stopping);
    held.add(shard);
    long startedAt = Clock.ms();
    lease.onLost(loss -> {
      if (lease.hasHung()) onHang(shard, startedAt, loss);
      else onEnded(shard);
    });
    task.result.whenCompleteAsync((value, error) -> {
      if (isReleased(lease)) onEnded(shard);
    }, Task.POOL);
    resize(target);
  }

  private synchronized void onEnded(Shard shard) {
    stop(shard);
    resize(target);
  }

  /** The claim outlasts its lease, so that the shard counts as failing and is not taken again at once. */
  private synchronized void onHang(Shard shard, long startedAt, LeaseLostException loss) {
    long timeoutMs = group.options.lease.progressTimeoutMs;
    long workedMs = Clock.ms() - startedAt - timeoutMs;
    var last = workedMs >= Times.MAX_SHARD_BACKOFF_MS ? null : failures.get(shard.number());
    long pauseMs = nextPauseMs(last == null ? 0 : last.pauseMs());
    // The next run cannot prove to be healthy before its own timeout.
    long until = Clock.ms() + group.options.stopTimeoutMs + pauseMs + timeoutMs + Times.SHARD_RECOVERY_MS;
    failures.put(shard.number(), new FailedRun(startedAt, until, pauseMs));
    group.report(loss, OptionalInt.of(shard.number()));
    stopWork(shard);
    var afterPause = CompletableFuture.delayedExecutor(Clock.jitter(pauseMs), MILLISECONDS, Task.POOL);
    stopped.get(shard.number()).thenRunAsync(() -> onEnded(shard), afterPause);
  }

  private void stop(Shard shard) {
    if (held.remove(shard)) stopWork(shard);
  }

  private void stopWork(Shard shard) {
    if (shard.stopping().getAndSet(true)) return;
    shard.task().interrupt();
    long timeoutMs = group.options.stopTimeoutMs;
    var ended = shard.task().result.handle((value, error) -> true).completeOnTimeout(false, timeoutMs, MILLISECONDS);
    stopped.merge(shard.number(), ended, CompletableFuture::allOf);
    releases.add(ended.thenCompose(inTime -> {
      String late = "The work still runs " + timeoutMs + " ms after its interrupt, so its shard is released.";
      if (!inTime) group.report(new TimeoutException(late), OptionalInt.of(shard.number()));
      return shard.lease().release();
    }));
  }

  private void work(int number, Lease lease, AtomicBoolean stopping) throws InterruptedException {
    for (long pauseMs = Times.SHARD_BACKOFF_MS; !stopping.get(); pauseMs = nextPauseMs(pauseMs)) {
      long startedAt = Clock.ms();
      lease.requireProgress(group.options.lease);
      lease.clearFailure();
      try {
        group.work.run(number, lease);
        if (!lease.hasHung()) failures.remove(number);
        if (!stopping.get() && lease.isHeld()) group.warn(RETURNED_EARLY);
        return;
      } catch (Throwable error) {
        lease.reportFailure(error);
        boolean mustStop = stopping.get() || lease.hasHung();
        if (!(mustStop && Elect.isStop(error))) group.report(error, OptionalInt.of(number));
      } finally {
        lease.suspendProgress();
      }
      if (lease.hasHung()) return;
      if (Clock.ms() - startedAt >= Times.MAX_SHARD_BACKOFF_MS) pauseMs = Times.SHARD_BACKOFF_MS;
      long failingUntil = Clock.ms() + pauseMs + Times.SHARD_RECOVERY_MS;
      if (!stopping.get()) failures.put(number, new FailedRun(startedAt, failingUntil, 0));
      // An interrupt that the work has left behind must not end the restarts.
      Thread.interrupted();
      if (isReleased(lease)) return;
      if (!stopping.get()) Thread.sleep(Clock.jitter(pauseMs));
    }
  }

  private static boolean isReleased(Lease lease) {
    return lease.state() == Lease.State.RELEASED;
  }

  private static long nextPauseMs(long lastMs) {
    return Math.max(Times.SHARD_BACKOFF_MS, Math.min(2 * lastMs, Times.MAX_SHARD_BACKOFF_MS));
  }
}
