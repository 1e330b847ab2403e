package dev.fencepost;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.DoubleSupplier;
import java.util.stream.IntStream;

/**
 * Decides which endpoint gets a call, when a connection is replaced, when an endpoint is checked, and when a call is
 * retried. It has no clock and does no I/O: each method takes an event, and returns the action for the transport.
 *
 * <p>The other clients have the same class, and all four replay clients/connection-policy.txt.
 * docs/internals/connection-policy.md says how to change a rule. Endpoints are indexes, and all times are milliseconds
 * on the monotonic clock.
 */
final class ConnectionPolicy {
  /**
   * The differences between the clients that their transports force.
   *
   * @param redials the library reconnects by itself, and a slow handshake can continue beside a new one
   */
  record Traits(boolean redials) {}

  /** REPLACE sends later calls over a new connection, to the name's next address. REDIAL starts another handshake. */
  enum Reconnect { KEEP, REPLACE, REDIAL }

  /** An attempt on an endpoint's current connection. */
  record Attempt(long sentAtMs, boolean isRenewal) {}

  /** Asks for a liveness check at the endpoint {@code at}, because the calls of {@code quiet} hear nothing. */
  record Check(int at, int quiet) {}

  /**
   * The time limits of a call.
   *
   * @param timeoutMs limits the call with all its attempts
   * @param attemptMs the timeout of an attempt, until a slow failure doubles it
   * @param pollMs replaces the timeout of the first attempt, unless it is 0
   * @param slackMs comes from a queued response. It lengthens each attempt, and spreads the retries.
   */
  record CallLimits(long timeoutMs, long attemptMs, long pollMs, long slackMs) {}

  /** The attempts of one call. */
  static final class CallState {
    private final CallLimits limits;
    private final long endsAtMs;
    private int attempts;
    private long attemptMs;
    private long attemptStartMs;
    private long attemptEndMs;

    private CallState(long nowMs, CallLimits limits) {
      this.limits = limits;
      endsAtMs = nowMs + limits.timeoutMs();
      attemptMs = limits.attemptMs();
    }

    private boolean isPoll() {
      return attempts == 1 && limits.pollMs() > 0;
    }
  }

  /** A reason for {@link #failed}, beside the codes of a node's errors. */
  static final String NO_RESPONSE = "NO_RESPONSE";
  /** Likewise, for a response from another cluster or from an older incarnation. */
  static final String WRONG_CLUSTER = "WRONG_CLUSTER";

  /** After these errors, a new connection through a load balancer may reach a node that does better. */
  private static final Set<String> CANNOT_SERVE =
      Set.of("NO_LEADER", "NOT_FORMED", "NODE_BEHIND", "TOO_MANY_HELD_CALLS", "KEYS_UNAVAILABLE");
  /** After these too, another endpoint may do better, as with a newer access file. Any other error would repeat. */
  private static final Set<String> MAY_DIFFER =
      Set.of("LEADER_CHANGED", "SHUTTING_DOWN", "UNAUTHENTICATED", "PERMISSION_DENIED");

  private static final long TICK_MS = Times.MIN_PACE_MS;
  /** After this many quiet ticks, and at least one pace, an endpoint is checked. Each further pace checks the next. */
  private static final int CHECK_TICKS = 2;
  /** After this many times as long, an endpoint that responds promptly is better even if it names the same leader. */
  private static final int SILENT_FACTOR = 3;
  /** Each tick that the other endpoint took adds this many, because the client's own link may be slow. */
  private static final int SLOW_FACTOR = 4;

  /** No difference between these and a real time overflows. */
  private static final long LONG_AGO = Long.MIN_VALUE / 4;
  private static final long NOT_YET = Long.MAX_VALUE / 4;

  /** What the policy knows of one endpoint. */
  private static final class EndpointState {
    /** The node id in the last header. It can change, because an address may move to another node. */
    String node = "";
    /** The last leader that this endpoint has named. */
    String leader = "";
    /** Until then, the endpoint is chosen only if all others are avoided too. A success resets it. */
    long avoidUntilMs = LONG_AGO;
    /** The failures without a response since the last success. */
    int silences;
    boolean hasLackedLeader;

