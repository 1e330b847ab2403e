/**
 * Decides which endpoint gets a call, when a connection is replaced, when an endpoint is checked, and when a call is
 * retried. It has no clock and does no I/O: each method takes an event, and returns the action for the transport.
 *
 * The Python, Go and Java clients have the same class, and all four replay `clients/connection-policy.txt`.
 * `docs/internals/connection-policy.md` says how to change a rule. Endpoints are indexes, and all times are milliseconds
 * on the monotonic clock.
 */
import {
  AVOID_SILENT_MS,
  AVOID_UNAVAILABLE_MS,
  AVOID_WRONG_CLUSTER_MS,
  CONNECTION_SILENCE_MS,
  CROWDED_HANDSHAKE_MS,
  CROWDED_PACE_MS,
  CROWDED_SILENCE_MS,
  FIRST_ATTEMPT_MS,
  MAX_ATTEMPT_MS,
  MAX_AVOID_SILENT_MS,
  MAX_CONNECTION_SILENCE_MS,
  MAX_CROWDED_HANDSHAKE_MS,
  MIN_ATTEMPT_MS,
  MIN_PACE_MS as TICK_MS,
  ROUND_PAUSE_MS,
  SLOW_LINK_MS,
} from '../../base/protocol-times.js';

/** The differences between the clients that their transports force. */
export interface Traits {
  /** The library reconnects by itself, and a slow handshake can continue beside a new one. */
  readonly redials: boolean;
}

/** `replace` sends later calls over a new connection, to the name's next address. `redial` starts another handshake. */
export type Reconnect = 'keep' | 'replace' | 'redial';

/** An attempt on an endpoint's current connection. */
export interface Attempt {
  readonly sentAtMs: number;
  readonly isRenewal: boolean;
}

/** Asks for a liveness check at the endpoint `at`, because the calls of the endpoint `quiet` hear nothing. */
export interface Check {
  readonly at: number;
  readonly quiet: number;
}

/** The time limits of a call. */
export interface CallLimits {
  /** Limits the call with all its attempts. */
  readonly timeoutMs: number;
  /** The timeout of an attempt, until a slow failure doubles it. */
  readonly attemptMs: number;
  /** Replaces the timeout of the first attempt, unless it is 0. */
  readonly pollMs: number;
  /** Comes from a `queued` response. It lengthens each attempt, and spreads the retries. */
  readonly slackMs: number;
}

/** The attempts of one call. Only the policy writes to it. */
export interface CallState {
  readonly limits: CallLimits;
  readonly endsAtMs: number;
  attempts: number;
  attemptMs: number;
  attemptStartMs: number;
  attemptEndMs: number;
}

/** A reason for {@link ConnectionPolicy.failed}, beside the codes of a node's errors. */
export const NO_RESPONSE = 'NO_RESPONSE';
/** Likewise, for a response from another cluster or from an older incarnation. */
export const WRONG_CLUSTER = 'WRONG_CLUSTER';

/** After these errors, a new connection through a load balancer may reach a node that does better. */
const CANNOT_SERVE = ['NO_LEADER', 'NOT_FORMED', 'NODE_BEHIND', 'TOO_MANY_HELD_CALLS', 'KEYS_UNAVAILABLE'];
/** After these too, another endpoint may do better, as with a newer access file. All nodes would repeat any other error. */
const MAY_DIFFER = [...CANNOT_SERVE, 'LEADER_CHANGED', 'SHUTTING_DOWN', 'UNAUTHENTICATED', 'PERMISSION_DENIED'];

/** After this many quiet ticks, and at least one pace, an endpoint is checked. Each further pace checks the next one. */
const CHECK_TICKS = 2;
/** After this many times as long, an endpoint that responds promptly is better even if it names the same leader. */
const SILENT_FACTOR = 3;
/** Each tick that the other endpoint took adds this many, because the client's own link may be slow. */
const SLOW_FACTOR = 4;

