"""Decides which endpoint gets a call, when a connection is replaced or checked, and when a call is retried.

The policy has no clock and does no I/O: each method takes an event, and returns the action for the transport. The
other clients have the same class, and all four replay clients/connection-policy.txt.
docs/internals/connection-policy.md says how to change a rule. Endpoints are indexes. Unlike in the rest of the package,
times are in milliseconds.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal, NamedTuple

from . import _times

type Reconnect = Literal["keep", "replace", "redial"]
"""`replace` sends later calls over a new connection, to the name's next address. `redial` starts another handshake."""

NO_RESPONSE = "NO_RESPONSE"
"""A reason for `failed`, beside the codes of a node's errors."""
WRONG_CLUSTER = "WRONG_CLUSTER"
"""Likewise, for a response from another cluster or from an older incarnation."""

# After these errors, a new connection through a load balancer may reach a node that does better.
_CANNOT_SERVE = {"NO_LEADER", "NOT_FORMED", "NODE_BEHIND", "TOO_MANY_HELD_CALLS", "KEYS_UNAVAILABLE"}
# After these too, another endpoint may do better, as with a newer access file. All nodes would repeat any other error.
_MAY_DIFFER = {*_CANNOT_SERVE, "LEADER_CHANGED", "SHUTTING_DOWN", "UNAUTHENTICATED", "PERMISSION_DENIED"}

# After this many quiet ticks, and at least one pace, an endpoint is checked. Each further pace checks the next one.
_CHECK_TICKS = 2
# After this many times as long, an endpoint that responds promptly is better even if it names the same leader.
_SILENT_FACTOR = 3
# Each tick that the other endpoint took adds this many, because the client's own link may be slow.
_SLOW_FACTOR = 4

_LONG_AGO = -math.inf
_NOT_YET = math.inf


def _ms(seconds: float) -> int:
    return round(1000 * seconds)


_AVOID_SILENT_MS = _ms(_times.AVOID_SILENT)
_AVOID_UNAVAILABLE_MS = _ms(_times.AVOID_UNAVAILABLE)
_AVOID_WRONG_CLUSTER_MS = _ms(_times.AVOID_WRONG_CLUSTER)
_CONNECTION_SILENCE_MS = _ms(_times.CONNECTION_SILENCE)
_CROWDED_HANDSHAKE_MS = _ms(_times.CROWDED_HANDSHAKE)
_CROWDED_PACE_MS = _ms(_times.CROWDED_PACE)
_CROWDED_SILENCE_MS = _ms(_times.CROWDED_SILENCE)
_FIRST_ATTEMPT_MS = _ms(_times.FIRST_ATTEMPT)
_MAX_ATTEMPT_MS = _ms(_times.MAX_ATTEMPT)
_MAX_AVOID_SILENT_MS = _ms(_times.MAX_AVOID_SILENT)
_MAX_CONNECTION_SILENCE_MS = _ms(_times.MAX_CONNECTION_SILENCE)
_MAX_CROWDED_HANDSHAKE_MS = _ms(_times.MAX_CROWDED_HANDSHAKE)
_MIN_ATTEMPT_MS = _ms(_times.MIN_ATTEMPT)
_ROUND_PAUSE_MS = _ms(_times.ROUND_PAUSE)
_SLOW_LINK_MS = _ms(_times.SLOW_LINK)
_TICK_MS = _ms(_times.MIN_PACE)


@dataclass(frozen=True, kw_only=True)
class Traits:
    """The differences between the clients that their transports force."""

    redials: bool
    """The library reconnects by itself, and a slow handshake can continue beside a new one."""


class Attempt(NamedTuple):
    """An attempt on an endpoint's current connection."""

    sent_at_ms: float
    is_renewal: bool


class Check(NamedTuple):
    """Asks for a liveness check at the endpoint `at`, because the calls of the endpoint `quiet` hear nothing."""

    at: int
    quiet: int


class CallLimits(NamedTuple):
    timeout_ms: float
    """Limits the call with all its attempts."""
    attempt_ms: float
    """The timeout of an attempt, until a slow failure doubles it."""
    poll_ms: float
    """Replaces the timeout of the first attempt, unless it is 0."""
    slack_ms: float
    """Comes from a `queued` response. It lengthens each attempt, and spreads the retries."""