    boolean isConnected;
    /** Silence counts from no earlier than this. */
    long provenAtMs = LONG_AGO;
    long replacedAtMs = LONG_AGO;
    /** Each replacement doubles it, so that a slow link can complete its handshake. */
    long silenceLimitMs = Times.CONNECTION_SILENCE_MS;
    /** That limit as of the last success. Only a late response shows a slow link, so silence delays no renewal. */
    long renewalLimitMs = Times.CONNECTION_SILENCE_MS;
    long handshakeLimitMs = Times.CROWDED_HANDSHAKE_MS;
    /** Each of these four is the start of a series of such failures on the current connection. */
    long timedOutSinceMs = NOT_YET;
    long stalledSinceMs = NOT_YET;
    long overdueSinceMs = NOT_YET;
    long unservedSinceMs = NOT_YET;

    /** The calls and watches that wait here. */
    int waiting;
    /** The ticks with waiting calls since the endpoint last named a leader. */
    long quietTicks;
    /** The endpoint that this one's silence checks next. */
    int nextCheck;
    long checkedAtTick = NOT_YET;
  }

  private final EndpointState[] endpoints;
  private final Traits traits;
  private final DoubleSupplier random;
  private int preferred;
  private String leader = "";
  private boolean hasMetNode;
  /** The ticks between two checks. The nodes set it, because only they know how many clients they have. */
  private long pace = 1;
  private long ticks;
  private boolean isTicking;

  /** {@code random} returns a number in [0, 1). A random first endpoint spreads the clients over the nodes. */
  ConnectionPolicy(int endpointCount, Traits traits, DoubleSupplier random) {
    endpoints = new EndpointState[endpointCount];
    Arrays.setAll(endpoints, at -> new EndpointState());
    this.traits = traits;
    this.random = random;
    preferred = (int) below(endpointCount);
  }

  // What the nodes tell

  /** Returns whether any node has responded. A response that is not a node's then means a restarting proxy. */
  synchronized boolean hasMetNode() {
    return hasMetNode;
  }

  /** Returns whether the fleet is large. Silence then usually means a busy node, which handshakes would make busier. */
  synchronized boolean isCrowded() {
    return pace * TICK_MS >= Times.CROWDED_PACE_MS;
  }

  /** Returns the time over which the clients of a node spread their reconnections, or 0 if they are few. */
  synchronized long spreadMs() {
    return (pace - 1) * TICK_MS;
  }

  /** Records a header of the client's own cluster. Returns whether the ticks must start. */
  synchronized boolean heard(int at, String node, String namedLeader, long paceMs) {
    var endpoint = endpoints[at];
    hasMetNode = true;
    leader = namedLeader;
    endpoint.node = node;
    long asked = (paceMs + TICK_MS - 1) / TICK_MS;
    // An overloaded cluster may have no leader, and needs its clients to slow down most of all.
    pace = Math.max(asked, pace);
    if (!namedLeader.isEmpty()) {
      endpoint.leader = namedLeader;
      endpoint.quietTicks = 0;
      endpoint.hasLackedLeader = false;
      // The pace falls gradually, because a node that has few clients may be about to get all of them.
      pace = Math.max(asked, (pace + 1) / 2);
    }
    return startsTicks();
  }

  // Which endpoint gets a call

  /** Returns the endpoint for the next attempt. Among equals, it is the one used last, or the next in order. */
  synchronized int choose(long nowMs, boolean isRenewal) {
    int first = preferred;
    long bestRank = Long.MAX_VALUE;
    for (int offset = 0; offset < endpoints.length; offset++) {
      int at = (first + offset) % endpoints.length;
      long rank = rank(nowMs, endpoints[at], isRenewal);
      if (rank >= bestRank) continue;
      bestRank = rank;
      preferred = at;
    }
    return preferred;
  }

  /** Returns a random endpoint for a lifeline. A follower can report a holder that dies together with the leader. */
  synchronized int chooseFollower(long nowMs) {
    int[] all = IntStream.range(0, endpoints.length).toArray();
    int[] usable = Arrays.stream(all).filter(at -> endpoints[at].avoidUntilMs <= nowMs).toArray();
    int[] followers = Arrays.stream(usable).filter(at -> !isLeader(endpoints[at])).toArray();
    int[] best = followers.length > 0 ? followers : usable.length > 0 ? usable : all;
    return best[(int) below(best.length)];
  }

  /** Records that an attempt has succeeded, even on a connection that has been replaced. */
  synchronized void succeeded(int at) {
    var endpoint = endpoints[at];
    endpoint.silences = 0;
    endpoint.renewalLimitMs = endpoint.silenceLimitMs;
    endpoint.avoidUntilMs = LONG_AGO;
  }