const LONG_AGO = -Infinity;
const NOT_YET = Infinity;

/** What the policy knows of one endpoint. */
class EndpointState {
  /** The node id in the last header. It can change, because an address may move to another node. */
  node = '';
  /** The last leader that this endpoint has named. */
  leader = '';
  /** Until then, the endpoint is chosen only if all others are avoided too. A success resets it. */
  avoidUntilMs = LONG_AGO;
  /** The failures without a response since the last success. */
  silences = 0;
  hasLackedLeader = false;

  isConnected = false;
  /** Silence counts from no earlier than this. */
  provenAtMs = LONG_AGO;
  replacedAtMs = LONG_AGO;
  /** Each replacement doubles it, so that a slow link can complete its handshake. */
  silenceLimitMs = CONNECTION_SILENCE_MS;
  /** That limit as of the last success. Only a late response shows a slow link, so silence alone delays no renewal. */
  renewalLimitMs = CONNECTION_SILENCE_MS;
  handshakeLimitMs = CROWDED_HANDSHAKE_MS;
  /** Each of these four is the start of a series of such failures on the current connection. */
  timedOutSinceMs = NOT_YET;
  stalledSinceMs = NOT_YET;
  overdueSinceMs = NOT_YET;
  unservedSinceMs = NOT_YET;

  /** The calls and watches that wait here. */
  waiting = 0;
  /** The ticks with waiting calls since the endpoint last named a leader. */
  quietTicks = 0;
  /** The endpoint that this one's silence checks next. */
  nextCheck = 0;
  checkedAtTick = NOT_YET;
}

/** The policy of one client. */
export class ConnectionPolicy {
  readonly #endpoints: readonly EndpointState[];
  readonly #traits: Traits;
  readonly #random: () => number;
  #preferred: number;
  #leader = '';
  #hasMetNode = false;
  /** The ticks between two checks. The nodes set it, because only they know how many clients they have. */
  #pace = 1;
  #ticks = 0;
  #isTicking = false;

  /** `random` returns a number in [0, 1). A random first endpoint spreads the clients over the nodes. */
  constructor(endpointCount: number, traits: Traits, random: () => number) {
    this.#endpoints = Array.from({ length: endpointCount }, () => new EndpointState());
    this.#traits = traits;
    this.#random = random;
    this.#preferred = this.#below(endpointCount);
  }

  // What the nodes tell

  /** Whether any node has responded. A response that is not a node's then means a restarting proxy, not a mistake. */
  hasMetNode(): boolean {
    return this.#hasMetNode;
  }

  /** Whether the fleet is large. Silence then usually means a busy node, which each handshake would make busier. */
  isCrowded(): boolean {
    return this.#pace * TICK_MS >= CROWDED_PACE_MS;
  }

