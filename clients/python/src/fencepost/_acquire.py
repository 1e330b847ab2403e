"""Repeats Acquire until a grant or the end of the wait. A grant is either returned or withdrawn, never both."""

import asyncio
import math
import uuid
from collections.abc import Callable

from . import _clock, _times
from ._errors import ClusterError, FencepostError, NotGrantedError, UnexpectedResponseError
from ._lifeline import Lifeline
from ._options import DAY, LeaseRequest, milliseconds
from ._retry import Reply, Transport, pause
from ._views import optional_lease_info, reason_of, ref_of
from ._warnings import WaitWarnings, Warn
from .v1 import lease_pb2 as pb


class Acquisition:
    """One acquire, which may need several request ids."""

    def __init__(
        self,
        transport: Transport,
        lifeline: Lifeline,
        wanted: LeaseRequest,
        holder: str,
        call_timeout: float,
        withdraw: Callable[[str, str], object],
        warn: Warn | None,
    ) -> None:
        self._transport = transport
        self._lifeline = lifeline
        self._wanted = wanted
        self._holder = holder
        self._call_timeout = call_timeout
        self._withdraw = withdraw
        self._wait_ends_at = _clock.now() + wanted.wait
        self._ends_at = self._wait_ends_at + call_timeout
        self._seen_revision = 0
        self._recorded = False
        """Whether the current request id may hold a lease or a queue position, now or through a delayed call."""
        self._withdrawn = False
        """Whether any request id needed a withdrawal."""
        self._warn = warn or WaitWarnings(wanted.domain).warn

    async def run(self) -> Reply[pb.AcquireResponse]:
        """Returns the grant, with the send time of the call that last confirmed it."""
        try:
            return await (self._acquire_with_lifeline() if self._wanted.crash_grace else self._acquire())
        except FencepostError as error:
            # A withdrawal may fail, so the request may still hold a lease or a queue position.
            if self._withdrawn:
                error.outcome = "unknown"
            raise

    async def _acquire_with_lifeline(self) -> Reply[pb.AcquireResponse]:
        with self._lifeline.acquiring():
            # A silent node must leave the acquire most of its time.
            await self._lifeline.await_first_attempt(self._call_timeout / 4)
            return await self._acquire()

    async def _acquire(self) -> Reply[pb.AcquireResponse]:
        if not (self._transport.agreed and self._transport.seen_revision):
            ticket = await self._transport.first_reads.enter(self._call_timeout / 4)
            try:
                await self._read_revision()
            finally:
                self._transport.first_reads.leave(ticket)
        while True:
            request = self._new_request()
            self._recorded = False
            try:
                grant = await self._poll(request)
            except (Exception, asyncio.CancelledError) as error:
                if self._recorded:
                    self._give_up(request)
                is_late = _clock.now() >= self._ends_at
                if is_late or not isinstance(error, ClusterError) or error.code != "REQUEST_TOO_OLD":
                    raise
                self._seen_revision = error.revision
            else:
                if grant is not None:
                    return grant
                self._give_up(request)
                if _clock.now() >= self._ends_at:
                    message = f"{request.domain}: the request ended before its grant could be used."
                    raise ClusterError(message, "TIMED_OUT", "unknown", _times.ACQUIRE_PAUSE)
            await pause(_times.ACQUIRE_PAUSE)

    def _give_up(self, request: pb.AcquireRequest) -> None:
        self._withdrawn = True
        self._withdraw(request.domain, request.request_id)

    async def _read_revision(self) -> None:
        """The cluster needs a `seen_revision` to reject a delayed copy of a request that it has forgotten."""
        request = pb.GetRequest(domain=self._wanted.domain, freshness=pb.FRESHNESS_LOCAL)
        limit = _times.FIRST_WARNING if self._wanted.wait > 2 * _times.FIRST_WARNING else math.inf
        while not self._transport.seen_revision:
            try:
                await self._transport.call(request, pb.GetResponse, min(limit, self._time_for_call()))
                break
            except FencepostError as error:
                error.outcome, limit = "not-done", math.inf
                await self._pause_or_raise(error)
        await self._transport.require_one_cluster(request, self._call_timeout / 4)

    def _new_request(self) -> pb.AcquireRequest:
        wanted = self._wanted
        return pb.AcquireRequest(
            domain=wanted.domain,
            request_id=str(uuid.uuid4()),
            holder=self._holder,
            ttl_ms=milliseconds(wanted.ttl),
            wait_ms=math.ceil(1000 * min(max(self._wait_ends_at - _clock.now(), 0), DAY)),
            wait_forever=wanted.wait == math.inf,
            metadata=wanted.metadata,
            cool_down_ms=milliseconds(wanted.cool_down),
            slots=wanted.slots,
            seen_revision=max(self._seen_revision, self._transport.seen_revision),
            min_hold_ms=milliseconds(wanted.min_hold),
            shared=wanted.shared,
            crash_grace_ms=milliseconds(wanted.crash_grace),
            lifeline_id=self._lifeline.id if wanted.crash_grace else None,
            schedule=wanted.schedule,
        )

    async def _poll(self, request: pb.AcquireRequest) -> Reply[pb.AcquireResponse] | None:
        """Repeats one request until it is granted. Returns None if only a new request id can be granted."""
        queued, slack = False, 0.0
        while True:
            earlier, self._recorded = self._recorded, True
            try:
                reply = await self._transport.call(
                    request,
                    pb.AcquireResponse,
                    self._time_for_call(),
                    attempt=_clock.attempt_timeout(self._wanted.ttl),
                    poll=_times.POLL_TIMEOUT if queued else 0,
                    slack=slack,
                    yields_to_quota=self._wanted.yields_to_quota,
                )
            except FencepostError as error:
                self._recorded = earlier or error.outcome == "unknown"
                queued = False
                # A queue position survives a failover, so the same id is retried until the wait ends.
                await self._pause_or_raise(error)
                continue
            response = reply.response
            match response.WhichOneof("outcome"):
                case "granted":
                    self._validate(request, response)
                    return await self._confirm(reply)
                case "queued":
                    queued, slack = True, response.queued.slack_ms / 1000
                    # The cluster ends the wait itself, unless the request reached it late.
                    if _clock.now() >= self._wait_ends_at + min(_times.POLL_TIMEOUT, self._call_timeout / 2):
                        raise _denial(request.domain, "wait_over", response.queued.current)
                case "not_granted":
                    reason = reason_of(response.not_granted)
                    # After `wait_over` the cluster has recorded the request as ended, so no delayed copy is granted.
                    self._recorded = reason != "wait_over" and (earlier or reply.earlier_unknown)
                    # If the wait ran out between two request ids, the last one did not queue.
                    if reason in ("held", "cool_down") and self._wanted.wait > 0:
                        reason = "wait_over"
                    raise _denial(request.domain, reason, response.not_granted.current)
                case "ended":
                    return None
                case _:
                    raise UnexpectedResponseError(
                        f"{request.domain}: the response has an unknown outcome. Upgrade the fencepost package."
                    )

    def _validate(self, request: pb.AcquireRequest, response: pb.AcquireResponse) -> None:
        lease = response.granted
        name = lease.domain if request.slots == 1 else lease.domain.partition("#")[0]
        if response.request_id != request.request_id or name != request.domain:
            raise UnexpectedResponseError(f"The response to the acquire of {request.domain} belongs to another call.")
        if request.HasField("schedule") and not lease.HasField("run"):
            # The error is retryable, so that the job starts when the upgrade has ended.
            message = f"{request.domain}: a node ignored the schedule, so the grant was withdrawn. Upgrade all members."
            raise ClusterError(message, "NODE_BEHIND", "not-done", _times.CAMPAIGN_PAUSE)
        if lease.min_hold_ms != request.min_hold_ms or (request.shared and not lease.HasField("share")):
            option = "shared" if request.shared else "min_hold"
            raise UnexpectedResponseError(
                f"{request.domain}: a node ignored {option}, so the grant was withdrawn. Upgrade all members first."
            )

    async def _confirm(self, grant: Reply[pb.AcquireResponse]) -> Reply[pb.AcquireResponse] | None:
        """Renews a grant that took over a third of the TTL to arrive. Returns None if it is no longer usable."""
        lease = grant.response.granted
        ttl, sent_at = lease.ttl_ms / 1000, grant.sent_at
        request = pb.RenewRequest(leases=[ref_of(lease)])
        while _clock.now() - sent_at > ttl / 3:
            deadline = _clock.safe_deadline(sent_at, ttl)
            left = min(deadline, self._ends_at) - _clock.now()
            if left <= 0:
                return None
            try:
                reply = await self._transport.call(request, pb.RenewResponse, left, attempt=_clock.attempt_timeout(ttl))
            except FencepostError as error:
                await self._pause_or_raise(error)
                continue
            live = [result.HasField("live") for result in reply.response.results] == [True]
            if not live or _clock.now() >= deadline:
                return None
            sent_at = reply.sent_at
        return Reply(grant.response, sent_at)

    async def _pause_or_raise(self, error: FencepostError) -> None:
        if not error.retryable or _clock.now() >= self._wait_ends_at:
            raise error
        self._warn(error)
        await pause(_times.ACQUIRE_PAUSE)

    def _time_for_call(self) -> float:
        return max(0.001, min(self._call_timeout, self._ends_at - _clock.now()))


def _denial(domain: str, reason: str, current: pb.Lease) -> NotGrantedError:
    return NotGrantedError(domain, reason, optional_lease_info(current), current.lifeline.explanation)