  /** Records that an attempt has failed, with a node's error code, {@link #NO_RESPONSE} or {@link #WRONG_CLUSTER}. */
  synchronized void failed(long nowMs, int at, String reason) {
    var endpoint = endpoints[at];
    // A node that reports a timeout is busy, and handshakes would make the others as busy.
    if (reason.equals("TIMED_OUT") && movesAtHighCost(at)) return;
    // An election gives this error to a whole fleet, which would dial the other nodes. An isolated node repeats it.
    if (reason.equals("NO_LEADER") && !endpoint.hasLackedLeader && movesAtHighCost(at)) {
      endpoint.hasLackedLeader = true;
    } else if (reason.equals(NO_RESPONSE) || reason.equals("TIMED_OUT")) {
      long avoidMs = Times.AVOID_SILENT_MS << Math.min(endpoint.silences++, 10);
      avoid(at, nowMs + Math.min(avoidMs, Times.MAX_AVOID_SILENT_MS));
    } else if (reason.equals(WRONG_CLUSTER)) {
      avoid(at, nowMs + Times.AVOID_WRONG_CLUSTER_MS);
    } else if (CANNOT_SERVE.contains(reason) || MAY_DIFFER.contains(reason)) {
      avoid(at, nowMs + Times.AVOID_UNAVAILABLE_MS);
    }
  }

  /** Returns after how long a renewal is overdue. A slow election must not make every holder of a large fleet dial. */
  synchronized long overdueAfterMs(long usualMs, long ttlMs) {
    if (!movesAtHighCost(preferred)) return usualMs;
    return Math.max(usualMs, Math.min(2 * usualMs, ttlMs / 4));
  }

  /** A lower rank is better. */
  private long rank(long nowMs, EndpointState endpoint, boolean isRenewal) {
    if (endpoint.avoidUntilMs > nowMs) return endpoint.avoidUntilMs - nowMs;
    boolean works = endpoint.isConnected && endpoint.avoidUntilMs == LONG_AGO;
    // A large fleet that followed each new leader would flood it with handshakes.
    boolean followsLeader = !isCrowded() && mayLead(endpoint);
    if (works && followsLeader) return -4;
    // A renewal risks no new or failed connection only to save a hop.
    if (works && isRenewal) return -3;
    if (followsLeader) return -2;
    // A busy node serves an open connection long before it accepts another.
    boolean mayWorkAgain = endpoint.isConnected && isCrowded() && nowMs - endpoint.avoidUntilMs >= Times.FIRST_ATTEMPT_MS;
    return works || (mayWorkAgain && isRenewal) ? -1 : 0;
  }

  private boolean isLeader(EndpointState endpoint) {
    return !endpoint.node.isEmpty() && endpoint.node.equals(leader);
  }

  private boolean mayLead(EndpointState endpoint) {
    if (!endpoint.node.isEmpty() || leader.isEmpty()) return isLeader(endpoint);
    return Arrays.stream(endpoints).noneMatch(this::isLeader);
  }

  private void avoid(int at, long untilMs) {
    int count = endpoints.length;
    endpoints[at].avoidUntilMs = untilMs;
    // A busy process may make its next attempt only after that time, and must not return to a leader that has stopped.
    leader = "";
    if (preferred != at) return;
    // The other nodes share the handshakes of a large fleet.
    int steps = isCrowded() ? 1 + (int) below(count - 1) : 1;
    preferred = (at + steps) % count;
  }

  /** Returns whether leaving this endpoint would cost a large fleet a handshake for each client. */
  private boolean movesAtHighCost(int from) {
    if (!awaitsHandshakes()) return false;
    return IntStream.range(0, endpoints.length).noneMatch(at -> endpoints[at].isConnected && at != from);
  }

  // When a connection is replaced. TCP does not report a hung node, and keepalives take longer than most TTLs.

  /** Returns whether a second handshake would only queue behind a slow one. Even a renewal then goes elsewhere. */
  synchronized boolean awaitsHandshakes() {
    return isCrowded() && endpoints.length > 1;
  }