  /** Returns the time over which the clients of a node spread their reconnections, or 0 if they are few. */
  spreadMs(): number {
    return (this.#pace - 1) * TICK_MS;
  }

  /** Records a header of the client's own cluster. Returns whether the ticks must start. */
  heard(at: number, header: { readonly node: string; readonly leader: string; readonly paceMs: number }): boolean {
    const endpoint = this.#endpoint(at);
    this.#hasMetNode = true;
    this.#leader = header.leader;
    endpoint.node = header.node;
    const pace = Math.ceil(header.paceMs / TICK_MS);
    // An overloaded cluster may have no leader, and needs its clients to slow down most of all.
    this.#pace = Math.max(pace, this.#pace);
    if (header.leader !== '') {
      endpoint.leader = header.leader;
      endpoint.quietTicks = 0;
      endpoint.hasLackedLeader = false;
      // The pace falls gradually, because a node that has few clients may be about to get all of them.
      this.#pace = Math.max(pace, Math.ceil(this.#pace / 2));
    }
    return this.#startsTicks();
  }

  // Which endpoint gets a call

  /** Returns the endpoint for the next attempt. Among equals, it is the one that was used last, or the next in order. */
  choose(nowMs: number, { isRenewal }: { readonly isRenewal: boolean }): number {
    const first = this.#preferred;
    let bestRank = Infinity;
    for (let offset = 0; offset < this.#endpoints.length; offset++) {
      const at = (first + offset) % this.#endpoints.length;
      const rank = this.#rank(nowMs, this.#endpoint(at), isRenewal);
      if (rank >= bestRank) continue;
      bestRank = rank;
      this.#preferred = at;
    }
    return this.#preferred;
  }

  /** Returns a random endpoint for a lifeline. A follower can report a holder that dies together with the leader. */
  chooseFollower(nowMs: number): number {
    const all = [...this.#endpoints.keys()];
    const usable = all.filter((at) => this.#endpoint(at).avoidUntilMs <= nowMs);
    const followers = usable.filter((at) => !this.#isLeader(this.#endpoint(at)));
    const best = [followers, usable].find(({ length }) => length > 0) ?? all;
    return best[this.#below(best.length)] ?? 0;
  }

  /** Records that an attempt has succeeded, even on a connection that has been replaced. */
  succeeded(at: number): void {
    const endpoint = this.#endpoint(at);
    endpoint.silences = 0;
    endpoint.renewalLimitMs = endpoint.silenceLimitMs;
    endpoint.avoidUntilMs = LONG_AGO;
  }

  /** Records that an attempt has failed, with a node's error code, {@link NO_RESPONSE} or {@link WRONG_CLUSTER}. */
  failed(nowMs: number, at: number, reason: string): void {
    const endpoint = this.#endpoint(at);
    // A node that reports a timeout is busy, and handshakes would make the others as busy.
    if (reason === 'TIMED_OUT' && this.#movesAtHighCost(at)) return;
    // An election gives this error to a whole fleet, which would dial the other nodes. An isolated node repeats it.
    if (reason === 'NO_LEADER' && !endpoint.hasLackedLeader && this.#movesAtHighCost(at)) {
      endpoint.hasLackedLeader = true;
      return;
    }
    if (reason === NO_RESPONSE || reason === 'TIMED_OUT') {
      const avoidMs = AVOID_SILENT_MS * 2 ** Math.min(endpoint.silences++, 10);
      this.#avoid(at, nowMs + Math.min(avoidMs, MAX_AVOID_SILENT_MS));
    } else if (reason === WRONG_CLUSTER) this.#avoid(at, nowMs + AVOID_WRONG_CLUSTER_MS);
    else if (MAY_DIFFER.includes(reason)) this.#avoid(at, nowMs + AVOID_UNAVAILABLE_MS);
  }

  /** Returns after how long a renewal is overdue. A slow election must not make every holder of a large fleet dial. */
  overdueAfterMs({ usualMs, ttlMs }: { readonly usualMs: number; readonly ttlMs: number }): number {
    if (!this.#movesAtHighCost(this.#preferred)) return usualMs;
    return Math.max(usualMs, Math.min(2 * usualMs, Math.floor(ttlMs / 4)));
  }

  /** A lower rank is better. */
  #rank(nowMs: number, endpoint: EndpointState, isRenewal: boolean): number {
    if (endpoint.avoidUntilMs > nowMs) return endpoint.avoidUntilMs - nowMs;
    const works = endpoint.isConnected && endpoint.avoidUntilMs === LONG_AGO;
    // A large fleet that followed each new leader would flood it with handshakes.
    const followsLeader = !this.isCrowded() && this.#mayLead(endpoint);
    if (works && followsLeader) return -4;
    // A renewal risks no new or failed connection only to save a hop.
    if (works && isRenewal) return -3;
    if (followsLeader) return -2;
    // A busy node serves an open connection long before it accepts another.
    const mayWorkAgain = endpoint.isConnected && this.isCrowded() && nowMs - endpoint.avoidUntilMs >= FIRST_ATTEMPT_MS;
    return works || (mayWorkAgain && isRenewal) ? -1 : 0;
  }

  #isLeader({ node }: EndpointState): boolean {
    return node !== '' && node === this.#leader;
  }

  #mayLead(endpoint: EndpointState): boolean {
    if (endpoint.node !== '' || this.#leader === '') return this.#isLeader(endpoint);
    return !this.#endpoints.some((each) => this.#isLeader(each));
  }

  #avoid(at: number, untilMs: number): void {
    const count = this.#endpoints.length;
    this.#endpoint(at).avoidUntilMs = untilMs;
    // A busy process may make its next attempt only after that time, and must not return to a leader that has stopped.
    this.#leader = '';
    if (this.#preferred !== at) return;
    // The other nodes share the handshakes of a large fleet.
    const steps = this.isCrowded() ? 1 + this.#below(count - 1) : 1;
    this.#preferred = (at + steps) % count;
  }

  /** Whether leaving this endpoint would cost a large fleet a handshake for each client. */
  #movesAtHighCost(from: number): boolean {
    if (!this.awaitsHandshakes()) return false;
    return !this.#endpoints.some(({ isConnected }, at) => isConnected && at !== from);
  }

  // When a connection is replaced. TCP does not report a hung node, and keepalives take longer than most TTLs.

  /** Whether a second handshake would only queue behind a slow one. Even a renewal then relies on the other endpoints. */
  awaitsHandshakes(): boolean {
    return this.isCrowded() && this.#endpoints.length > 1;
  }

  /** Records a node's response. `code` is that of its error, or empty. */
  responded(nowMs: number, at: number, attempt: Attempt, code: string): Reconnect {
    const endpoint = this.#endpoint(at);
    // One connection carries all calls to an endpoint, so any response shows that it works.
    endpoint.isConnected = true;
    endpoint.provenAtMs = nowMs;
    endpoint.handshakeLimitMs = CROWDED_HANDSHAKE_MS;
    endpoint.timedOutSinceMs = endpoint.stalledSinceMs = endpoint.overdueSinceMs = NOT_YET;
    const wasPrompt = 2 * (nowMs - attempt.sentAtMs) < CONNECTION_SILENCE_MS;
    // A waiter's polls are never prompt.
    if (wasPrompt || nowMs - endpoint.replacedAtMs >= SLOW_LINK_MS)
      endpoint.silenceLimitMs = endpoint.renewalLimitMs = CONNECTION_SILENCE_MS;

    if (code === 'SHUTTING_DOWN') return this.#replace(nowMs, endpoint);
    const cannotServe = CANNOT_SERVE.includes(code) || (code === 'TIMED_OUT' && !this.#isPatient(attempt.isRenewal));
    endpoint.unservedSinceMs = cannotServe ? Math.min(endpoint.unservedSinceMs, nowMs) : NOT_YET;
    return cannotServe && this.#leavesNode(nowMs, endpoint) ? this.#replace(nowMs, endpoint) : 'keep';
  }

  /** Records that an attempt has timed out on an established connection. */
  timedOut(nowMs: number, at: number, attempt: Attempt): Reconnect {
    const endpoint = this.#endpoint(at);
    endpoint.timedOutSinceMs = Math.min(endpoint.timedOutSinceMs, Math.max(attempt.sentAtMs, endpoint.provenAtMs));
    return this.#afterSilence(nowMs, endpoint, endpoint.timedOutSinceMs, this.#limitMs(endpoint, attempt.isRenewal));
  }

  /** Records that an attempt has given up on a handshake. */
  stalled(nowMs: number, at: number, attempt: Attempt): Reconnect {
    const endpoint = this.#endpoint(at);
    endpoint.stalledSinceMs = Math.min(endpoint.stalledSinceMs, attempt.sentAtMs);
    const stalledMs = nowMs - endpoint.stalledSinceMs;
    if (this.awaitsHandshakes()) {
      if (stalledMs < endpoint.handshakeLimitMs) return 'keep';
      // A node that reaches each handshake only after its client has given up would stay overloaded for ever.
      endpoint.handshakeLimitMs = Math.min(2 * endpoint.handshakeLimitMs, MAX_CROWDED_HANDSHAKE_MS);
    } else {
      // If the slow handshake continues, another one costs nothing but the node's time.
      const isFree = this.#traits.redials && !this.#isPatient(attempt.isRenewal);
      if (!isFree && stalledMs < this.#limitMs(endpoint, attempt.isRenewal)) return 'keep';
    }
    if (!this.#traits.redials) return this.#replaceSilent(nowMs, endpoint);
    endpoint.stalledSinceMs = NOT_YET;
    return 'redial';
  }

  /** Records that a renewal is overdue. It stays open, and its retry goes elsewhere. */
  overdue(nowMs: number, at: number, sentAtMs: number): void {
    const endpoint = this.#endpoint(at);
    this.failed(nowMs, at, NO_RESPONSE);
    // A transport may read the clock before this very renewal replaces the connection.
    const silentSinceMs = Math.max(sentAtMs, endpoint.provenAtMs, endpoint.replacedAtMs);
    endpoint.overdueSinceMs = Math.min(endpoint.overdueSinceMs, silentSinceMs);
  }

  /** Precedes each renewal. An overdue one has not timed out, so its retry must judge the connection. */
  renewing(nowMs: number, at: number, { isConnecting }: { readonly isConnecting: boolean }): Reconnect {
    const endpoint = this.#endpoint(at);
    const sinceMs = endpoint.overdueSinceMs;
    if (!isConnecting) return this.#afterSilence(nowMs, endpoint, sinceMs, this.#limitMs(endpoint, true));
    // The time of a handshake is no silence of the connection.
    endpoint.overdueSinceMs = NOT_YET;
    if (sinceMs === NOT_YET || this.#traits.redials) return 'keep';
    return this.stalled(nowMs, at, { sentAtMs: sinceMs, isRenewal: true });
  }

  /** Records that the connection has failed, or that the peer is no node. */
  broke(nowMs: number, at: number): Reconnect {
    this.disconnected(at);
    return this.#traits.redials ? 'keep' : this.#replace(nowMs, this.#endpoint(at));
  }

  /** Records that the endpoint has no connection any more. */
  disconnected(at: number): void {
    this.#endpoint(at).isConnected = false;
  }

  /** Records that a node has closed an idle connection. Returns whether to renew early, which leaves time to dial. */
  dismissed(nowMs: number, at: number): boolean {
    if (!this.isCrowded()) return false;
    // The next renewal of each holder would otherwise dial a node that is stopping.
    this.failed(nowMs, at, NO_RESPONSE);
    return true;
  }

  /** A lease cannot outwait a connection that a proxy has swallowed. */
  #isPatient(isRenewal: boolean): boolean {
    return this.isCrowded() && !isRenewal;
  }

  #limitMs({ silenceLimitMs, renewalLimitMs }: EndpointState, isRenewal: boolean): number {
    // A load balancer may choose a silent node several times in a row, while the lease runs out.
    if (isRenewal && !this.awaitsHandshakes()) return renewalLimitMs;
    return this.#isPatient(isRenewal) ? Math.max(silenceLimitMs, CROWDED_SILENCE_MS) : silenceLimitMs;
  }

  /** An election fails the calls of all clients at once, and another endpoint is a cheaper way to another node. */
  #leavesNode(nowMs: number, endpoint: EndpointState): boolean {
    if (this.#endpoints.length === 1) return nowMs - endpoint.replacedAtMs >= CONNECTION_SILENCE_MS;
    return this.spreadMs() === 0 && nowMs - endpoint.unservedSinceMs >= CONNECTION_SILENCE_MS;
  }

  #afterSilence(nowMs: number, endpoint: EndpointState, sinceMs: number, limitMs: number): Reconnect {
    return nowMs - sinceMs < limitMs ? 'keep' : this.#replaceSilent(nowMs, endpoint);
  }

  #replaceSilent(nowMs: number, endpoint: EndpointState): Reconnect {
    endpoint.silenceLimitMs = Math.min(2 * endpoint.silenceLimitMs, MAX_CONNECTION_SILENCE_MS);
    return this.#replace(nowMs, endpoint);
  }

  #replace(nowMs: number, endpoint: EndpointState): Reconnect {
    endpoint.isConnected = false;
    endpoint.replacedAtMs = nowMs;
    endpoint.timedOutSinceMs = endpoint.stalledSinceMs = endpoint.overdueSinceMs = endpoint.unservedSinceMs = NOT_YET;
    return 'replace';
  }

  // When an endpoint is checked. Nothing moves until another endpoint proves to be better. Time is counted in ticks, so
  // a pause of the client is not a silence.

  /** Records that a call or watch waits at the endpoint. Returns whether the ticks must start. */
  beganWaiting(at: number): boolean {
    this.#endpoint(at).waiting++;
    return this.#startsTicks();
  }

  /** Records the end of such a wait. */
  endedWaiting(at: number): void {
    this.#endpoint(at).waiting--;
  }

  /** Returns the checks to make, or undefined if no further tick is needed. */
  tick(): Check[] | undefined {
    this.#isTicking = this.#needsTicks();
    this.#ticks++;
    const checks: Check[] = [];
    for (const [quiet, endpoint] of this.#endpoints.entries()) {
      endpoint.quietTicks = this.#isTicking && endpoint.waiting > 0 ? endpoint.quietTicks + 1 : 0;
      const ticksSinceFirstCheck = endpoint.quietTicks - this.#checkTicks();
      if (ticksSinceFirstCheck < 0 || ticksSinceFirstCheck % this.#pace !== 0) continue;
      const isFirst = ticksSinceFirstCheck === 0;
      if (isFirst) endpoint.nextCheck = quiet;
      const at = this.#startCheck(endpoint, isFirst ? 1 : this.#endpoints.length);
      if (at !== undefined) checks.push({ at, quiet });
    }
    return this.#isTicking ? checks : undefined;
  }

  /** Records the end of a check. `leader` is empty if it has failed. Returns the endpoints whose calls must move. */
  checked(at: number, leader: string): number[] {
    const tookTicks = this.#ticks - this.#endpoint(at).checkedAtTick;
    this.#endpoint(at).checkedAtTick = NOT_YET;
    if (leader === '') return [];
    const silentTicks = SILENT_FACTOR * this.#checkTicks() + SLOW_FACTOR * tookTicks;
    const moves: number[] = [];
    for (const [from, endpoint] of this.#endpoints.entries()) {
      const isOutdated = endpoint.leader !== '' && leader !== endpoint.leader && leader !== endpoint.node;
      if (endpoint.quietTicks < (isOutdated ? this.#checkTicks() + 1 : silentTicks)) continue;
      endpoint.quietTicks = 0;
      moves.push(from);
    }
    return moves;
  }

  /** Returns the first of the next `candidates` endpoints that has no check in flight. */
  #startCheck(quiet: EndpointState, candidates: number): number | undefined {
    for (let left = candidates; left > 0; left--) {
      const at = quiet.nextCheck;
      quiet.nextCheck = (at + 1) % this.#endpoints.length;
      if (this.#endpoint(at).checkedAtTick !== NOT_YET) continue;
      this.#endpoint(at).checkedAtTick = this.#ticks;
      return at;
    }
    return undefined;
  }

  #startsTicks(): boolean {
    if (this.#isTicking) return false;
    this.#isTicking = this.#needsTicks();
    return this.#isTicking;
  }

  #needsTicks(): boolean {
    // The checks of a large fleet would be no faster than its timeouts.
    if (this.#endpoints.length === 1 || this.isCrowded()) return false;
    return this.#endpoints.some(({ waiting }) => waiting > 0);
  }

  #checkTicks(): number {
    return Math.max(CHECK_TICKS, this.#pace);
  }

  // When a call is retried

  /** Returns the state for the other two events of a call. */
  startCall(nowMs: number, limits: CallLimits): CallState {
    const { timeoutMs, attemptMs } = limits;
    return { limits, endsAtMs: nowMs + timeoutMs, attempts: 0, attemptMs, attemptStartMs: nowMs, attemptEndMs: nowMs };
  }

  /** Returns the timeout of the attempt that starts now, or undefined if the call must fail with its last error. */
  nextAttempt(nowMs: number, call: CallState): number | undefined {
    const leftMs = call.endsAtMs - nowMs;
    if (call.attempts > 0 && leftMs < MIN_ATTEMPT_MS) return undefined;
    call.attempts++;
    const usualMs = isPoll(call) ? call.limits.pollMs : call.attemptMs;
    const timeoutMs = Math.max(1, Math.min(usualMs + call.limits.slackMs, leftMs));
    call.attemptStartMs = nowMs;
    call.attemptEndMs = nowMs + timeoutMs;
    return timeoutMs;
  }

  /**
   * Follows {@link failed}, if the error allows a retry. Returns the pause before the next attempt, or undefined if too
   * little time is left. `delayMs` is the pause that the node has asked for.
   */
  retry(
    nowMs: number,
    call: CallState,
    failure: { readonly reason: string; readonly delayMs: number },
  ): number | undefined {
    const tookMs = nowMs - call.attemptStartMs;
    // Longer timeouts keep the retries from adding load to a cluster that is already slow.
    if (!isPoll(call) && 2 * tookMs >= call.attemptMs) call.attemptMs = Math.min(2 * call.attemptMs, MAX_ATTEMPT_MS);

    // A node's delay applies to that node, so it is capped until each endpoint could have been tried.
    const isFirstRound = call.attempts < this.#endpoints.length;
    let delayMs = isFirstRound ? Math.min(failure.delayMs, ROUND_PAUSE_MS) : failure.delayMs;
    if (this.#endpoints.every(({ avoidUntilMs }) => avoidUntilMs > nowMs)) delayMs = Math.max(delayMs, ROUND_PAUSE_MS);
    let pauseMs = delayMs - Math.floor(delayMs / 4) + this.#below(Math.floor(delayMs / 2));

    // In a rolling restart, the next node may stop during the retry.
    const wasDropped = [NO_RESPONSE, 'SHUTTING_DOWN'].includes(failure.reason) && tookMs >= FIRST_ATTEMPT_MS;
    if (call.attempts === 1 || wasDropped) pauseMs += this.#waiterPauseMs(nowMs, call, failure.reason);
    return nowMs + pauseMs + MIN_ATTEMPT_MS <= call.endsAtMs ? pauseMs : undefined;
  }

  /** All waiters of a node fail together. They leave the first half of the slack to the holders. */
  #waiterPauseMs(nowMs: number, { limits, attemptEndMs, endsAtMs }: CallState, reason: string): number {
    // A stopping node has dismissed its holders first, so its waiters can use all of the slack.
    const spreadMs = reason === 'SHUTTING_DOWN' ? limits.slackMs : Math.floor(limits.slackMs / 2);
    const wantedMs = limits.slackMs - this.#below(spreadMs);
    // The pause ends within the poll's own timeout, so the position is kept.
    return Math.max(0, Math.min(wantedMs, attemptEndMs - nowMs, Math.floor((endsAtMs - nowMs) / 2)));
  }

  /** Returns a random whole number from 0 to below `limit`, or 0. */
  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  #endpoint(at: number): EndpointState {
    const endpoint = this.#endpoints[at];
    if (endpoint === undefined) throw new RangeError(`a client has no endpoint ${at}`);
    return endpoint;
  }
}

function isPoll({ attempts, limits }: CallState): boolean {
  return attempts === 1 && limits.pollMs > 0;
}
