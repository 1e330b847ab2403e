package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.AcquireResponse;
import dev.fencepost.v1.NotGranted;
import dev.fencepost.v1.RenewRequest;
import dev.fencepost.v1.WithdrawRequest;
import java.util.UUID;

/** Repeats Acquire until a grant or the end of the wait. A grant is either returned or withdrawn, never both. */
final class Acquire {
  /** The caller may exit or acquire again at once, so it waits this long for a withdrawal. */
  private static final long WITHDRAW_WAIT_MS = 1_000;

  /** Hears of a wait. Each method may throw, which ends the acquire. */
  interface Listener {
    default void beforeCall() {}

    /** Whether a full quota ends the retries of a call. */
    default boolean yieldsToQuota() {
      return false;
    }

    default void onRetry(FencepostException error) {
      Task.warn("An acquire keeps waiting: " + error.getMessage(), null);
    }
  }

  private final Retry retry;
  private final Cleanup cleanup;
  private final Settings settings;
  private final String domain;
  private final LeaseOptions options;
  private final Listener listener;
  private final long waitEndsAt;
  private final long endsAt;
  private long seenRevision;
  /** Whether the current request id may hold a lease or a queue position, now or through a delayed call. */
  private boolean recorded;

  Acquire(Retry retry, Cleanup cleanup, Settings settings, String domain, LeaseOptions options, Listener listener) {
    this.retry = retry;
    this.cleanup = cleanup;
    this.settings = settings;
    this.domain = domain;
    this.options = options;
    this.listener = listener;
    waitEndsAt = Clock.ms() + options.waitMs;
    endsAt = waitEndsAt + Math.min(settings.callTimeoutMs, options.callTimeoutMs);
  }

  Lease run(Renewer renewer, Lifeline lifeline, Reporter reporter) throws InterruptedException {
    requireOneCluster();
    if (options.template.getCrashGraceMs() == 0) return untilGranted("", renewer, reporter);
    // A lifeline that hangs must leave time for the Acquire call.
    return lifeline.during((endsAt - Clock.ms()) / 2, id -> untilGranted(id, renewer, reporter));
  }

  private Lease untilGranted(String lifelineId, Renewer renewer, Reporter reporter) throws InterruptedException {
    while (true) {
      var request = newRequest(lifelineId);
      try {
        var grant = poll(request);
        var confirmedAt = grant == null ? null : confirm(grant);
        if (confirmedAt != null) {
          var lease = new Lease(grant, confirmedAt, retry.clock, cleanup, settings.callTimeoutMs, reporter);
          renewer.add(lease);
          recorded = false;
          return lease;
        }
        if (Clock.ms() >= endsAt) throw FencepostException.unreachable(domain + ": no grant arrived in time.");
      } catch (FencepostException error) {
        if (!error.is("REQUEST_TOO_OLD") || Clock.ms() >= endsAt) throw error;
        seenRevision = error.revision;
      } finally {
        if (recorded) withdraw(request);
      }
      retry.scope.pause(Times.ACQUIRE_PAUSE_MS);
    }
  }

  private void requireOneCluster() throws InterruptedException {
    boolean warnsEarly = retry.endpoints.seenRevision() == 0 && options.waitMs > settings.callTimeoutMs;
    while (true) {
      try {
        if (warnsEarly) retry.call(Rpc.GET, Retry.probe(domain), Math.min(Times.FIRST_WARNING_MS, callMs()));
        retry.requireOneCluster(domain, callMs());
        return;
      } catch (FencepostException error) {
        warnsEarly = false;
        pauseOrThrow(error);
      }
    }
  }

  private AcquireRequest newRequest(String lifelineId) {
    return options.template.toBuilder()
        .setDomain(domain)
        .setRequestId(UUID.randomUUID().toString())
        .setLifelineId(lifelineId)
        .setHolder(settings.holder)
        .setWaitMs(Math.clamp(waitEndsAt - Clock.ms(), 0, Checks.DAY_MS))
        .setWaitForever(options.waitMs > Checks.DAY_MS)
        .setSeenRevision(Math.max(seenRevision, retry.endpoints.seenRevision()))
        .build();
  }

