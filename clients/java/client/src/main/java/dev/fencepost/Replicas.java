package dev.fencepost;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** A client's calls of {@code schedule}, which its close ends before anything else. */
final class Replicas {
  private final Set<Replica> running = new HashSet<>();
  private boolean closed;

  /** Implements {@link FencepostClient#schedule}, which documents the behaviour. */
  void run(FencepostClient client, String domain, LeaseOptions options, FencepostClient.Job job)
      throws InterruptedException {
    var template = options.template;
    Checks.require(options.waitMs == 0 && !template.getShared() && template.getSlots() == 1 && template.getMinHoldMs() == 0,
        "schedule allows no wait, shared lease, slots or minHold: a replica waits without a limit, and runs alone.");
    options.validate(domain);
    Replica replica;
    synchronized (this) {
      if (closed) throw FencepostException.closed();
      replica = new Replica(client, domain, options, job);
      running.add(replica);
    }
    try {
      replica.await();
    } finally {
      synchronized (this) {
        running.remove(replica);
      }
    }
  }

  /** Stops all replicas, and waits a limited time for their running jobs. */
  void close() {
    List<CompletableFuture<Void>> ends;
    synchronized (this) {
      closed = true;
      ends = running.stream().map(Replica::stop).toList();
    }
    Task.await(Task.all(ends), Times.CLOSE_JOB_MS);
  }
}
