package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.RenewRequest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;

/** Renews all leases of a client in batches, and notices their deadlines even while a call hangs. */
final class Renewer {
  /** The least time between two passes over the leases. The renewals that become due meanwhile share a call. */
  private static final long MIN_SLEEP_MS = 50;
  private static final int MAX_BATCH = 1_000;
  /** Up to this many denied leases are split again at each retry, because the role for some may have returned. */
  private static final int MAX_SPLIT_AGAIN = 32;
  /** An overdue attempt stays open until it has taken at least this many times as long. */
  private static final int LATE_FACTOR = 5;

  private static final class Entry {
    final Lease lease;
    /** No renewal starts before this time. It is endless until the one in flight has ended or is overdue. */
    volatile long notBefore;
    long backoffMs;
    boolean denied;

    Entry(Lease lease) {
      this.lease = lease;
    }
  }

  private final Retry retry;
  /** A renewal starts up to 15 % before a third of the TTL, so that clients do not renew in step. */
  private final double dueFraction = ThreadLocalRandom.current().nextDouble(0.85, 1) / 3;
  private final Set<Entry> entries = new HashSet<>();
  private volatile long lastTookMs;
  /** The time of the next pass over the leases. */
  private long wakeAt;

  Renewer(Retry retry) {
    this.retry = retry;
  }

  synchronized void add(Lease lease) {
    retry.scope.requireOpen();
    // Only the renewer's thread removes entries, and it ends with the last one.
    if (entries.isEmpty()) {
      wakeAt = Clock.ms() + Times.CLOCK_CHECK_MS;
      Task.POOL.execute(this::run);
    }
    var entry = new Entry(lease);
    entries.add(entry);
    lease.reschedule = () -> schedule(List.of(entry));
    schedule(List.of(entry));
  }

  synchronized void revokeAll() {
    entries.forEach(entry -> entry.lease.revoke("closed", "The client was closed."));
  }

  private void run() {
    while (true) {
      try {
        sleepUntilDue();
        if (!visitAll()) return;
      } catch (OutOfMemoryError | InterruptedException _) {
        // A JVM survives a lack of heap or threads. Without this thread, no lease would be renewed or report its loss.
      }
    }
  }

  private synchronized void sleepUntilDue() throws InterruptedException {
    long earliest = Clock.ms() + MIN_SLEEP_MS;
    while (true) {
      long leftMs = Math.max(wakeAt, earliest) - Clock.ms();
      if (leftMs <= 0) return;
      wait(leftMs);
    }
  }

  /** Moves the next pass forward, if these entries need an earlier one. */
  private synchronized void schedule(List<Entry> changed) {
    long dueAt = firstDueAt(changed);
    if (dueAt >= wakeAt) return;
    wakeAt = dueAt;
    notifyAll();
  }

  private long firstDueAt(Iterable<Entry> some) {
    var now = retry.clock.get();
    long time = Clock.ms();
    long first = Long.MAX_VALUE;
    for (var entry : some) {
      long renewAt = Math.max(entry.notBefore, time + entry.lease.msUntilRenewal(now, dueFraction));
      long visitAt = time + entry.lease.msUntilVisit(now);
      first = Math.min(first, Math.min(renewAt, visitAt));
    }
    return first;
  }

  /** Returns whether any lease is left. */
  private synchronized boolean visitAll() {
    var now = retry.clock.get();
    long time = Clock.ms();
    List<Entry> due = new ArrayList<>();
    for (var all = entries.iterator(); all.hasNext(); ) {
      var entry = all.next();
      var state = entry.lease.visit(now);
      if (state == Lease.State.LOST || state == Lease.State.RELEASED) all.remove();
      else if (time >= entry.notBefore && entry.lease.msUntilRenewal(now, dueFraction) <= 0) due.add(entry);
    }
    // A node denies a whole call for one lease, so denied leases never share a call with the others.
    for (var group : due.stream().collect(Collectors.partitioningBy(entry -> entry.denied)).values()) {
      for (int at = 0; at < group.size(); at += MAX_BATCH) {
        send(group.subList(at, Math.min(at + MAX_BATCH, group.size())));
      }
    }
    wakeAt = firstDueAt(entries);
    return !entries.isEmpty();
  }