  /** Repeats one request until it is granted. Returns null if only a new request id can be granted. */
  private Retry.Reply<AcquireResponse> poll(AcquireRequest request) throws InterruptedException {
    boolean queued = false;
    long slackMs = 0;
    while (true) {
      listener.beforeCall();
      boolean earlier = recorded;
      recorded = true;
      Retry.Reply<AcquireResponse> reply;
      try {
        var callOptions = new Retry.Options()
            .attemptMs(Clock.attemptMs(request.getTtlMs()))
            .pollMs(queued ? Times.POLL_TIMEOUT_MS : 0)
            .slackMs(slackMs)
            .yieldsToQuota(listener.yieldsToQuota());
        reply = retry.call(Rpc.ACQUIRE, request, callMs(), callOptions);
      } catch (FencepostException error) {
        recorded = earlier || error.isOutcomeUnknown();
        queued = false;
        // A queue position survives a failover, so the same id is retried until the wait ends.
        pauseOrThrow(error);
        continue;
      }
      var response = reply.body();
      if (response.hasEnded()) return null;
      if (response.hasNotGranted()) throw rejection(response.getNotGranted(), earlier || reply.earlierUnknown());
      if (!response.hasQueued()) {
        validateGrant(request, response);
        return reply;
      }
      queued = true;
      slackMs = response.getQueued().getSlackMs();
      // The cluster ends the wait itself, unless the request reached it late.
      if (Clock.ms() >= waitEndsAt + Math.min(Times.POLL_TIMEOUT_MS, settings.callTimeoutMs / 2)) {
        throw new NotGrantedException(domain, "wait_over", response.getQueued().getCurrent());
      }
    }
  }

  private NotGrantedException rejection(NotGranted response, boolean earlierUnknown) {
    String reason = Views.reason(response.getReason());
    // After wait_over the cluster has recorded the request as ended, so no delayed copy is granted.
    recorded = earlierUnknown && !reason.equals("wait_over");
    // If the wait ran out between two request ids, the last one did not queue.
    if (options.waitMs > 0 && (reason.equals("held") || reason.equals("cool_down"))) reason = "wait_over";
    return new NotGrantedException(domain, reason, response.getCurrent());
  }

  private void validateGrant(AcquireRequest request, AcquireResponse response) {
    var lease = response.getGranted();
    String name = request.getSlots() == 1 ? lease.getDomain() : lease.getDomain().split("#", 2)[0];
    if (!response.getRequestId().equals(request.getRequestId()) || !name.equals(domain)) {
      throw FencepostException.unexpected(domain + ": the response does not fit the acquire. Upgrade this client.");
    }
    if (request.hasSchedule() && !lease.hasRun()) {
      // The error is retryable, so that the job starts when the upgrade has ended.
      throw FencepostException.nodeBehind(
          domain + ": a node ignored the schedule, so the grant was withdrawn. Upgrade all members first.");
    }
    if (lease.getMinHoldMs() != request.getMinHoldMs() || lease.hasShare() != request.getShared()) {
      throw FencepostException.unexpected(
          domain + ": a node ignored minHold or shared, so the grant was withdrawn. Upgrade all members first.");
    }
  }

  /** Renews a grant that took over a third of the TTL. Returns the time of the last send, or null if it is too late. */
  private Clock.Moment confirm(Retry.Reply<AcquireResponse> grant) throws InterruptedException {
    var lease = grant.body().getGranted();
    long ttlMs = lease.getTtlMs();
    var sentAt = grant.sentAt();
    while (retry.clock.get().msSince(sentAt) > ttlMs / 3) {
      long leftMs = Math.min(Clock.safeMs(ttlMs) - retry.clock.get().msSince(sentAt), endsAt - Clock.ms());
      if (leftMs <= 0) return null;
      try {
        var request = RenewRequest.newBuilder().addLeases(Lease.refOf(lease)).build();
        var reply = retry.call(Rpc.RENEW, request, leftMs, new Retry.Options().attemptMs(Clock.attemptMs(ttlMs)));
        boolean live = reply.body().getResultsCount() == 1 && reply.body().getResults(0).hasLive();
        if (!live || retry.clock.get().msSince(sentAt) >= Clock.safeMs(ttlMs)) return null;
        sentAt = reply.sentAt();
      } catch (FencepostException error) {
        pauseOrThrow(error);
      }
    }
    return sentAt;
  }

  private void withdraw(AcquireRequest request) {
    recorded = false;
    var withdrawal = WithdrawRequest.newBuilder().setDomain(domain).setRequestId(request.getRequestId()).build();
    long expiresInMs = request.getTtlMs() + Times.WAITER_GRACE_MS;
    Task.await(cleanup.prepare(Rpc.WITHDRAW, withdrawal, expiresInMs).start(), WITHDRAW_WAIT_MS);
  }

  private void pauseOrThrow(FencepostException error) throws InterruptedException {
    if (!error.isRetryable() || Clock.ms() >= waitEndsAt) throw error.withOutcome(recorded);
    listener.onRetry(error);
    retry.scope.pause(Times.ACQUIRE_PAUSE_MS);
  }

  private long callMs() {
    return Math.min(settings.callTimeoutMs, endsAt - Clock.ms());
  }
}