  /** Records a node's response. {@code code} is that of its error, or empty. */
  synchronized Reconnect responded(long nowMs, int at, Attempt attempt, String code) {
    var endpoint = endpoints[at];
    // One connection carries all calls to an endpoint, so any response shows that it works.
    endpoint.isConnected = true;
    endpoint.provenAtMs = nowMs;
    endpoint.handshakeLimitMs = Times.CROWDED_HANDSHAKE_MS;
    endpoint.timedOutSinceMs = NOT_YET;
    endpoint.stalledSinceMs = NOT_YET;
    endpoint.overdueSinceMs = NOT_YET;
    boolean wasPrompt = 2 * (nowMs - attempt.sentAtMs()) < Times.CONNECTION_SILENCE_MS;
    // A waiter's polls are never prompt.
    if (wasPrompt || nowMs - endpoint.replacedAtMs >= Times.SLOW_LINK_MS) {
      endpoint.silenceLimitMs = Times.CONNECTION_SILENCE_MS;
      endpoint.renewalLimitMs = Times.CONNECTION_SILENCE_MS;
    }

    if (code.equals("SHUTTING_DOWN")) return replace(nowMs, endpoint);
    boolean cannotServe = CANNOT_SERVE.contains(code) || (code.equals("TIMED_OUT") && !isPatient(attempt.isRenewal()));
    endpoint.unservedSinceMs = cannotServe ? Math.min(endpoint.unservedSinceMs, nowMs) : NOT_YET;
    return cannotServe && leavesNode(nowMs, endpoint) ? replace(nowMs, endpoint) : Reconnect.KEEP;
  }

  /** Records that an attempt has timed out on an established connection. */
  synchronized Reconnect timedOut(long nowMs, int at, Attempt attempt) {
    var endpoint = endpoints[at];
    endpoint.timedOutSinceMs = Math.min(endpoint.timedOutSinceMs, Math.max(attempt.sentAtMs(), endpoint.provenAtMs));
    return afterSilence(nowMs, endpoint, endpoint.timedOutSinceMs, limitMs(endpoint, attempt.isRenewal()));
  }

  /** Records that an attempt has given up on a handshake. */
  synchronized Reconnect stalled(long nowMs, int at, Attempt attempt) {
    var endpoint = endpoints[at];
    endpoint.stalledSinceMs = Math.min(endpoint.stalledSinceMs, attempt.sentAtMs());
    long stalledMs = nowMs - endpoint.stalledSinceMs;
    if (awaitsHandshakes()) {
      if (stalledMs < endpoint.handshakeLimitMs) return Reconnect.KEEP;
      // A node that reaches each handshake only after its client has given up would stay overloaded for ever.
      endpoint.handshakeLimitMs = Math.min(2 * endpoint.handshakeLimitMs, Times.MAX_CROWDED_HANDSHAKE_MS);
    } else {
      // If the slow handshake continues, another one costs nothing but the node's time.
      boolean isFree = traits.redials() && !isPatient(attempt.isRenewal());
      if (!isFree && stalledMs < limitMs(endpoint, attempt.isRenewal())) return Reconnect.KEEP;
    }
    if (!traits.redials()) return replaceSilent(nowMs, endpoint);
    endpoint.stalledSinceMs = NOT_YET;
    return Reconnect.REDIAL;
  }

  /** Records that a renewal is overdue. It stays open, and its retry goes elsewhere. */
  synchronized void overdue(long nowMs, int at, long sentAtMs) {
    var endpoint = endpoints[at];
    failed(nowMs, at, NO_RESPONSE);
    // A transport may read the clock before this very renewal replaces the connection.
    long silentSinceMs = Math.max(sentAtMs, Math.max(endpoint.provenAtMs, endpoint.replacedAtMs));
    endpoint.overdueSinceMs = Math.min(endpoint.overdueSinceMs, silentSinceMs);
  }

  /** Precedes each renewal. An overdue one has not timed out, so its retry must judge the connection. */
  synchronized Reconnect renewing(long nowMs, int at, boolean isConnecting) {
    var endpoint = endpoints[at];
    long sinceMs = endpoint.overdueSinceMs;
    if (!isConnecting) return afterSilence(nowMs, endpoint, sinceMs, limitMs(endpoint, /* isRenewal= */ true));
    // The time of a handshake is no silence of the connection.
    endpoint.overdueSinceMs = NOT_YET;
    if (sinceMs == NOT_YET || traits.redials()) return Reconnect.KEEP;
    return stalled(nowMs, at, new Attempt(sinceMs, /* isRenewal= */ true));
  }

  /** Records that the connection has failed, or that the peer is no node. */
  synchronized Reconnect broke(long nowMs, int at) {
    disconnected(at);
    return traits.redials() ? Reconnect.KEEP : replace(nowMs, endpoints[at]);
  }

  /** Records that the endpoint has no connection any more. */
  synchronized void disconnected(int at) {
    endpoints[at].isConnected = false;
  }

