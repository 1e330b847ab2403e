package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.LeaseServiceGrpc;
import dev.fencepost.v1.LifelineRequest;
import dev.fencepost.v1.LifelineResponse;
import io.grpc.CallOptions;
import java.util.HexFormat;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Keeps a stream open while a lease with a crash grace is held or awaited. The stream's close tells the cluster that
 * the process has died. docs/other-languages.md states the rules for all clients.
 */
final class Lifeline {
  /** Tests shorten it. */
  volatile long lingerMs = Times.LIFELINE_LINGER_MS;
  private final Settings settings;
  private final Retry retry;
  private final Set<Lease> leases = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean warned = new AtomicBoolean();
  private int users;
  private Run run;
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
    if (lease.crashGraceMs > 0) leases.add(lease);
    else warnOfOldNode();
    lease.ended.thenRun(() -> {
      leases.remove(lease);
      release();
    });
    return lease;
  }

  /** Closes the stream. The next use gets a new id. */
  synchronized void stop() {
    linger.cancel(false);
    if (run != null) run.scope.close();
    run = null;
  }

  private synchronized Run retain() {
    retry.scope.requireOpen();
    if (run == null) {
      var started = new Run();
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

  private void warnOfOldNode() {
    if (warned.getAndSet(true)) return;
    Task.warnNow("A node does not support crashGrace, so the lease relies on its TTL. Upgrade all nodes.");
  }

  private long halfGraceMs() {
    return leases.stream().mapToLong(lease -> lease.crashGraceMs).min().orElse(Checks.DAY_MS) / 2;
  }

  private static long upTo(long ms) {
    return ThreadLocalRandom.current().nextLong(ms + 1);
  }

  /** The attempts with one id. Only their thread uses the private fields. */
  private final class Run {
    final String id = UUID.randomUUID().toString();
    final Scope scope = new Scope();
    /** Completes when the first attempt has an outcome. */
    final CompletableFuture<Void> tried = new CompletableFuture<>();
    private final LifelineRequest.Builder request = LifelineRequest.newBuilder().setId(id);
    private int turn;
    /** The number of the last attempt that got a message, or 0. */
    private int confirmed;
    private long brokenAt = Long.MAX_VALUE;
    private long backoffMs = Times.LIFELINE_BACKOFF_MS;
    private long paceMs;

    void keepOpen() {
      String endpoints = String.join(",", new TreeSet<>(settings.addresses));
      request.setRoute(HexFormat.of().formatHex(Names.sha256(Checks.utf8("An endpoint", endpoints))));
      turn = retry.endpoints.all.indexOf(retry.endpoints.chooseFollower());
      try {
        while (true) {
          long delayMs = attempt();
          tried.complete(null);
          scope.await(new CompletableFuture<>(), delayMs);
        }
      } catch (FencepostException | InterruptedException ignored) {
        // The lifeline was stopped.
      }
    }

    /** Returns the delay before the next attempt. */
    private long attempt() throws InterruptedException {
      var endpoint = retry.endpoints.all.get(Math.floorMod(turn++, retry.endpoints.all.size()));
      request.setNumber(request.getNumber() + 1);
      Link link = null;
      try {
        String token = settings.awaitBearerToken(Times.FIRST_ATTEMPT_MS, scope);
        link = endpoint.newLifelineLink();
        long startedAt = Clock.ms();
        var end = listen(link, token);
        scope.requireOpen();
        if (link.unimplemented && confirmed == 0) {
          warnOfOldNode();
          return Clock.jitter(Times.LIFELINE_REJECTED_MS);
        }
        // A node does not report a stream that it has ended itself.
        if (!end.is(FencepostException.UNREACHABLE, FencepostException.UNEXPECTED)) {
          return afterRejection(endpoint.classify(end, token));
        }
        endpoint.noteFailure(link);
        boolean failedSlowly = confirmed < request.getNumber() && Clock.ms() - startedAt >= Times.LIFELINE_SLOW_MS;
        return failedSlowly ? backOff() : afterBreak();
      } catch (FencepostException error) {
        // Without a token or valid TLS files, nothing was sent.
        return Clock.jitter(Times.LIFELINE_BACKOFF_MS);
      } catch (OutOfMemoryError error) {
        // A JVM survives a lack of heap. Without this thread, it would look dead.
        return afterBreak();
      } finally {
        if (link != null) link.release();
      }
    }

    /** Returns the end of one stream. It is not tracked by {@link Liveness}, because any close looks like a death. */
    private FencepostException listen(Link link, String token) throws InterruptedException {
      var wanted = new AtomicReference<>(new CompletableFuture<LifelineResponse>());
      var end = new AtomicReference<FencepostException>();
      var call = link.start(LeaseServiceGrpc.getLifelineMethod(), CallOptions.DEFAULT, token,
          message -> wanted.get().complete(message), error -> {
            end.set(error);
            wanted.get().completeExceptionally(error);
          });
      call.sendMessage(request.build());
      call.halfClose();
      try {
        for (long timeoutMs = Times.LIFELINE_OPEN_MS; end.get() == null; timeoutMs = Times.LIFELINE_SILENCE_MS) {
          call.request(1);
          var message = scope.await(wanted.get(), timeoutMs);
          if (message == null) return FencepostException.unreachable(link.address + ": the lifeline is silent.");
          onMessage(message);
          wanted.set(new CompletableFuture<>());
        }
        return end.get();
      } catch (FencepostException error) {
        return error;
      }
    }

    /** The header's revision and leader are old, so the client must not learn them. */
    private void onMessage(LifelineResponse message) {
      // A renewal reveals whether the break has outlasted the grace.
      if (Clock.ms() - brokenAt > Times.LIFELINE_HARMLESS_MS) {
        long now = retry.clock.get().monotonicMs();
        leases.forEach(lease -> lease.renewAt(now));
      }
      paceMs = message.getHeader().getPaceMs();
      confirmed = request.getNumber();
      request.setResumed(false);
      brokenAt = Long.MAX_VALUE;
      backoffMs = Times.LIFELINE_BACKOFF_MS;
      tried.complete(null);
    }

    private long afterRejection(FencepostException error) {
      boolean isLasting = !error.isRetryable() || error.is("QUOTA_EXCEEDED");
      if (isLasting && !warned.getAndSet(true)) {
        Task.warnNow("The lifeline was rejected, so a lease with crashGrace relies on its TTL: " + error.getMessage());
      }
      // A cluster below version 7 responds with the second.
      return error.is("QUOTA_EXCEEDED", "INVALID_REQUEST") ? Clock.jitter(Times.LIFELINE_REJECTED_MS) : backOff();
    }

    private long backOff() {
      long delayMs = Clock.jitter(backoffMs) + upTo(spreadMs());
      backoffMs = Math.min(2 * backoffMs, Times.MAX_LIFELINE_BACKOFF_MS);
      return delayMs;
    }

    private long afterBreak() {
      request.setResumed(confirmed > 0);
      long pauseMs = Clock.jitter(Times.LIFELINE_BACKOFF_MS);
      if (confirmed == request.getNumber()) {
        pauseMs = 0;
        brokenAt = Clock.ms();
        saveLeases();
      }
      // The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
      return pauseMs + upTo(Math.min(spreadMs(), halfGraceMs() - pauseMs));
    }

    /** A renewal saves the leases even if no lifeline can be opened. */
    private void saveLeases() {
      long now = retry.clock.get().monotonicMs();
      long delayMs = Times.LIFELINE_SETTLE_MS + upTo(Times.LIFELINE_HARMLESS_MS - Times.LIFELINE_SETTLE_MS);
      for (var lease : leases) {
        lease.renewAt(now + delayMs);
        lease.doubtUntil(now + Times.LIFELINE_SETTLE_MS);
      }
    }

    private long spreadMs() {
      return Math.max(paceMs - Times.MIN_PACE_MS, retry.endpoints.liveness.spreadMs());
    }
  }
}
