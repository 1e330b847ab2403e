package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Keeps a stream open while a lease with a crash grace is held or awaited. The stream's close tells the cluster that
 * the process has died. docs/internals/client-protocol.md states the rules.
 */
final class Lifeline {
  /** Tests shorten it. */
  volatile long lingerMs = Times.LIFELINE_LINGER_MS;
  private final Settings settings;
  private final Retry retry;
  private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean warned = new AtomicBoolean();
  private int users;
  private LifelineAttempts run;
  private CompletableFuture<Void> linger = new CompletableFuture<>();

  /** The calls of one acquire. */
  interface Acquisition {
    Lease run(String lifelineId) throws InterruptedException;
  }

  Lifeline(Settings settings, Retry retry) {
    this.settings = settings;
    this.retry = retry;
  }

  /** Keeps the stream open during an acquire and its lease. Waits at most {@code limitMs} for the first attempt. */
  Lease during(long limitMs, Acquisition acquisition) throws InterruptedException {
    var used = retain();
    Lease lease;
    try {
      retry.scope.await(used.tried.copy(), Math.min(Times.LIFELINE_START_MS, limitMs));
      lease = acquisition.run(used.id);
    } catch (Throwable error) {
      release();
      throw error;
    }
    // A cluster below version 7 drops the option. It also rejects the lifeline, which causes a warning.
    if (lease.crashGraceMs > 0) leases.add(lease);
    lease.ended.thenRun(() -> {
      leases.remove(lease);
      release();
    });
    return lease;
  }

  /** Closes the stream. The next use gets a new id. */
  synchronized void stop() {
    linger.cancel(false);
    if (run != null) run.stop();
    run = null;
  }

  private synchronized LifelineAttempts retain() {
    retry.scope.requireOpen();
    if (run == null) {
      var started = new LifelineAttempts(settings, retry, leases, this::warnOnce);
      // The thread keeps the channel reachable, even if the program drops its client.
      Task.daemon(started::keepOpen).start();
      run = started;
    }
    linger.cancel(false);
    users++;
    return run;
  }

  private synchronized void release() {
    if (--users > 0 || run == null) return;
    linger = new CompletableFuture<Void>().completeOnTimeout(null, lingerMs, MILLISECONDS);
    linger.thenRun(this::stopIfUnused);
  }

  private synchronized void stopIfUnused() {
    if (users == 0 && linger.isDone()) stop();
  }

  private void warnOnce(String message) {
    if (!warned.getAndSet(true)) Task.warnNow(message);
  }
}