@dataclass(slots=True)
class CallState:
    """The attempts of one call. Only the policy writes to it."""

    limits: CallLimits
    ends_at_ms: float
    attempt_ms: float
    attempts: int = 0
    attempt_start_ms: float = 0
    attempt_end_ms: float = 0

    def is_poll(self) -> bool:
        return self.attempts == 1 and self.limits.poll_ms > 0


@dataclass(slots=True)
class _EndpointState:
    node: str = ""
    """The node id in the last header. It can change, because an address may move to another node."""
    leader: str = ""
    """The last leader that this endpoint has named."""
    avoid_until_ms: float = _LONG_AGO
    """Until then, the endpoint is chosen only if all others are avoided too. A success resets it."""
    silences: int = 0
    """The failures without a response since the last success."""
    has_lacked_leader: bool = False

    is_connected: bool = False
    proven_at_ms: float = _LONG_AGO
    """Silence counts from no earlier than this."""
    replaced_at_ms: float = _LONG_AGO
    silence_limit_ms: float = _CONNECTION_SILENCE_MS
    """Each replacement doubles it, so that a slow link can complete its handshake."""
    renewal_limit_ms: float = _CONNECTION_SILENCE_MS
    """That limit as of the last success. Only a late response shows a slow link, so silence alone delays no renewal."""
    handshake_limit_ms: float = _CROWDED_HANDSHAKE_MS
    timed_out_since_ms: float = _NOT_YET
    """Each of these four is the start of a series of such failures on the current connection."""
    stalled_since_ms: float = _NOT_YET
    overdue_since_ms: float = _NOT_YET
    unserved_since_ms: float = _NOT_YET

    waiting: int = 0
    """The calls and watches that wait here."""
    quiet_ticks: int = 0
    """The ticks with waiting calls since the endpoint last named a leader."""
    next_check: int = 0
    """The endpoint that this one's silence checks next."""
    checked_at_tick: float = _NOT_YET


