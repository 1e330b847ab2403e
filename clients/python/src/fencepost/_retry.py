"""Chooses an endpoint for each attempt, and retries calls across the endpoints."""

import asyncio
import contextlib
import random
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Generic, TypeVar

from google.protobuf.message import Message

from . import _clock, _times
from ._endpoints import Endpoint
from ._errors import ClusterError, FencepostError, UnexpectedResponseError
from ._liveness import Liveness
from ._settings import Settings
from ._token_callback import TokenCallback
from ._window import Window
from .v1 import lease_pb2 as pb

Response = TypeVar(
    "Response",
    pb.AcquireResponse,
    pb.RenewResponse,
    pb.ReleaseResponse,
    pb.WithdrawResponse,
    pb.GetResponse,
    pb.ListResponse,
    pb.VerifyResponse,
)

# An overdue renewal stays open until it has taken this many times as long.
_LATE_FACTOR = 5
# This many attempts of each method are in flight at a time. A larger burst would spend its timeouts in the node's
# queue and delay the renewals. Four such windows fit into the 2 048 operations at which a node stops reading a stream.
_WINDOW = 500
# The withdrawals from one long queue are unary calls, which cost a node several times as much.
_WITHDRAW_WINDOW = 100
# A node does not report that it has queued an acquire. One that may wait leaves the window after this many seconds.
_PRESUME_QUEUED = 0.25
_FIRST_READS = 8


@dataclass
class Reply(Generic[Response]):
    response: Response
    sent_at: float
    """The clock reading just before the successful attempt was sent."""
    earlier_unknown: bool = False
    """Whether an earlier attempt may still take effect."""


async def pause(duration: float) -> None:
    """Sleeps for half to all of `duration`, so that clients do not retry in step."""
    await asyncio.sleep(duration * random.uniform(0.5, 1))


async def spread(duration: float) -> None:
    """Sleeps for up to `duration`, so that a fleet does not reconnect at once."""
    await asyncio.sleep(duration * random.random())


