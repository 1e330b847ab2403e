package dev.fencepost;

import static java.util.stream.Collectors.toSet;

import java.util.Optional;

/** Makes a worker whose work keeps failing give way, but only to a worker that does better. */
final class Health {
  private static final int CHECKS_PER_PERIOD = 3;
  private static final int MIN_REST_PERIODS = 8;
  private static final int MAX_REST_PERIODS = 64;

  private final Group group;
  private final String prefix;
  private int restPeriods;
  /** The planned end of the last rest. An early return does not allow an early next rest. */
  private long restEnd = Long.MIN_VALUE;

  Health(Group group) {
    this.group = group;
    prefix = group.name + "/failing/";
  }

  /** Returns when the worker must give way. */
  Void watch(Shards shards) throws InterruptedException {
    Optional<Lease> mark = Optional.empty();
    long patientUntil = Long.MAX_VALUE;
    try {
      while (true) {
        Thread.sleep(group.periodMs / CHECKS_PER_PERIOD);
        long failedAt = shards.failedAt();
        // In an outage for all, a shard with nothing to write must not make its worker look healthy.
        boolean failing = shards.isAnyFailing();
        if (!failing || mark.filter(Lease::isHeld).isEmpty()) {
          mark.ifPresent(Lease::close);
          mark = failing ? tryAcquire(prefix) : Optional.empty();
        } else if (!hasRoom()) {
          mark.ifPresent(Lease::close);
          mark = Optional.empty();
        }
        boolean alone = failedAt != Shards.NOT_FAILING && mark.isPresent() && hasHealthyWorker();
        patientUntil = alone ? Math.min(patientUntil, Clock.ms() + group.periodMs) : Long.MAX_VALUE;
        // Only new failures count. After a common outage, this worker may merely be the last to try again.
        if (failedAt > Math.max(patientUntil, restEnd)) return null;
      }
    } finally {
      mark.ifPresent(Lease::close);
    }
  }

  /** Stays out of the group until the rest is over, or no healthy worker is left. */
  void rest() throws InterruptedException {
    long delayMs = group.options.rebalanceDelayMs;
    boolean relapse = Clock.ms() < restEnd + delayMs + MAX_REST_PERIODS * group.periodMs;
    restPeriods = relapse ? Math.min(2 * restPeriods, MAX_REST_PERIODS) : MIN_REST_PERIODS;
    long restMs = delayMs + restPeriods * group.periodMs;
    restEnd = Clock.ms() + restMs;
    group.warn("The work keeps failing on all shards of this worker, so it gives way for up to " + restMs + " ms.");
    do {
      Thread.sleep(group.periodMs / CHECKS_PER_PERIOD);
    } while (Clock.ms() < restEnd && hasHealthyWorker());
  }

  /** A mark that fills the quota would keep a healthy replacement out. */
  private boolean hasRoom() throws InterruptedException {
    var probe = tryAcquire(group.name + "/probe/");
    probe.ifPresent(Lease::close);
    return probe.isPresent();
  }

  private Optional<Lease> tryAcquire(String domainPrefix) throws InterruptedException {
    try {
      return Optional.of(group.acquireOptional(domainPrefix + group.id));
    } catch (FencepostException _) {
      // The next check tries again, and the other calls of the worker report an outage.
      return Optional.empty();
    }
  }

  private boolean hasHealthyWorker() throws InterruptedException {
    try {
      var failing = Group.labelled(group.client.list(prefix)).map(Group::idOf).collect(toSet());
      return group.listWorkers().stream().anyMatch(memberLease -> !failing.contains(Group.idOf(memberLease)));
    } catch (FencepostException error) {
      if (error.is(FencepostException.CLOSED)) throw error;
      // In doubt, a worker belongs in its group.
      return false;
    }
  }
}
