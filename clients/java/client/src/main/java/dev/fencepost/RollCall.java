package dev.fencepost;

import java.time.Duration;

/**
 * Keeps a crash loop from filling a group with dead workers. Newcomers share a lease, and release it whenever a worker
 * asks for it. A dead newcomer cannot, so its next start waits.
 */
final class RollCall {
  private static final long CALL_MS = 1_000;
  /** Separates two responses. A dead waiter stays in the queue for a while, and would cause a spin. */
  private static final long RESPONSE_GAP_MS = 100;

  private final Group group;
  private final String domain;

  RollCall(Group group) {
    this.group = group;
    domain = group.name + "/newcomers";
  }

  /** Waits until all newcomers have proved to be alive, for at most one period. */
  void call(int workers) throws InterruptedException {
    // A deploy must not drain the group while its replacements wait.
    int tooFew = Math.max(1, workers - 2);
    int left = workers;
    for (long waitedMs = 0; left > tooFew && waitedMs < group.periodMs; waitedMs += CALL_MS) {
      try {
        group.client.acquire(domain, group.leaseOptions.withWait(Duration.ofMillis(CALL_MS))).close();
        return;
      } catch (NotGrantedException silence) {
        left = group.listWorkers().size();
      } catch (FencepostException error) {
        // The roll call must never keep a worker out. The join reports an error that lasts.
        return;
      }
    }
  }

  /** Responds to roll calls until an interrupt or an error. */
  Void attend() throws InterruptedException {
    while (true) {
      var lease = group.client.acquire(domain, group.leaseOptions.withShared(true).withEndlessWait());
      try {
        Thread.sleep(RESPONSE_GAP_MS);
        awaitCall();
      } finally {
        lease.close();
      }
    }
  }

  private void awaitCall() throws InterruptedException {
    try (var watch = group.client.observe(domain)) {
      boolean called = group.client.get(domain).queueLength() > 0;
      while (!called) {
        called = watch.next().changes().stream()
            .anyMatch(change -> change instanceof Change.QueueChanged queue && queue.domain().equals(domain));
      }
    }
  }
}