  /** Records that a node has closed an idle connection. Returns whether to renew early, which leaves time to dial. */
  synchronized boolean dismissed(long nowMs, int at) {
    if (!isCrowded()) return false;
    // The next renewal of each holder would otherwise dial a node that is stopping.
    failed(nowMs, at, NO_RESPONSE);
    return true;
  }

  /** A lease cannot outwait a connection that a proxy has swallowed. */
  private boolean isPatient(boolean isRenewal) {
    return isCrowded() && !isRenewal;
  }

  private long limitMs(EndpointState endpoint, boolean isRenewal) {
    // A load balancer may choose a silent node several times in a row, while the lease runs out.
    if (isRenewal && !awaitsHandshakes()) return endpoint.renewalLimitMs;
    return isPatient(isRenewal) ? Math.max(endpoint.silenceLimitMs, Times.CROWDED_SILENCE_MS) : endpoint.silenceLimitMs;
  }

  /** An election fails the calls of all clients at once, and another endpoint is a cheaper way to another node. */
  private boolean leavesNode(long nowMs, EndpointState endpoint) {
    if (endpoints.length == 1) return nowMs - endpoint.replacedAtMs >= Times.CONNECTION_SILENCE_MS;
    return spreadMs() == 0 && nowMs - endpoint.unservedSinceMs >= Times.CONNECTION_SILENCE_MS;
  }

  private static Reconnect afterSilence(long nowMs, EndpointState endpoint, long sinceMs, long limitMs) {
    return nowMs - sinceMs < limitMs ? Reconnect.KEEP : replaceSilent(nowMs, endpoint);
  }

  private static Reconnect replaceSilent(long nowMs, EndpointState endpoint) {
    endpoint.silenceLimitMs = Math.min(2 * endpoint.silenceLimitMs, Times.MAX_CONNECTION_SILENCE_MS);
    return replace(nowMs, endpoint);
  }

  private static Reconnect replace(long nowMs, EndpointState endpoint) {
    endpoint.isConnected = false;
    endpoint.replacedAtMs = nowMs;
    endpoint.timedOutSinceMs = NOT_YET;
    endpoint.stalledSinceMs = NOT_YET;
    endpoint.overdueSinceMs = NOT_YET;
    endpoint.unservedSinceMs = NOT_YET;
    return Reconnect.REPLACE;
  }

  // When an endpoint is checked. Nothing moves until another endpoint proves to be better. Time is counted in ticks, so
  // a pause of the client is not a silence.

  /** Records that a call or watch waits at the endpoint. Returns whether the ticks must start. */
  synchronized boolean beganWaiting(int at) {
    endpoints[at].waiting++;
    return startsTicks();
  }

  /** Records the end of such a wait. */
  synchronized void endedWaiting(int at) {
    endpoints[at].waiting--;
  }

  /** Returns the checks to make, or nothing if no further tick is needed. */
  synchronized Optional<List<Check>> tick() {
    isTicking = needsTicks();
    ticks++;
    List<Check> checks = new ArrayList<>();
    for (int quiet = 0; quiet < endpoints.length; quiet++) {
      var endpoint = endpoints[quiet];
      endpoint.quietTicks = isTicking && endpoint.waiting > 0 ? endpoint.quietTicks + 1 : 0;
      long ticksSinceFirstCheck = endpoint.quietTicks - checkTicks();
      if (ticksSinceFirstCheck < 0 || ticksSinceFirstCheck % pace != 0) continue;
      boolean isFirst = ticksSinceFirstCheck == 0;
      if (isFirst) endpoint.nextCheck = quiet;
      int at = startCheck(endpoint, isFirst ? 1 : endpoints.length);
      if (at >= 0) checks.add(new Check(at, quiet));
    }
    return isTicking ? Optional.of(checks) : Optional.empty();
  }

  /** Records the end of a check. The leader is empty if it has failed. Returns the endpoints whose calls must move. */
  synchronized List<Integer> checked(int at, String namedLeader) {
    long tookTicks = ticks - endpoints[at].checkedAtTick;
    endpoints[at].checkedAtTick = NOT_YET;
    if (namedLeader.isEmpty()) return List.of();
    long silentTicks = SILENT_FACTOR * checkTicks() + SLOW_FACTOR * tookTicks;
    List<Integer> moves = new ArrayList<>();
    for (int from = 0; from < endpoints.length; from++) {
      var endpoint = endpoints[from];
      boolean isOutdated =
          !endpoint.leader.isEmpty() && !namedLeader.equals(endpoint.leader) && !namedLeader.equals(endpoint.node);
      if (endpoint.quietTicks < (isOutdated ? checkTicks() + 1 : silentTicks)) continue;
      endpoint.quietTicks = 0;
      moves.add(from);
    }
    return List.copyOf(moves);
  }