  private void send(List<Entry> batch) {
    for (var entry : batch) entry.notBefore = Long.MAX_VALUE;
    Task.POOL.execute(() -> attempt(batch));
  }

  /** An overdue attempt is retried, but its late response still counts. */
  private void attempt(List<Entry> batch) {
    long ttlMs = batch.stream().mapToLong(entry -> entry.lease.ttlMs).min().orElseThrow();
    long usualMs = retry.endpoints.policy.overdueAfterMs(Clock.attemptMs(ttlMs), ttlMs);
    // The attempt allows for the duration of the last one, so that a slow cluster gets no extra calls.
    long dueMs = Math.max(usualMs, Math.min(lastTookMs * 3 / 2, ttlMs / 3));
    var endpoint = retry.endpoints.choose(Rpc.RENEW);
    long sentAt = Clock.ms();
    // Only the thread that sets this flag may change the entries.
    var settled = new AtomicBoolean();
    CompletableFuture.delayedExecutor(dueMs, MILLISECONDS, Task.POOL).execute(() -> {
      if (settled.getAndSet(true)) return;
      retry.endpoints.policy.overdue(Clock.ms(), endpoint.at, sentAt);
      onError(batch, FencepostException.unreachable(endpoint.address + ": no response in " + dueMs + " ms."));
    });
    try {
      renew(batch, endpoint, Math.max(LATE_FACTOR * dueMs, Math.min(ttlMs / 2, Times.LATE_RENEWAL_MS)));
      lastTookMs = Clock.ms() - sentAt;
      if (!settled.getAndSet(true)) onSuccess(batch);
    } catch (FencepostException error) {
      if (!settled.getAndSet(true)) onError(batch, error);
    } catch (InterruptedException | RuntimeException error) {
      if (!settled.getAndSet(true)) onError(batch, FencepostException.unreachable(error.toString()));
    }
  }

  private void renew(List<Entry> batch, Endpoint endpoint, long timeoutMs) throws InterruptedException {
    var request = RenewRequest.newBuilder();
    for (var entry : batch) request.addLeases(entry.lease.ref);
    var reply = retry.attempt(endpoint, Rpc.RENEW, request.build(), timeoutMs);
    var results = reply.body().getResultsList();
    if (results.size() != batch.size() || !results.stream().allMatch(each -> each.hasLive() || each.hasEnded())) {
      throw FencepostException.unexpected("The response to a renewal lacks a result for some leases.");
    }
    var now = retry.clock.get();
    for (int at = 0; at < batch.size(); at++) {
      var entry = batch.get(at);
      var result = results.get(at);
      if (result.hasLive()) entry.lease.confirm(reply.sentAt(), now);
      else entry.lease.lose(result.getEnded());
    }
  }

  private void onSuccess(List<Entry> batch) {
    for (var entry : batch) {
      entry.denied = false;
      entry.backoffMs = 0;
      entry.notBefore = 0;
    }
    schedule(batch);
  }

  private void onError(List<Entry> batch, FencepostException error) {
    boolean denied = error.is("PERMISSION_DENIED");
    int size = batch.size();
    if (denied && size > 1 && (size <= MAX_SPLIT_AGAIN || !batch.getFirst().denied)) {
      // Repeated halving finds the denied leases. Roles go by prefix, so sorting keeps those together.
      var sorted = batch.stream().sorted(Comparator.comparing(entry -> entry.lease.domain())).toList();
      send(sorted.subList(0, size / 2));
      send(sorted.subList(size / 2, size));
      return;
    }
    for (var entry : batch) {
      long delayMs = Math.min(entry.backoffMs, entry.lease.ttlMs / 12);
      entry.lease.renewalError = error;
      entry.denied |= denied;
      entry.backoffMs = Math.min(2 * entry.backoffMs + Times.RENEW_BACKOFF_MS, Times.MAX_RENEW_BACKOFF_MS);
      entry.notBefore = Clock.ms() + delayMs;
    }
    schedule(batch);
  }
}
