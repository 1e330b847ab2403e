package dev.fencepost;

import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.Freshness;
import dev.fencepost.v1.GetRequest;
import dev.fencepost.v1.ResponseHeader;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;

/** Retries calls across the endpoints, as the connection policy says. Every call is safe to repeat (rule 3 in lease.proto). */
final class Retry {
  /** A response, the time just before its attempt, and whether an earlier attempt may still take effect. */
  record Reply<R>(R body, ResponseHeader header, Clock.Moment sentAt, boolean earlierUnknown) {}

  /** The options of a call. {@link ConnectionPolicy.CallLimits} explains the times. */
  static final class Options {
    private long attemptMs = Times.FIRST_ATTEMPT_MS;
    private long pollMs;
    private long slackMs;
    private boolean yieldsToQuota;

    Options attemptMs(long ms) {
      attemptMs = ms;
      return this;
    }

    Options pollMs(long ms) {
      pollMs = ms;
      return this;
    }

    Options slackMs(long ms) {
      slackMs = ms;
      return this;
    }

    /** Sets whether a full quota ends the call. */
    Options yieldsToQuota(boolean yields) {
      yieldsToQuota = yields;
      return this;
    }
  }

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
    return call(rpc, request, timeoutMs, new Options());
  }

  <Q, R> Reply<R> call(Rpc<Q, R> rpc, Q request, long timeoutMs, Options options) throws InterruptedException {
    var policy = endpoints.policy;
    var limits = new ConnectionPolicy.CallLimits(timeoutMs, options.attemptMs, options.pollMs, options.slackMs);
    var call = policy.startCall(Clock.ms(), limits);
    long allowedMs = policy.nextAttempt(Clock.ms(), call).orElseThrow();
    boolean unknown = false;
    Set<Endpoint> wrong = new HashSet<>();
    FencepostException reported = null;
    while (true) {
      Endpoint endpoint = endpoints.choose(rpc);
      try {
        var reply = attempt(endpoint, rpc, request, allowedMs);
        return new Reply<>(reply.body(), reply.header(), reply.sentAt(), unknown);
      } catch (FencepostException error) {
        unknown |= error.isOutcomeUnknown();
        boolean isWrong = error.is(FencepostException.UNEXPECTED);
        if (isWrong) wrong.add(endpoint);
        if (isWrong ? wrong.size() == endpoints.all.size() : !error.isRetryable()) throw error.withOutcome(unknown);
        if (options.yieldsToQuota && error.is("QUOTA_EXCEEDED")) throw error.withOutcome(unknown);
        // A node's own explanation says more than another node's silence.
        if (reported == null || isFromNode(error) || !isFromNode(reported)) reported = error;
        var pauseMs = policy.retry(Clock.ms(), call, Endpoint.reasonOf(error), error.retryDelayMs);
        if (pauseMs.isEmpty()) throw reported.withOutcome(unknown);
        scope.sleep(pauseMs.getAsLong());
        var nextMs = policy.nextAttempt(Clock.ms(), call);
        if (nextMs.isEmpty()) throw reported.withOutcome(unknown);
        allowedMs = nextMs.getAsLong();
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

  private static boolean isFromNode(FencepostException error) {
    return !Endpoint.reasonOf(error).equals(ConnectionPolicy.NO_RESPONSE);
  }

  static GetRequest probe(String domain) {
    return GetRequest.newBuilder().setDomain(domain).setFreshness(Freshness.FRESHNESS_LOCAL).build();
  }
}
