package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps a crash loop from filling a group with dead workers. A newcomer holds a presence mark, and replaces it whenever
 * a worker calls the roll. A dead newcomer cannot, so its next start waits.
 */
final class RollCall {
  /** Under a full quota no worker can call, so only a replacement of its own tells a newcomer to make room. */
  private static final long MARKS_PER_PERIOD = 3;

  private final Group group;
  private final String callingPrefix;
  private final String presentPrefix;

  RollCall(Group group) {
    this.group = group;
    callingPrefix = group.name + "/calling/";
    presentPrefix = group.name + "/present/";
  }

  /** Waits until all newcomers have proved to be alive, for at most one period. */
  void call(int workers) throws InterruptedException {
    // A deploy must not drain the group while its replacements wait.
    int tooFew = Math.max(1, workers - 2);
    if (workers <= tooFew) return;
    try {
      var call = group.acquireOptional(callingPrefix + group.id);
      call.close();
      long waitedMs = 0;
      while (waitedMs < group.periodMs && hasMarkBefore(call.token()) && group.listWorkers().size() > tooFew) {
        long intervalMs = Math.min(waitedMs + Times.MIN_ROLL_CALL_POLL_MS, Times.MAX_ROLL_CALL_POLL_MS);
        long pollMs = Math.min(intervalMs, group.periodMs - waitedMs);
        Thread.sleep(pollMs);
        waitedMs += pollMs;
      }
    } catch (FencepostException _) {
      // The roll call must never keep a worker out. The join reports an error that lasts.
    }
  }

  /** Responds to roll calls until an interrupt or an error. */
  Void attend() throws InterruptedException {
    var mark = acquireMark();
    try {
      while (true) {
        Thread.sleep(Times.ROLL_CALL_GAP_MS);
        awaitDue(mark);
        // The marks overlap, so a crash at any moment leaves one behind.
        var previous = mark;
        mark = acquireMark();
        previous.close();
      }
    } finally {
      mark.close();
    }
  }

  private boolean hasMarkBefore(long revision) throws InterruptedException {
    return Group.labelled(group.client.list(presentPrefix)).anyMatch(mark -> mark.token() < revision);
  }

  private Lease acquireMark() throws InterruptedException {
    return group.acquireOptional(presentPrefix + UUID.randomUUID());
  }

  /** Waits for a roll call, or until the mark is old. */
  private void awaitDue(Lease mark) throws InterruptedException {
    try (var watch = group.client.observe(callingPrefix, mark.token() + 1)) {
      var whenOld = CompletableFuture.delayedExecutor(group.periodMs / MARKS_PER_PERIOD, MILLISECONDS, Task.POOL);
      whenOld.execute(watch::close);
      boolean called = false;
      while (!called) called = watch.next().changes().stream().anyMatch(Change.Granted.class::isInstance);
    } catch (FencepostException error) {
      // If the whole client is closed, the next acquire fails too.
      if (!error.is(FencepostException.CLOSED)) throw error;
    }
  }
}