  /** Returns the first of the next {@code candidates} endpoints that has no check in flight, or -1. */
  private int startCheck(EndpointState quiet, int candidates) {
    for (int left = candidates; left > 0; left--) {
      int at = quiet.nextCheck;
      quiet.nextCheck = (at + 1) % endpoints.length;
      if (endpoints[at].checkedAtTick != NOT_YET) continue;
      endpoints[at].checkedAtTick = ticks;
      return at;
    }
    return -1;
  }

  private boolean startsTicks() {
    if (isTicking) return false;
    isTicking = needsTicks();
    return isTicking;
  }

  private boolean needsTicks() {
    // The checks of a large fleet would be no faster than its timeouts.
    if (endpoints.length == 1 || isCrowded()) return false;
    return Arrays.stream(endpoints).anyMatch(each -> each.waiting > 0);
  }

  private long checkTicks() {
    return Math.max(CHECK_TICKS, pace);
  }

  // When a call is retried

  /** Returns the state for the other two events of a call. */
  CallState startCall(long nowMs, CallLimits limits) {
    return new CallState(nowMs, limits);
  }

  /** Returns the timeout of the attempt that starts now, or nothing if the call must fail with its last error. */
  OptionalLong nextAttempt(long nowMs, CallState call) {
    long leftMs = call.endsAtMs - nowMs;
    if (call.attempts > 0 && leftMs < Times.MIN_ATTEMPT_MS) return OptionalLong.empty();
    call.attempts++;
    long usualMs = call.isPoll() ? call.limits.pollMs() : call.attemptMs;
    long timeoutMs = Math.max(1, Math.min(usualMs + call.limits.slackMs(), leftMs));
    call.attemptStartMs = nowMs;
    call.attemptEndMs = nowMs + timeoutMs;
    return OptionalLong.of(timeoutMs);
  }

  /**
   * Follows {@link #failed}, if the error allows a retry. Returns the pause before the next attempt, or nothing if too
   * little time is left. {@code askedMs} is the pause that the node has asked for.
   */
  synchronized OptionalLong retry(long nowMs, CallState call, String reason, long askedMs) {
    long tookMs = nowMs - call.attemptStartMs;
    // Longer timeouts keep the retries from adding load to a cluster that is already slow.
    if (!call.isPoll() && 2 * tookMs >= call.attemptMs) call.attemptMs = Math.min(2 * call.attemptMs, Times.MAX_ATTEMPT_MS);

    // A node's delay applies to that node, so it is capped until each endpoint could have been tried.
    long delayMs = call.attempts < endpoints.length ? Math.min(askedMs, Times.ROUND_PAUSE_MS) : askedMs;
    if (Arrays.stream(endpoints).allMatch(each -> each.avoidUntilMs > nowMs)) delayMs = Math.max(delayMs, Times.ROUND_PAUSE_MS);
    long pauseMs = delayMs - delayMs / 4 + below(delayMs / 2);

    // In a rolling restart, the next node may stop during the retry.
    boolean wasDropped = (reason.equals(NO_RESPONSE) || reason.equals("SHUTTING_DOWN")) && tookMs >= Times.FIRST_ATTEMPT_MS;
    if (call.attempts == 1 || wasDropped) pauseMs += waiterPauseMs(nowMs, call, reason);
    return nowMs + pauseMs + Times.MIN_ATTEMPT_MS <= call.endsAtMs ? OptionalLong.of(pauseMs) : OptionalLong.empty();
  }

  /** All waiters of a node fail together. They leave the first half of the slack to the holders. */
  private long waiterPauseMs(long nowMs, CallState call, String reason) {
    long slackMs = call.limits.slackMs();
    // A stopping node has dismissed its holders first, so its waiters can use all of the slack.
    long spreadMs = reason.equals("SHUTTING_DOWN") ? slackMs : slackMs / 2;
    long wantedMs = slackMs - below(spreadMs);
    // The pause ends within the poll's own timeout, so the position is kept.
    return Math.max(0, Math.min(wantedMs, Math.min(call.attemptEndMs - nowMs, (call.endsAtMs - nowMs) / 2)));
  }

  /** Returns a random whole number from 0 to below {@code limit}, or 0. */
  private long below(long limit) {
    return (long) (random.getAsDouble() * (double) limit);
  }
}
