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
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Moves the calls and watches of an endpoint that is frozen or partitioned. Silence is only a suspicion: nothing moves
 * until another endpoint proves to be better. Time is counted in ticks, so a pause of the client is not a silence.
 * The nodes set the pace of the checks, because only they know how many clients they have.
 * docs/other-languages.md states the rule for all clients.
 */
final class Liveness {
  private static final int TICK_MS = (int) Times.MIN_PACE_MS;
  private static final Executor NEXT_TICK = CompletableFuture.delayedExecutor(TICK_MS, MILLISECONDS, Task.POOL);
  /** After this many quiet ticks, and at least one pace, the endpoint is checked. Each further pace checks the next. */
  private static final int CHECK_TICKS = 2;
  /** After this many times as long, an endpoint that responds promptly is better even if it names the same leader. */
  private static final int SILENT_FACTOR = 3;
  /** Each tick that the other endpoint took adds this many, because the client's own link may be slow. */
  private static final int SLOW_FACTOR = 4;
  /**
   * From this pace on, a client makes no checks, which would be no faster than its timeouts. It also stays at a
   * follower, because a fleet that followed each new leader would flood it with handshakes.
   */
  private static final int CROWDED_PACE = 8;

  private static final class Health {
    /** The request behind each awaited response. */
    final Map<CompletableFuture<?>, Object> open = new LinkedHashMap<>();
    /** The ticks with open calls since the endpoint last named a leader. */
    int quiet;
    /** The index of the endpoint that this one's silence checks next. */
    int turn;
    String leader = "";
    boolean checking;
  }

  final Scope scope = new Scope();
  private final Endpoints endpoints;
  private final Map<Endpoint, Health> healths = new HashMap<>();
  private long ticks;
  /** The ticks between two checks. */
  private long pace = 1;
  private boolean running;

  Liveness(Endpoints endpoints) {
    this.endpoints = endpoints;
    for (var endpoint : endpoints.all) healths.put(endpoint, new Health());
  }

  /** Works like {@link Scope#await}, but fails with UNREACHABLE if the request must move. */
  <T> T await(Endpoint endpoint, Object request, CompletableFuture<T> response, long timeoutMs, Scope callers)
      throws InterruptedException {
    synchronized (this) {
      healths.get(endpoint).open.put(response, request);
      startIfNeeded();
    }
    try {
      return callers.await(response, timeoutMs);
    } finally {
      synchronized (this) {
        healths.get(endpoint).open.remove(response);
      }
    }
  }

  synchronized void heard(Endpoint endpoint, ResponseHeader header) {
    if (header.getLeaderId().isEmpty()) return;
    var health = healths.get(endpoint);
    health.quiet = 0;
    health.leader = header.getLeaderId();
    // The pace falls gradually, because a node that has few clients may be about to get all of them.
    int statedTicks = (header.getPaceMs() + TICK_MS - 1) / TICK_MS;
    pace = Math.max(statedTicks, (pace + 1) / 2);
    startIfNeeded();
  }

  /** Returns the time over which the clients of a node spread their reconnections, or 0 if they are few. */
  synchronized long spreadMs() {
    return (pace - 1) * TICK_MS;
  }

  synchronized boolean isCrowded() {
    return pace >= CROWDED_PACE;
  }

  private long checkTicks() {
    return Math.max(CHECK_TICKS, pace);
  }

  private boolean needsTicks() {
    if (healths.size() == 1 || isCrowded()) return false;
    return healths.values().stream().anyMatch(health -> !health.open.isEmpty());
  }

  private void startIfNeeded() {
    if (running || !needsTicks()) return;
    running = true;
    NEXT_TICK.execute(this::tick);
  }

  private synchronized void tick() {
    running = needsTicks();
    if (!running) {
      for (var health : healths.values()) health.quiet = 0;
      return;
    }
    long now = ++ticks;
    var all = endpoints.all;
    for (int index = 0; index < all.size(); index++) {
      var health = healths.get(all.get(index));
      health.quiet = health.open.isEmpty() ? 0 : health.quiet + 1;
      long overdue = health.quiet - checkTicks();
      if (overdue < 0 || overdue % pace != 0) continue;
      if (overdue == 0) health.turn = index;
      for (int candidates = overdue == 0 ? 1 : all.size(); candidates > 0; candidates--) {
        var next = all.get(health.turn);
        health.turn = (health.turn + 1) % all.size();
        if (healths.get(next).checking) continue;
        healths.get(next).checking = true;
        String domain = readableDomain(health.open.values().iterator().next());
        Task.POOL.execute(() -> check(next, domain, now));
        break;
      }
    }
    NEXT_TICK.execute(this::tick);
  }

  /** A local Verify is the cheapest call with a header. */
  private void check(Endpoint endpoint, String domain, long sentAt) {
    var lease = LeaseRef.newBuilder().setDomain(domain).setToken(1);
    var request = VerifyRequest.newBuilder().setLease(lease).setFreshness(Freshness.FRESHNESS_LOCAL).build();
    try {
      var header = endpoint.check(request, Times.LIVENESS_CHECK_MS, scope);
      // A node without a leader must not erase the known leader.
      if (header.getLeaderId().isEmpty()) return;
      endpoints.learn(endpoint, header);
      // The moves run without the lock, because a pipeline takes its own when a response fails.
      moves(header.getLeaderId(), sentAt).forEach(Runnable::run);
    } catch (FencepostException ignored) {
      // A failed check proves nothing about the other endpoints.
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
    } finally {
      synchronized (this) {
        healths.get(endpoint).checking = false;
      }
    }
  }

  private synchronized List<Runnable> moves(String leader, long sentAt) {
    List<Runnable> moves = new ArrayList<>();
    healths.forEach((endpoint, health) -> {
      boolean outdated =
          !health.leader.isEmpty() && !leader.equals(health.leader) && !leader.equals(endpoint.header.getNodeId());
      long limit = outdated ? checkTicks() + 1 : SILENT_FACTOR * checkTicks() + SLOW_FACTOR * (ticks - sentAt);
      if (health.quiet < limit) return;
      health.quiet = 0;
      String why = endpoint.address + ": the node is silent or has no leader, and another node has one.";
      for (var response : health.open.keySet()) {
        moves.add(() -> response.completeExceptionally(FencepostException.unreachable(why)));
      }
    });
    return moves;
  }

  /** Returns a domain that every role for the request may read. */
  private static String readableDomain(Object request) {
    String name = subjectOf(request).split("#", 2)[0];
    return name.isEmpty() || name.endsWith("/") ? name + "x" : name;
  }

  private static String subjectOf(Object request) {
    if (request instanceof AcquireRequest acquire) return acquire.getDomain();
    if (request instanceof WithdrawRequest withdraw) return withdraw.getDomain();
    if (request instanceof GetRequest get) return get.getDomain();
    if (request instanceof ReleaseRequest release) return release.getLease().getDomain();
    if (request instanceof VerifyRequest verify) return verify.getLease().getDomain();
    if (request instanceof RenewRequest renew) return renew.getLeases(0).getDomain();
    return request instanceof ListRequest list ? list.getPrefix() : ((WatchRequest) request).getPrefix();
  }
}
