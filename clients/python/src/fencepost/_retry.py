"""Retries calls across the endpoints, as the connection policy says."""

import asyncio
import contextlib
import random
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass

from google.protobuf.message import Message

from . import _clock, _times
from ._connection_policy import NO_RESPONSE, WRONG_CLUSTER, CallLimits, CallState, ConnectionPolicy, Traits
from ._endpoints import Endpoint
from ._errors import ClusterError, FencepostError, UnexpectedResponseError
from ._liveness import Liveness
from ._settings import Settings
from ._token_callback import TokenCallback
from ._window import Window
from .v1 import lease_pb2 as pb

type _Response = (
    pb.AcquireResponse
    | pb.RenewResponse
    | pb.ReleaseResponse
    | pb.WithdrawResponse
    | pb.GetResponse
    | pb.ListResponse
    | pb.VerifyResponse
)

_TRAITS = Traits(redials=False)
# This many attempts of each method are in flight at a time. A larger burst would spend its timeouts in the node's
# queue and delay the renewals. Four such windows fit into the 2 048 operations at which a node stops reading a stream.
_WINDOW = 500
# The withdrawals from one long queue are unary calls, which cost a node several times as much.
_WITHDRAW_WINDOW = 100
# A node does not report that it has queued an acquire. One that may wait leaves the window after this many seconds.
_PRESUME_QUEUED = 0.25
_FIRST_READS = 8


