package dev.fencepost;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.v1.AcquireRequest;
import dev.fencepost.v1.Freshness;
import dev.fencepost.v1.GetRequest;
import dev.fencepost.v1.LeaseRef;
import dev.fencepost.v1.ListRequest;
import dev.fencepost.v1.ReleaseRequest;
import dev.fencepost.v1.RenewRequest;
import dev.fencepost.v1.ResponseHeader;
import dev.fencepost.v1.VerifyRequest;
import dev.fencepost.v1.WatchRequest;
import dev.fencepost.v1.WithdrawRequest;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/** Makes the liveness checks that the connection policy asks for, and moves the calls and watches that it names. */
final class Liveness {
  private static final Executor NEXT_TICK = CompletableFuture.delayedExecutor(Times.MIN_PACE_MS, MILLISECONDS, Task.POOL);

  final Scope scope = new Scope();
  private final Endpoints endpoints;
  private final ConnectionPolicy policy;
  /** For each endpoint, the request behind each awaited response. */
  private final List<Map<CompletableFuture<?>, Object>> waiting = new ArrayList<>();

  Liveness(Endpoints endpoints) {
    this.endpoints = endpoints;
    policy = endpoints.policy;
    endpoints.all.forEach(each -> waiting.add(new LinkedHashMap<>()));
  }

  /** Works like {@link Scope#await}, but fails with UNREACHABLE if the request must move. */
  <T> T await(Endpoint endpoint, Object request, CompletableFuture<T> response, long timeoutMs, Scope callers)
      throws InterruptedException {
    synchronized (this) {
      waiting.get(endpoint.at).put(response, request);
      if (policy.beganWaiting(endpoint.at)) NEXT_TICK.execute(this::tick);
    }
    try {
      return callers.await(response, timeoutMs);
    } finally {
      synchronized (this) {
        policy.endedWaiting(endpoint.at);
        waiting.get(endpoint.at).remove(response);
      }
    }
  }

  void heard(Endpoint endpoint, ResponseHeader header) {
    boolean startsTicks = policy.heard(endpoint.at, header.getNodeId(), header.getLeaderId(), header.getPaceMs());
    if (startsTicks) NEXT_TICK.execute(this::tick);
  }

  private synchronized void tick() {
    var checks = policy.tick();
    if (checks.isEmpty()) return;
    for (var check : checks.get()) {
      String domain = readableDomain(waiting.get(check.quiet()).values().iterator().next());
      Task.POOL.execute(() -> check(endpoints.all.get(check.at()), domain));
    }
    NEXT_TICK.execute(this::tick);
  }

  /** A local Verify is the cheapest call with a header. */
  private void check(Endpoint endpoint, String domain) {
    var lease = LeaseRef.newBuilder().setDomain(domain).setToken(1);
    var request = VerifyRequest.newBuilder().setLease(lease).setFreshness(Freshness.FRESHNESS_LOCAL).build();
    String leader = "";
    try {
      var header = endpoint.check(request, Times.LIVENESS_CHECK_MS, scope);
      // A node without a leader must not erase the known leader.
      if (header.getLeaderId().isEmpty()) return;
      endpoints.learn(endpoint, header);
      leader = header.getLeaderId();
    } catch (FencepostException _) {
      // A failed check proves nothing about the other endpoints.
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      policy.checked(endpoint.at, leader).forEach(this::move);
    }
  }

  /** The responses fail without the lock, because a pipeline then takes its own. */
  private void move(int from) {
    List<CompletableFuture<?>> responses;
    synchronized (this) {
      responses = List.copyOf(waiting.get(from).keySet());
    }
    String why = endpoints.all.get(from).address + ": the node is silent or has no leader, and another node has one.";
    for (var response : responses) response.completeExceptionally(FencepostException.unreachable(why));
  }

  /** Returns a domain that every role for the request may read. */
  private static String readableDomain(Object request) {
    String name = subjectOf(request).split("#", 2)[0];
    return name.isEmpty() || name.endsWith("/") ? name + "x" : name;
  }

  private static String subjectOf(Object request) {
    return switch (request) {
      case AcquireRequest acquire -> acquire.getDomain();
      case WithdrawRequest withdraw -> withdraw.getDomain();
      case GetRequest get -> get.getDomain();
      case ReleaseRequest release -> release.getLease().getDomain();
      case VerifyRequest verify -> verify.getLease().getDomain();
      case RenewRequest renew -> renew.getLeases(0).getDomain();
      case ListRequest list -> list.getPrefix();
      case WatchRequest watch -> watch.getPrefix();
      default -> throw new IllegalArgumentException("The request names no domain: " + request.getClass());
    };
  }
}
