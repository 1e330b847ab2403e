package dev.fencepost;

import java.util.concurrent.ExecutionException;

/** Leader election among clients: campaign, lead while the lease is held, and campaign again after a loss. */
final class Elect {
  private Elect() {}

  /** The work has its own thread, so that the caller's interrupt and that of a loss cannot be confused. */
  static <T> T run(FencepostClient client, String domain, LeaseOptions options, FencepostClient.Leader<T> leader)
      throws InterruptedException, ExecutionException {
    Checks.require(options.waitMs == 0 && !options.template.getShared(),
        "elect allows no wait and no shared lease: a candidate waits without a limit, and leads alone.");
    while (true) {
      try (var lease = campaign(client, domain, options, new Acquire.Listener() {})) {
        var term = new Task<>(lease.aroundWork(() -> leader.lead(lease)));
        lease.onLost(loss -> depose(term, lease, loss));
        try {
          T value = term.result.get();
          if (lease.state() != Lease.State.LOST) return value;
        } catch (ExecutionException error) {
          boolean jeopardy = error.getCause() instanceof LeaseLostException loss && loss.reason().equals("jeopardy");
          // Only the release reveals a loss since the last renewal, which a guard may have noticed first.
          lease.release().join();
          if (!jeopardy && !lease.wasLost()) throw error;
          if (!isStop(error.getCause())) Task.warn("The work failed after the loss of the " + lease + ".", error);
        } catch (InterruptedException error) {
          term.interrupt();
          // A release before the end of the work would give the domain two leaders.
          Task.await(term.result, LeaseOptions.ENDLESS_MS);
          throw error;
        }
      }
    }
  }

  private static void depose(Task<?> term, Lease lease, LeaseLostException loss) {
    term.interrupt();
    if (loss.reason().equals("closed")) return;
    Task.await(term.result, Times.LEADER_STOP_MS);
    if (term.result.isDone()) return;
    Task.warn("The leader of " + lease.domain() + " still runs " + Times.LEADER_STOP_MS
        + " ms after the loss of its lease, and "
        + "blocks the next campaign. Make the leader end on an interrupt.", null);
  }

  /** Waits without a time limit, and also outlasts a full queue. The caller releases the lease after its work. */
  static Lease campaign(FencepostClient client, String domain, LeaseOptions options, Acquire.Listener listener)
      throws InterruptedException {
    while (true) {
      try {
        var lease = client.acquire(domain, options.withEndlessWait(), listener);
        lease.beginWork();
        return lease;
      } catch (FencepostException error) {
        pauseOrThrow(error, listener);
      }
    }
  }

  static void pauseOrThrow(FencepostException error, Acquire.Listener listener) throws InterruptedException {
    if (!error.isRetryable()) throw error;
    listener.onRetry(error);
    pause();
  }

  static void pause() throws InterruptedException {
    Thread.sleep(Clock.jitter(Times.CAMPAIGN_PAUSE_MS));
  }

  /** Returns whether an error is the usual way in which work ends after it was told to stop. */
  static boolean isStop(Throwable error) {
    return error instanceof InterruptedException
        || error instanceof LeaseLostException
        || error.getCause() instanceof InterruptedException;
  }
}