class ConnectionPolicy:
    """The policy of one client. Only the engine's thread uses it."""

    def __init__(self, endpoint_count: int, traits: Traits, random: Callable[[], float]) -> None:
        """`random` returns a number in [0, 1). A random first endpoint spreads the clients over the nodes."""
        self._endpoints = [_EndpointState() for _ in range(endpoint_count)]
        self._traits = traits
        self._random = random
        self._preferred = self._below(endpoint_count)
        self._leader = ""
        self._has_met_node = False
        self._pace = 1
        """The ticks between two checks. The nodes set it, because only they know how many clients they have."""
        self._ticks = 0
        self._is_ticking = False

    # What the nodes tell

    def has_met_node(self) -> bool:
        """Whether any node has responded. A response that is not a node's then means a restarting proxy."""
        return self._has_met_node

    def is_crowded(self) -> bool:
        """Whether the fleet is large. Silence then usually means a busy node, which handshakes would make busier."""
        return self._pace * _TICK_MS >= _CROWDED_PACE_MS

    def spread_ms(self) -> int:
        """Returns the time over which the clients of a node spread their reconnections, or 0 if they are few."""
        return (self._pace - 1) * _TICK_MS

    def heard(self, at: int, *, node: str, leader: str, pace_ms: int) -> bool:
        """Records a header of the client's own cluster. Returns whether the ticks must start."""
        endpoint = self._endpoints[at]
        self._has_met_node = True
        self._leader = leader
        endpoint.node = node
        pace = math.ceil(pace_ms / _TICK_MS)
        # An overloaded cluster may have no leader, and needs its clients to slow down most of all.
        self._pace = max(pace, self._pace)
        if leader:
            endpoint.leader = leader
            endpoint.quiet_ticks = 0
            endpoint.has_lacked_leader = False
            # The pace falls gradually, because a node that has few clients may be about to get all of them.
            self._pace = max(pace, math.ceil(self._pace / 2))
        return self._starts_ticks()

    # Which endpoint gets a call

    def choose(self, now_ms: float, *, is_renewal: bool) -> int:
        """Returns the endpoint for the next attempt. Among equals, it is the one used last, or the next in order."""
        first, best_rank = self._preferred, math.inf
        for offset in range(len(self._endpoints)):
            at = (first + offset) % len(self._endpoints)
            rank = self._rank(now_ms, self._endpoints[at], is_renewal)
            if rank < best_rank:
                best_rank, self._preferred = rank, at
        return self._preferred

    def choose_follower(self, now_ms: float) -> int:
        """Returns a random endpoint for a lifeline. A follower can report a holder that dies with the leader."""
        everyone = list(range(len(self._endpoints)))
        usable = [at for at in everyone if self._endpoints[at].avoid_until_ms <= now_ms]
        followers = [at for at in usable if not self._is_leader(self._endpoints[at])]
        best = followers or usable or everyone
        return best[self._below(len(best))]

    def succeeded(self, at: int) -> None:
        """Records that an attempt has succeeded, even on a connection that has been replaced."""
        endpoint = self._endpoints[at]
        endpoint.silences = 0
        endpoint.renewal_limit_ms = endpoint.silence_limit_ms
        endpoint.avoid_until_ms = _LONG_AGO

    def failed(self, now_ms: float, at: int, reason: str) -> None:
        """Records that an attempt has failed, with a node's error code, `NO_RESPONSE` or `WRONG_CLUSTER`."""
        endpoint = self._endpoints[at]
        # A node that reports a timeout is busy, and handshakes would make the others as busy.
        if reason == "TIMED_OUT" and self._moves_at_high_cost(at):
            return
        # An election gives this error to a whole fleet, which would dial the other nodes. An isolated node repeats it.
        if reason == "NO_LEADER" and not endpoint.has_lacked_leader and self._moves_at_high_cost(at):
            endpoint.has_lacked_leader = True
        elif reason in (NO_RESPONSE, "TIMED_OUT"):
            avoid_ms = _AVOID_SILENT_MS * 2 ** min(endpoint.silences, 10)
            endpoint.silences += 1
            self._avoid(at, now_ms + min(avoid_ms, _MAX_AVOID_SILENT_MS))
        elif reason == WRONG_CLUSTER:
            self._avoid(at, now_ms + _AVOID_WRONG_CLUSTER_MS)
        elif reason in _MAY_DIFFER:
            self._avoid(at, now_ms + _AVOID_UNAVAILABLE_MS)

    def overdue_after_ms(self, *, usual_ms: float, ttl_ms: float) -> float:
        """Returns after how long a renewal is overdue. A slow election must not make every holder of a fleet dial."""
        if not self._moves_at_high_cost(self._preferred):
            return usual_ms
        return max(usual_ms, min(2 * usual_ms, ttl_ms // 4))

    def _rank(self, now_ms: float, endpoint: _EndpointState, is_renewal: bool) -> float:
        """A lower rank is better."""
        if endpoint.avoid_until_ms > now_ms:
            return endpoint.avoid_until_ms - now_ms
        works = endpoint.is_connected and endpoint.avoid_until_ms == _LONG_AGO
        is_crowded = self.is_crowded()
        # A large fleet that followed each new leader would flood it with handshakes.
        follows_leader = not is_crowded and self._may_lead(endpoint)
        if works and follows_leader:
            return -4
        # A renewal risks no new or failed connection only to save a hop.
        if works and is_renewal:
            return -3
        if follows_leader:
            return -2
        # A busy node serves an open connection long before it accepts another.
        may_work_again = endpoint.is_connected and is_crowded and now_ms - endpoint.avoid_until_ms >= _FIRST_ATTEMPT_MS
        return -1 if works or (may_work_again and is_renewal) else 0

    def _is_leader(self, endpoint: _EndpointState) -> bool:
        return endpoint.node != "" and endpoint.node == self._leader

    def _may_lead(self, endpoint: _EndpointState) -> bool:
        if endpoint.node or not self._leader:
            return self._is_leader(endpoint)
        return not any(map(self._is_leader, self._endpoints))

    def _avoid(self, at: int, until_ms: float) -> None:
        count = len(self._endpoints)
        self._endpoints[at].avoid_until_ms = until_ms
        # A busy process may make its next attempt only after that time, and must not return to a stopped leader.
        self._leader = ""
        if self._preferred != at:
            return
        # The other nodes share the handshakes of a large fleet.
        steps = 1 + self._below(count - 1) if self.is_crowded() else 1
        self._preferred = (at + steps) % count

    def _moves_at_high_cost(self, origin: int) -> bool:
        """Whether leaving this endpoint would cost a large fleet a handshake for each client."""
        if not self.awaits_handshakes():
            return False
        return not any(each.is_connected and at != origin for at, each in enumerate(self._endpoints))

    # When a connection is replaced. TCP does not report a hung node, and keepalives take longer than most TTLs.

    def awaits_handshakes(self) -> bool:
        """Whether a second handshake would only queue behind a slow one. Even a renewal then goes elsewhere."""
        return self.is_crowded() and len(self._endpoints) > 1

    def responded(self, now_ms: float, at: int, attempt: Attempt, code: str) -> Reconnect:
        """Records a node's response. `code` is that of its error, or empty."""
        endpoint = self._endpoints[at]
        # One connection carries all calls to an endpoint, so any response shows that it works.
        endpoint.is_connected = True
        endpoint.proven_at_ms = now_ms
        endpoint.handshake_limit_ms = _CROWDED_HANDSHAKE_MS
        endpoint.timed_out_since_ms = endpoint.stalled_since_ms = endpoint.overdue_since_ms = _NOT_YET
        was_prompt = 2 * (now_ms - attempt.sent_at_ms) < _CONNECTION_SILENCE_MS
        # A waiter's polls are never prompt.
        if was_prompt or now_ms - endpoint.replaced_at_ms >= _SLOW_LINK_MS:
            endpoint.silence_limit_ms = endpoint.renewal_limit_ms = _CONNECTION_SILENCE_MS

        if code == "SHUTTING_DOWN":
            return self._replace(now_ms, endpoint)
        cannot_serve = code in _CANNOT_SERVE or (code == "TIMED_OUT" and not self._is_patient(attempt.is_renewal))
        endpoint.unserved_since_ms = min(endpoint.unserved_since_ms, now_ms) if cannot_serve else _NOT_YET
        return self._replace(now_ms, endpoint) if cannot_serve and self._leaves_node(now_ms, endpoint) else "keep"

    def timed_out(self, now_ms: float, at: int, attempt: Attempt) -> Reconnect:
        """Records that an attempt has timed out on an established connection."""
        endpoint = self._endpoints[at]
        endpoint.timed_out_since_ms = min(endpoint.timed_out_since_ms, max(attempt.sent_at_ms, endpoint.proven_at_ms))
        limit_ms = self._limit_ms(endpoint, attempt.is_renewal)
        return self._after_silence(now_ms, endpoint, endpoint.timed_out_since_ms, limit_ms)

    def stalled(self, now_ms: float, at: int, attempt: Attempt) -> Reconnect:
        """Records that an attempt has given up on a handshake."""
        endpoint = self._endpoints[at]
        endpoint.stalled_since_ms = min(endpoint.stalled_since_ms, attempt.sent_at_ms)
        stalled_ms = now_ms - endpoint.stalled_since_ms
        if self.awaits_handshakes():
            if stalled_ms < endpoint.handshake_limit_ms:
                return "keep"
            # A node that reaches each handshake only after its client has given up would stay overloaded for ever.
            endpoint.handshake_limit_ms = min(2 * endpoint.handshake_limit_ms, _MAX_CROWDED_HANDSHAKE_MS)
        else:
            # If the slow handshake continues, another one costs nothing but the node's time.
            is_free = self._traits.redials and not self._is_patient(attempt.is_renewal)
            if not is_free and stalled_ms < self._limit_ms(endpoint, attempt.is_renewal):
                return "keep"
        if not self._traits.redials:
            return self._replace_silent(now_ms, endpoint)
        endpoint.stalled_since_ms = _NOT_YET
        return "redial"

    def overdue(self, now_ms: float, at: int, sent_at_ms: float) -> None:
        """Records that a renewal is overdue. It stays open, and its retry goes elsewhere."""
        endpoint = self._endpoints[at]
        self.failed(now_ms, at, NO_RESPONSE)
        # A transport may read the clock before this very renewal replaces the connection.
        silent_since_ms = max(sent_at_ms, endpoint.proven_at_ms, endpoint.replaced_at_ms)
        endpoint.overdue_since_ms = min(endpoint.overdue_since_ms, silent_since_ms)

    def renewing(self, now_ms: float, at: int, *, is_connecting: bool) -> Reconnect:
        """Precedes each renewal. An overdue one has not timed out, so its retry must judge the connection."""
        endpoint = self._endpoints[at]
        since_ms = endpoint.overdue_since_ms
        if not is_connecting:
            return self._after_silence(now_ms, endpoint, since_ms, self._limit_ms(endpoint, is_renewal=True))
        # The time of a handshake is no silence of the connection.
        endpoint.overdue_since_ms = _NOT_YET
        if since_ms == _NOT_YET or self._traits.redials:
            return "keep"
        return self.stalled(now_ms, at, Attempt(since_ms, is_renewal=True))

    def broke(self, now_ms: float, at: int) -> Reconnect:
        """Records that the connection has failed, or that the peer is no node."""
        self.disconnected(at)
        return "keep" if self._traits.redials else self._replace(now_ms, self._endpoints[at])

    def disconnected(self, at: int) -> None:
        """Records that the endpoint has no connection any more."""
        self._endpoints[at].is_connected = False

    def dismissed(self, now_ms: float, at: int) -> bool:
        """Records that a node has closed an idle connection. Returns whether to renew early, to have time to dial."""
        if not self.is_crowded():
            return False
        # The next renewal of each holder would otherwise dial a node that is stopping.
        self.failed(now_ms, at, NO_RESPONSE)
        return True

    def _is_patient(self, is_renewal: bool) -> bool:
        """A lease cannot outwait a connection that a proxy has swallowed."""
        return self.is_crowded() and not is_renewal

    def _limit_ms(self, endpoint: _EndpointState, is_renewal: bool) -> float:
        # A load balancer may choose a silent node several times in a row, while the lease runs out.
        if is_renewal and not self.awaits_handshakes():
            return endpoint.renewal_limit_ms
        limit_ms = endpoint.silence_limit_ms
        return max(limit_ms, _CROWDED_SILENCE_MS) if self._is_patient(is_renewal) else limit_ms

    def _leaves_node(self, now_ms: float, endpoint: _EndpointState) -> bool:
        """An election fails the calls of all clients at once, and another endpoint is a cheaper way to another node."""
        if len(self._endpoints) == 1:
            return now_ms - endpoint.replaced_at_ms >= _CONNECTION_SILENCE_MS
        return self.spread_ms() == 0 and now_ms - endpoint.unserved_since_ms >= _CONNECTION_SILENCE_MS

    def _after_silence(self, now_ms: float, endpoint: _EndpointState, since_ms: float, limit_ms: float) -> Reconnect:
        return "keep" if now_ms - since_ms < limit_ms else self._replace_silent(now_ms, endpoint)

    def _replace_silent(self, now_ms: float, endpoint: _EndpointState) -> Reconnect:
        endpoint.silence_limit_ms = min(2 * endpoint.silence_limit_ms, _MAX_CONNECTION_SILENCE_MS)
        return self._replace(now_ms, endpoint)

    def _replace(self, now_ms: float, endpoint: _EndpointState) -> Reconnect:
        endpoint.is_connected = False
        endpoint.replaced_at_ms = now_ms
        endpoint.timed_out_since_ms = endpoint.stalled_since_ms = _NOT_YET
        endpoint.overdue_since_ms = endpoint.unserved_since_ms = _NOT_YET
        return "replace"

    # When an endpoint is checked. Nothing moves until another endpoint proves to be better. Time is counted in ticks,
    # so a pause of the client is not a silence.

    def began_waiting(self, at: int) -> bool:
        """Records that a call or watch waits at the endpoint. Returns whether the ticks must start."""
        self._endpoints[at].waiting += 1
        return self._starts_ticks()

    def ended_waiting(self, at: int) -> None:
        """Records the end of such a wait."""
        self._endpoints[at].waiting -= 1

    def tick(self) -> list[Check] | None:
        """Returns the checks to make, or None if no further tick is needed."""
        self._is_ticking = self._needs_ticks()
        self._ticks += 1
        checks = []
        for quiet, endpoint in enumerate(self._endpoints):
            endpoint.quiet_ticks = endpoint.quiet_ticks + 1 if self._is_ticking and endpoint.waiting > 0 else 0
            ticks_since_first_check = endpoint.quiet_ticks - self._check_ticks()
            if ticks_since_first_check < 0 or ticks_since_first_check % self._pace != 0:
                continue
            is_first = ticks_since_first_check == 0
            if is_first:
                endpoint.next_check = quiet
            at = self._start_check(endpoint, 1 if is_first else len(self._endpoints))
            if at is not None:
                checks.append(Check(at, quiet))
        return checks if self._is_ticking else None

    def checked(self, at: int, leader: str) -> list[int]:
        """Records the end of a check. `leader` is empty if it failed. Returns the endpoints whose calls must move."""
        took_ticks = self._ticks - self._endpoints[at].checked_at_tick
        self._endpoints[at].checked_at_tick = _NOT_YET
        if not leader:
            return []
        silent_ticks = _SILENT_FACTOR * self._check_ticks() + _SLOW_FACTOR * took_ticks
        moves = []
        for origin, endpoint in enumerate(self._endpoints):
            is_outdated = endpoint.leader != "" and leader not in (endpoint.leader, endpoint.node)
            if endpoint.quiet_ticks >= (self._check_ticks() + 1 if is_outdated else silent_ticks):
                endpoint.quiet_ticks = 0
                moves.append(origin)
        return moves

    def _start_check(self, quiet: _EndpointState, candidates: int) -> int | None:
        """Returns the first of the next `candidates` endpoints that has no check in flight."""
        for _ in range(candidates):
            at = quiet.next_check
            quiet.next_check = (at + 1) % len(self._endpoints)
            if self._endpoints[at].checked_at_tick == _NOT_YET:
                self._endpoints[at].checked_at_tick = self._ticks
                return at
        return None

    def _starts_ticks(self) -> bool:
        if self._is_ticking:
            return False
        self._is_ticking = self._needs_ticks()
        return self._is_ticking

    def _needs_ticks(self) -> bool:
        # The checks of a large fleet would be no faster than its timeouts.
        if len(self._endpoints) == 1 or self.is_crowded():
            return False
        return any(each.waiting > 0 for each in self._endpoints)

    def _check_ticks(self) -> int:
        return max(_CHECK_TICKS, self._pace)

    # When a call is retried

    def start_call(self, now_ms: float, limits: CallLimits) -> CallState:
        """Returns the state for the other two events of a call."""
        return CallState(limits, ends_at_ms=now_ms + limits.timeout_ms, attempt_ms=limits.attempt_ms)

    def next_attempt(self, now_ms: float, call: CallState) -> float | None:
        """Returns the timeout of the attempt that starts now, or None if the call must fail with its last error."""
        left_ms = call.ends_at_ms - now_ms
        if call.attempts > 0 and left_ms < _MIN_ATTEMPT_MS:
            return None
        call.attempts += 1
        usual_ms = call.limits.poll_ms if call.is_poll() else call.attempt_ms
        timeout_ms = max(1, min(usual_ms + call.limits.slack_ms, left_ms))
        call.attempt_start_ms, call.attempt_end_ms = now_ms, now_ms + timeout_ms
        return timeout_ms

    def retry(self, now_ms: float, call: CallState, *, reason: str, delay_ms: float) -> float | None:
        """Follows `failed`, if the error allows a retry. `delay_ms` is the pause that the node has asked for.

        Returns the pause before the next attempt, or None if too little time is left.
        """
        took_ms = now_ms - call.attempt_start_ms
        # Longer timeouts keep the retries from adding load to a cluster that is already slow.
        if not call.is_poll() and 2 * took_ms >= call.attempt_ms:
            call.attempt_ms = min(2 * call.attempt_ms, _MAX_ATTEMPT_MS)

        # A node's delay applies to that node, so it is capped until each endpoint could have been tried.
        if call.attempts < len(self._endpoints):
            delay_ms = min(delay_ms, _ROUND_PAUSE_MS)
        if all(each.avoid_until_ms > now_ms for each in self._endpoints):
            delay_ms = max(delay_ms, _ROUND_PAUSE_MS)
        pause_ms = delay_ms - delay_ms // 4 + self._below(delay_ms // 2)

        # In a rolling restart, the next node may stop during the retry.
        was_dropped = reason in (NO_RESPONSE, "SHUTTING_DOWN") and took_ms >= _FIRST_ATTEMPT_MS
        if call.attempts == 1 or was_dropped:
            pause_ms += self._waiter_pause_ms(now_ms, call, reason)
        return pause_ms if now_ms + pause_ms + _MIN_ATTEMPT_MS <= call.ends_at_ms else None

    def _waiter_pause_ms(self, now_ms: float, call: CallState, reason: str) -> float:
        """All waiters of a node fail together. They leave the first half of the slack to the holders."""
        # A stopping node has dismissed its holders first, so its waiters can use all of the slack.
        spread_ms = call.limits.slack_ms if reason == "SHUTTING_DOWN" else call.limits.slack_ms // 2
        wanted_ms = call.limits.slack_ms - self._below(spread_ms)
        # The pause ends within the poll's own timeout, so the position is kept.
        return max(0, min(wanted_ms, call.attempt_end_ms - now_ms, (call.ends_at_ms - now_ms) // 2))

    def _below(self, limit: float) -> int:
        """Returns a random whole number from 0 to below `limit`, or 0."""
        return math.floor(self._random() * limit)
