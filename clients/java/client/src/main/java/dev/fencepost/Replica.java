package dev.fencepost;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/**
 * One call of {@code schedule}. The cluster decides when a run is due, so a replica only waits for a run, does it, and
 * reports the result. The wait and the job each have a thread: a stop interrupts only the wait, and a loss only the job.
 */
final class Replica {
  private final FencepostClient client;
  private final String domain;
  private final LeaseOptions options;
  private final FencepostClient.Job job;
  private final Task<Void> loop;
  private volatile boolean stopped;

  /** Starts the replica. The options must name a schedule. */
  Replica(FencepostClient client, String domain, LeaseOptions options, FencepostClient.Job job) {
    this.client = client;
    this.domain = domain;
    this.options = options;
    this.job = job;
    loop = new Task<>(this::doRuns);
  }

  /** Leaves the queue. The result completes once a running job has ended and its lease is released. */
  CompletableFuture<Void> stop() {
    stopped = true;
    loop.interrupt();
    return loop.result;
  }

  /** Waits for the end of the replica, and throws the error that has ended it. An interrupt stops the replica first. */
  void await() throws InterruptedException {
    try {
      loop.result.get();
    } catch (InterruptedException interrupt) {
      Task.await(stop(), LeaseOptions.ENDLESS_MS);
      throw interrupt;
    } catch (ExecutionException failure) {
      if (failure.getCause() instanceof RuntimeException error) throw error;
      throw new IllegalStateException("The schedule of " + domain + " has ended unexpectedly.", failure);
    }
  }

  private Void doRuns() {
    try {
      while (!stopped) {
        try (var lease = Elect.campaign(client, domain, options, new Acquire.Listener() {})) {
          attempt(lease);
        }
      }
    } catch (InterruptedException _) {
      // Only a stop interrupts this thread.
    }
    return null;
  }

  private void attempt(Lease lease) {
    Run run = lease.run();
    var work = new Task<Void>(lease.aroundWork(() -> {
      job.run(lease, run);
      return null;
    }));
    lease.onLost(_ -> work.interrupt());
    Throwable error = work.result.handle((_, thrown) -> thrown).join();
    String name = "Attempt " + run.attempt() + " of " + domain + " at the run of " + run.dueAt();
    Lease.State state = lease.state();
    if (error != null) {
      boolean obeyedLoss = state == Lease.State.LOST && Elect.isStop(error);
      if (!obeyedLoss) Task.warn(name + " has failed, and the run will be repeated.", error);
    } else if (state == Lease.State.RELEASED) {
      Task.warn(name + " has released its own lease, so the run will be repeated. Leave the release to schedule.", null);
    } else if (state != Lease.State.LOST) {
      // A job whose lease is lost may have returned early.
      lease.completeRun();
    }
  }
}
