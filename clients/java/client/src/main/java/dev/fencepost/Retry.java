package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.Freshness;
import dev.fencepost.v1.GetRequest;
import dev.fencepost.v1.ResponseHeader;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/** Retries calls across the endpoints. Every call is safe to repeat (rule 3 in lease.proto). */
final class Retry {
  /** A response, the time just before its attempt, and whether an earlier attempt may still take effect. */
  record Reply<R>(R body, ResponseHeader header, Clock.Moment sentAt, boolean earlierUnknown) {}

  final Scope scope = new Scope();
  final Endpoints endpoints;
  final Supplier<Clock.Moment> clock;
  /** Lets one acquire of a new client compare the endpoints for all. */
  private final Semaphore surveyor = new Semaphore(1);
  private volatile boolean agreed;

  Retry(Endpoints endpoints, Supplier<Clock.Moment> clock) {
    this.endpoints = endpoints;
    this.clock = clock;
  }

  <Q, R> Reply<R> call(Rpc<Q, R> rpc, Q request, long timeoutMs) throws InterruptedException {
    return call(rpc, request, timeoutMs, Times.FIRST_ATTEMPT_MS);
  }

  <Q, R> Reply<R> call(Rpc<Q, R> rpc, Q request, long timeoutMs, long firstAttemptMs) throws InterruptedException {
    return call(rpc, request, timeoutMs, firstAttemptMs, false, 0);
  }

  /** The slack comes from a queued response. It lengthens each attempt, and spreads the first retry. */
  <Q, R> Reply<R> call(
      Rpc<Q, R> rpc, Q request, long timeoutMs, long firstAttemptMs, boolean yieldsToQuota, long slackMs)
      throws InterruptedException {
    long endsAt = Clock.ms() + timeoutMs;
    long limitMs = firstAttemptMs;
    boolean unknown = false;
    Set<Endpoint> wrong = new HashSet<>();
    FencepostException reported = null;
    for (int attempts = 1; ; attempts++) {
      Endpoint endpoint = endpoints.choose();
      long startedAt = Clock.ms();
      long allowedMs = Math.max(1, Math.min(limitMs + slackMs, endsAt - startedAt));
      try {
        var reply = attempt(endpoint, rpc, request, allowedMs);
        return new Reply<>(reply.body(), reply.header(), reply.sentAt(), unknown);
      } catch (FencepostException error) {
        unknown |= error.isOutcomeUnknown();
        boolean isWrong = error.is(FencepostException.UNEXPECTED);
        if (isWrong) wrong.add(endpoint);
        if (isWrong ? wrong.size() == endpoints.all.size() : !error.isRetryable()) throw error.withOutcome(unknown);
        if (yieldsToQuota && error.is("QUOTA_EXCEEDED")) throw error.withOutcome(unknown);
        // A node's own explanation says more than another node's silence.
        if (reported == null || isFromNode(error) || !isFromNode(reported)) reported = error;
        // The timeout doubles after a slow failure, so that retries do not load a slow cluster.
        if (attempts == 1 && limitMs > Times.FIRST_ATTEMPT_MS) limitMs = Times.FIRST_ATTEMPT_MS;
        else if (Clock.ms() - startedAt >= limitMs / 2) limitMs = Math.min(2 * limitMs, Times.MAX_ATTEMPT_MS);
        // The choice is made now, because the failed endpoint is no longer avoided after the delay.
        if (slackMs > 0) endpoints.choose();
        // All waiters of a node fail together. They leave the first half of the slack to the holders.
        // The delay ends within the poll's own timeout, so the position is kept.
        long pollLeftMs = startedAt + allowedMs - Clock.ms();
        if (attempts == 1 && slackMs > 0) scope.sleep(Math.min(Clock.jitter(slackMs), pollLeftMs));
        long delayMs = delayMs(error, attempts);
        if (Clock.ms() + delayMs + Times.MIN_ATTEMPT_MS >= endsAt) throw reported.withOutcome(unknown);
        scope.pause(delayMs);
      }
    }
  }

  <Q, R> Reply<R> attempt(Endpoint endpoint, Rpc<Q, R> rpc, Q request, long timeoutMs) throws InterruptedException {
    if (Thread.interrupted()) throw new InterruptedException();
    long endsAt = Clock.ms() + timeoutMs;
    if (request instanceof AcquireRequest acquire && !endpoints.isOurs(endpoint)) {
      // Another cluster would grant the request, or take its seen_revision for a rollback.
      attempt(endpoint, Rpc.GET, probe(acquire.getDomain()), timeoutMs);
    }
    var sentAt = clock.get();
    var response = endpoint.send(rpc, request, Math.max(1, endsAt - Clock.ms()), scope);
    if (response.header() != null) endpoints.learn(endpoint, response.header());
    return new Reply<>(response.body(), response.header(), sentAt, false);
  }

  /**
   * Prepares the first acquire. The cluster needs a seen_revision to reject a delayed copy of a forgotten request. The
   * endpoints are compared, because clients that each picked one of two clusters would not exclude each other.
   */
  void requireOneCluster(String domain, long timeoutMs) throws InterruptedException {
    if (endpoints.seenRevision() == 0) call(Rpc.GET, probe(domain), timeoutMs);
    if (agreed) return;
    surveyor.acquire();
    try {
      if (agreed) return;
      var probes = endpoints.all.stream()
          .filter(each -> !endpoints.isOurs(each))
          .map(each -> new Task<>(() -> attempt(each, Rpc.GET, probe(domain), Times.SURVEY_MS)).result)
          .toList();
      Task.await(Task.all(probes), timeoutMs / 4);
      endpoints.all.forEach(endpoints::rejectForeign);
      agreed = true;
    } finally {
      surveyor.release();
    }
  }

  private long delayMs(FencepostException error, int attempts) {
    // A node's delay applies to that node, so it is capped until each endpoint could have been tried.
    boolean inFirstRound = attempts < endpoints.all.size();
    long delayMs = inFirstRound ? Math.min(error.retryDelayMs, Times.ROUND_PAUSE_MS) : error.retryDelayMs;
    return endpoints.areAllAvoided() ? Math.max(delayMs, Times.ROUND_PAUSE_MS) : delayMs;
  }

  private static boolean isFromNode(FencepostException error) {
    return !error.is(FencepostException.UNREACHABLE, FencepostException.UNEXPECTED);
  }

  static GetRequest probe(String domain) {
    return GetRequest.newBuilder().setDomain(domain).setFreshness(Freshness.FRESHNESS_LOCAL).build();
  }
}