class Transport:
    """Every call that it sends is safe to repeat (rule 3 in lease.proto)."""

    def __init__(self, settings: Settings) -> None:
        self.seen_revision = 0
        """The highest revision in any response so far."""
        self.agreed = False
        """Whether `require_one_cluster` has passed."""
        self.first_reads = Window(_FIRST_READS)
        """Lets a few acquires of a new client read the revision and the cluster names for all."""
        self._windows: defaultdict[type[Message], Window] = defaultdict(lambda: Window(_WINDOW))
        self._windows[pb.WithdrawResponse] = Window(_WITHDRAW_WINDOW)
        bearer_callback = None if settings.token_callback is None else TokenCallback(settings.token_callback)
        self._endpoints = [
            Endpoint(address, settings, bearer_callback, lambda: self.seen_revision > 0, self._is_crowded)
            for address in settings.addresses
        ]
        self.liveness = Liveness(self._endpoints, self.learn)
        self._preferred = random.choice(self._endpoints)
        self._leader = ""
        self._incarnation = ""
        self._cluster: str | None = None
        """The name in the first response. A restore keeps it."""
        self._survey: asyncio.Future[list[None]] | None = None

    async def require_one_cluster(self, probe: pb.GetRequest, timeout: float) -> None:
        """Compares the endpoints once. Clients that each picked one of two clusters would not exclude each other."""

        async def identify(endpoint: Endpoint) -> None:
            with contextlib.suppress(FencepostError):
                await self._attempt(endpoint, probe, pb.GetResponse, min(timeout, _times.SURVEY))

        if self.agreed:
            return
        if self._survey is None or self._survey.done():
            self._survey = asyncio.gather(
                *[identify(each) for each in self._endpoints if each.cluster != self._cluster]
            )
        # Concurrent acquires share the survey, so the cancellation of one must not end it.
        await asyncio.shield(self._survey)
        for endpoint in self._endpoints:
            self._reject_foreign(endpoint)
        self.agreed = True

    async def call(
        self,
        request: Message,
        kind: type[Response],
        timeout: float,
        first_attempt: float = _times.FIRST_ATTEMPT,
        queued: bool = False,
        yields_to_quota: bool = False,
        slack: float = 0,
    ) -> Reply[Response]:
        """Retries for up to `timeout` seconds, unless an error shows that a retry cannot help.

        The poll of a `queued` acquire does not wait for the window, because the delay could cost it its position.
        The `slack` of that response lengthens each attempt, and spreads the first retry.
        """
        ends_at = _clock.now() + timeout
        limit, attempts, unknown = first_attempt, 0, False
        wrong: set[Endpoint] = set()
        reported: FencepostError | None = None
        window, loop = self._windows[kind], asyncio.get_running_loop()
        may_wait = isinstance(request, pb.AcquireRequest) and request.wait_ms > 0
        while True:
            left = ends_at - _clock.now()
            ticket = None if queued else await window.enter(max(left - limit, left / 2))
            timer = loop.call_later(_PRESUME_QUEUED, window.leave, ticket) if ticket and may_wait else None
            endpoint, started_at = self._choose(), _clock.now()
            attempts += 1
            allowed = max(min(limit + slack, ends_at - started_at), 0.001)
            try:
                reply = await self._attempt(endpoint, request, kind, allowed)
                reply.earlier_unknown = unknown
                return reply
            except FencepostError as caught:
                error = caught
            finally:
                window.leave(ticket)
                if timer:
                    timer.cancel()
            unknown = unknown or error.outcome == "unknown"
            over_quota = isinstance(error, ClusterError) and error.code == "QUOTA_EXCEEDED"
            hopeless = not error.retryable or (yields_to_quota and over_quota)
            if isinstance(error, UnexpectedResponseError):
                wrong.add(endpoint)
                hopeless = len(wrong) == len(self._endpoints)
            # A node's own explanation says more than another node's silence.
            if isinstance(error, ClusterError) or not isinstance(reported, ClusterError):
                reported = error
            if attempts == 1 and limit > _times.FIRST_ATTEMPT:
                limit = _times.FIRST_ATTEMPT
            elif _clock.now() - started_at >= limit / 2:
                limit = min(2 * limit, _times.MAX_ATTEMPT)
            delay = self._retry_delay(error, attempts)
            if not hopeless and _clock.now() + delay + _times.MIN_ATTEMPT < ends_at:
                if slack and attempts == 1:
                    # The choice is made now, because the failed endpoint is no longer avoided after the delay.
                    self._choose()
                    # All waiters of a node fail together. They leave the first half of the slack to the holders.
                    # The delay ends within the poll's own timeout, so the position is kept.
                    poll_left = started_at + allowed - _clock.now()
                    await asyncio.sleep(min(slack * random.uniform(0.5, 1), poll_left))
                await pause(delay)
                if _clock.now() + _times.MIN_ATTEMPT < ends_at:
                    continue
            reported.outcome = "unknown" if unknown else "not-done"
            raise reported

    async def renew(
        self, request: pb.RenewRequest, due: float, overdue: Callable[[FencepostError], object]
    ) -> Reply[pb.RenewResponse]:
        """Makes a single attempt. After `due` seconds it calls `overdue` for a retry, but still accepts a response.

        The request is a batch already, and a unary call waits behind no other operation.
        """
        endpoint, sent_at = self._choose(), _clock.now()
        timer = asyncio.get_running_loop().call_later(due, lambda: overdue(endpoint.note_overdue(sent_at)))
        try:
            return await self._attempt(endpoint, request, pb.RenewResponse, _LATE_FACTOR * due, unary=True)
        finally:
            timer.cancel()

    def rotation(self) -> list[Endpoint]:
        """Returns all endpoints, the most promising one first."""
        start = self._endpoints.index(self._choose())
        return self._endpoints[start:] + self._endpoints[:start]

    def rotation_from_follower(self) -> list[Endpoint]:
        """Returns all endpoints for a lifeline. A follower can report a holder that dies together with the leader."""
        now = _clock.now()

        def drawbacks(endpoint: Endpoint) -> tuple[bool, bool]:
            is_avoided = endpoint.avoid_until > now
            is_leader = self._leader != "" and endpoint.node == self._leader
            return is_avoided, is_leader

        shuffled = random.sample(self._endpoints, len(self._endpoints))
        return sorted(shuffled, key=drawbacks)

    def close(self) -> None:
        for endpoint in self._endpoints:
            endpoint.close()

    async def _attempt(
        self, endpoint: Endpoint, request: Message, kind: type[Response], timeout: float, unary: bool = False
    ) -> Reply[Response]:
        if isinstance(request, pb.AcquireRequest) and endpoint.cluster != self._cluster:
            # Another cluster would grant the request, or take its `seen_revision` for a rollback.
            probe, started_at = pb.GetRequest(domain=request.domain, freshness=pb.FRESHNESS_LOCAL), _clock.now()
            await self._attempt(endpoint, probe, pb.GetResponse, timeout)
            timeout = max(timeout - (_clock.now() - started_at), 0.001)
        sent_at = _clock.now()
        untrack = self.liveness.track(endpoint, request)
        try:
            response = await endpoint.send(request, kind, timeout, unary)
        finally:
            untrack()
        self.learn(endpoint, response.header)
        return Reply(response, sent_at)

    def learn(self, endpoint: Endpoint, header: pb.ResponseHeader) -> None:
        """Records a response header, or rejects one from a superseded cluster, whose tokens are stale."""
        if not header.incarnation:
            endpoint.avoid(_times.AVOID_WRONG_CLUSTER)
            raise UnexpectedResponseError(f"{endpoint.address} responded without the header of a Fencepost node.")
        endpoint.cluster = header.cluster
        self._cluster = self._cluster or header.cluster
        self._reject_foreign(endpoint)
        if header.incarnation != self._incarnation and header.revision < self.seen_revision:
            endpoint.avoid(_times.AVOID_WRONG_CLUSTER)
            raise UnexpectedResponseError(
                f"{endpoint.address} belongs to incarnation {header.incarnation}, which is older than "
                f"{self._incarnation}. Stop that node, or remove it from the endpoints."
            )
        self._incarnation = header.incarnation
        self.seen_revision = max(self.seen_revision, header.revision)
        endpoint.node = header.node_id
        self._leader = header.leader_id
        self.liveness.heard(endpoint, header)

    def _reject_foreign(self, endpoint: Endpoint) -> None:
        if endpoint.cluster not in (None, self._cluster):
            endpoint.avoid(_times.AVOID_WRONG_CLUSTER)
            raise UnexpectedResponseError(
                f"The endpoints lead to two clusters, {self._cluster} and {endpoint.cluster} ({endpoint.address}). "
                "List the nodes of only one."
            )

    def _is_crowded(self) -> bool:
        return self.liveness.is_crowded()

    def _choose(self) -> Endpoint:
        """Prefers the leader, then an endpoint that may be the leader, then the one that was used last."""
        now = _clock.now()
        if self._preferred.node == self._leader and self._preferred.avoid_until <= now:
            return self._preferred
        start = self._endpoints.index(self._preferred)
        usable = [each for each in self._endpoints[start:] + self._endpoints[:start] if each.avoid_until <= now]
        if not usable:
            self._preferred = min(self._endpoints, key=lambda each: each.avoid_until)
        elif self._is_crowded():
            # After a failure, the other nodes share the handshakes of a large fleet.
            self._preferred = self._preferred if self._preferred in usable else random.choice(usable)
        elif self._leader:
            self._preferred = min(usable, key=lambda each: (each.node != self._leader, each.node != ""))
        else:
            self._preferred = usable[0]
        return self._preferred

    def _retry_delay(self, error: FencepostError, attempts: int) -> float:
        delay = (error.retry_delay or 0) if isinstance(error, ClusterError) else 0
        # A node's delay applies to that node, so it is capped until each endpoint could have been tried.
        if attempts < len(self._endpoints):
            delay = min(delay, _times.ROUND_PAUSE)
        now = _clock.now()
        return delay if any(each.avoid_until <= now for each in self._endpoints) else max(delay, _times.ROUND_PAUSE)