@dataclass
class Reply[Response: _Response]:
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
        self._policy = ConnectionPolicy(len(settings.addresses), _TRAITS, random.random)
        self._endpoints = [
            Endpoint(address, at, settings, bearer_callback, self._policy)
            for at, address in enumerate(settings.addresses)
        ]
        self.liveness = Liveness(self._endpoints, self._policy, self.learn)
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

    async def call[Response: _Response](
        self,
        request: Message,
        kind: type[Response],
        timeout: float,
        *,
        attempt: float = _times.FIRST_ATTEMPT,
        poll: float = 0,
        slack: float = 0,
        yields_to_quota: bool = False,
    ) -> Reply[Response]:
        """Retries for up to `timeout` seconds, unless an error shows that a retry cannot help. See `CallLimits`.

        The `poll` of a queued acquire does not wait for the window, because the delay could cost it its position.
        """
        limits = CallLimits(1000 * timeout, attempt_ms=1000 * attempt, poll_ms=1000 * poll, slack_ms=1000 * slack)
        call, unknown = self._policy.start_call(_clock.now_ms(), limits), False
        wrong: set[Endpoint] = set()
        reported: FencepostError | None = None
        window, loop = self._windows[kind], asyncio.get_running_loop()
        may_wait = isinstance(request, pb.AcquireRequest) and request.wait_ms > 0
        while True:
            left_ms = call.ends_at_ms - _clock.now_ms()
            ticket = None if poll else await window.enter(max(left_ms - call.attempt_ms, left_ms / 2) / 1000)
            now_ms = _clock.now_ms()
            allowed_ms = self._policy.next_attempt(now_ms, call)
            if allowed_ms is None:
                window.leave(ticket)
                break
            timer = loop.call_later(_PRESUME_QUEUED, window.leave, ticket) if ticket and may_wait else None
            endpoint = self._endpoints[self._policy.choose(now_ms, is_renewal=kind is pb.RenewResponse)]
            try:
                reply = await self._attempt(endpoint, request, kind, allowed_ms / 1000)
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
            pause_ms = None if hopeless else self._plan_retry(call, error)
            if pause_ms is None:
                break
            await asyncio.sleep(pause_ms / 1000)
        assert reported is not None, "every call makes a first attempt"
        reported.outcome = "unknown" if unknown else "not-done"
        raise reported

    def overdue_after(self, *, usual: float, ttl: float) -> float:
        """Returns the seconds after which a renewal is overdue. That is `usual`, unless a retry would be costly."""
        return self._policy.overdue_after_ms(usual_ms=1000 * usual, ttl_ms=1000 * ttl) / 1000

    async def renew(
        self, request: pb.RenewRequest, due: float, timeout: float, overdue: Callable[[FencepostError], object]
    ) -> Reply[pb.RenewResponse]:
        """Makes a single attempt. After `due` seconds it calls `overdue` for a retry, but still accepts a response.

        The request is a batch already, and a unary call waits behind no other operation.
        """
        sent_at_ms = _clock.now_ms()
        endpoint = self._endpoints[self._policy.choose(sent_at_ms, is_renewal=True)]
        timer = asyncio.get_running_loop().call_later(due, lambda: overdue(endpoint.note_overdue(sent_at_ms)))
        try:
            return await self._attempt(endpoint, request, pb.RenewResponse, timeout, unary=True)
        finally:
            timer.cancel()

    def rotation(self) -> list[Endpoint]:
        """Returns all endpoints, the most promising one first."""
        return self._starting_at(self._policy.choose(_clock.now_ms(), is_renewal=False))

    def rotation_from_follower(self) -> list[Endpoint]:
        """Returns all endpoints, the best one for a lifeline first."""
        return self._starting_at(self._policy.choose_follower(_clock.now_ms()))

    def close(self) -> None:
        for endpoint in self._endpoints:
            endpoint.close()

    async def _attempt[Response: _Response](
        self, endpoint: Endpoint, request: Message, kind: type[Response], timeout: float, *, unary: bool = False
    ) -> Reply[Response]:
        if isinstance(request, pb.AcquireRequest) and endpoint.cluster != self._cluster:
            # Another cluster would grant the request, or take its `seen_revision` for a rollback.
            probe, started_at = pb.GetRequest(domain=request.domain, freshness=pb.FRESHNESS_LOCAL), _clock.now()
            await self._attempt(endpoint, probe, pb.GetResponse, timeout)
            timeout = max(timeout - (_clock.now() - started_at), 0.001)
        sent_at = _clock.now()
        untrack = self.liveness.track(endpoint, request)
        try:
            response = await endpoint.send(request, kind, timeout, unary=unary)
        finally:
            untrack()
        self.learn(endpoint, response.header)
        return Reply(response, sent_at)

    def learn(self, endpoint: Endpoint, header: pb.ResponseHeader) -> None:
        """Records a response header, or rejects one from a superseded cluster, whose tokens are stale."""
        if not header.incarnation:
            endpoint.note_failure(WRONG_CLUSTER)
            raise UnexpectedResponseError(f"{endpoint.address} responded without the header of a Fencepost node.")
        endpoint.cluster = header.cluster
        self._cluster = self._cluster or header.cluster
        self._reject_foreign(endpoint)
        if header.incarnation != self._incarnation and header.revision < self.seen_revision:
            endpoint.note_failure(WRONG_CLUSTER)
            raise UnexpectedResponseError(
                f"{endpoint.address} belongs to incarnation {header.incarnation}, which is older than "
                f"{self._incarnation}. Stop that node, or remove it from the endpoints."
            )
        self._incarnation = header.incarnation
        self.seen_revision = max(self.seen_revision, header.revision)
        self.liveness.heard(endpoint, header)

    def _reject_foreign(self, endpoint: Endpoint) -> None:
        if endpoint.cluster not in (None, self._cluster):
            endpoint.note_failure(WRONG_CLUSTER)
            raise UnexpectedResponseError(
                f"The endpoints lead to two clusters, {self._cluster} and {endpoint.cluster} ({endpoint.address}). "
                "List the nodes of only one."
            )

    def _starting_at(self, first: int) -> list[Endpoint]:
        return self._endpoints[first:] + self._endpoints[:first]

    def _plan_retry(self, call: CallState, error: FencepostError) -> float | None:
        if not isinstance(error, ClusterError):
            return self._policy.retry(_clock.now_ms(), call, reason=NO_RESPONSE, delay_ms=0)
        return self._policy.retry(_clock.now_ms(), call, reason=error.code, delay_ms=1000 * (error.retry_delay or 0))
