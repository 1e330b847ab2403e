"""Acquires, renews and releases a lease. The numbered rules are those at the top of lease.proto."""

import asyncio
import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import lease_pb2 as pb
from grpc.aio import AioRpcError

from cluster import Cluster, MixedClustersError, Reply, Response, Send, now

# The deadline of an Acquire also ends its long poll, so a frozen node does not cost the position in the queue.
POLL_SECONDS = 2
# The time that an acquire may take beyond its wait, for example during an election.
OUTAGE_SECONDS = 10
GIVE_BACK_SECONDS = 5


class NotGrantedError(Exception):
    """The lease was not granted, so no work has begun."""


class LeaseLostError(Exception):
    """The lease has ended, or may have ended. Do not continue its work under a new lease (rule 4)."""


def safe_deadline(sent_at: float, ttl_ms: int) -> float:
    """Counts from the moment of sending, because the response may have been delayed for any time (rule 1)."""
    return sent_at + (ttl_ms * 0.99 - 50) / 1000


class Lease:
    """A granted lease. A guard needs its four public fields (rule 5)."""

    def __init__(self, grant: Reply[pb.AcquireResponse]) -> None:
        header, granted = grant.response.header, grant.response.granted
        self.domain = granted.domain
        self.token = granted.token
        self.issuer = f"fencepost:{header.cluster}"
        self.incarnation = header.incarnation
        self._confirmed_at = grant.sent_at
        self._ttl_ms = granted.ttl_ms
        self._loss: Exception | None = None

    def check(self) -> None:
        """Raises LeaseLostError unless the lease is held. It reads the clock, because a flag is stale after a pause."""
        if self._loss is not None or self._seconds_left() <= 0:
            raise LeaseLostError(self.domain) from self._loss

    async def keep_renewing(self, cluster: Cluster) -> None:
        """Renews every third of the TTL, and returns when the lease is lost (rule 2)."""
        try:
            while True:
                await asyncio.sleep(self._confirmed_at + self._ttl_ms / 3000 - now())
                await self._renew(cluster)
        except (LeaseLostError, TimeoutError, AioRpcError, MixedClustersError) as error:
            self._loss = error

    async def _renew(self, cluster: Cluster) -> None:
        self.check()
        ttl = self._ttl_ms / 1000
        request = pb.RenewRequest(leases=[pb.LeaseRef(domain=self.domain, token=self.token)])
        async with asyncio.timeout(self._seconds_left()):
            reply = await cluster.call(
                lambda stub: stub.Renew(request, timeout=min(5 * ttl / 6, 10)), overdue=min(ttl / 6, 2)
            )
        self.check()  # A response that arrives after the safe deadline does not count.
        [result] = reply.response.results
        if not result.HasField("live"):
            raise LeaseLostError(f"the cluster has ended the lease on {self.domain}")
        self._confirmed_at, self._ttl_ms = reply.sent_at, result.live.ttl_ms

    def _seconds_left(self) -> float:
        return safe_deadline(self._confirmed_at, self._ttl_ms) - now()


@asynccontextmanager
async def hold(cluster: Cluster, domain: str, *, holder: str, ttl_ms: int, wait_ms: int) -> AsyncIterator[Lease]:
    """Holds a lease for the duration of a block. The block must not stall the event loop, which sends the renewals."""
    lease = await _acquire(cluster, pb.AcquireRequest(domain=domain, holder=holder, ttl_ms=ttl_ms, wait_ms=wait_ms))
    renewals = asyncio.create_task(lease.keep_renewing(cluster))
    release = pb.ReleaseRequest(lease=pb.LeaseRef(domain=lease.domain, token=lease.token))
    try:
        yield lease
    except BaseException as error:
        is_abandoned = isinstance(error, LeaseLostError | asyncio.CancelledError)
        release.outcome = pb.WORK_OUTCOME_ABANDONED if is_abandoned else pb.WORK_OUTCOME_FAILED
        raise
    finally:
        renewals.cancel()
        await _give_back(cluster, lambda stub: stub.Release(release, timeout=GIVE_BACK_SECONDS))


async def _acquire(cluster: Cluster, request: pb.AcquireRequest) -> Lease:
    try:
        async with asyncio.timeout(request.wait_ms / 1000 + OUTAGE_SECONDS):
            while True:
                # Only a request that has ended is replaced. Every retry has the same id and revision (rule 3).
                request.request_id, request.seen_revision = str(uuid.uuid4()), cluster.seen_revision
                if (lease := await _await_grant(cluster, request)) is not None:
                    return lease
    except BaseException as error:
        # The request may be queued or granted, also if this task was cancelled.
        withdrawal = pb.WithdrawRequest(domain=request.domain, request_id=request.request_id)
        await _give_back(cluster, lambda stub: stub.Withdraw(withdrawal, timeout=GIVE_BACK_SECONDS))
        if isinstance(error, AioRpcError):
            raise NotGrantedError(error.details()) from error
        if isinstance(error, TimeoutError):
            raise NotGrantedError("the time is up, and the cluster has granted nothing") from error
        raise


async def _await_grant(cluster: Cluster, request: pb.AcquireRequest) -> Lease | None:
    """Returns None if the request has ended, for example because it left the queue during a pause."""
    slack = 0.0
    while True:
        reply = await _poll(cluster, request, POLL_SECONDS + slack)
        response = reply.response
        match response.WhichOneof("outcome"):
            case "granted":
                if now() - reply.sent_at < response.granted.ttl_ms / 2000:
                    return Lease(reply)
                # This grant is too old to start work on. A repeated Acquire renews it.
            case "queued":
                slack = response.queued.slack_ms / 1000
            case "ended":
                return None
            case _:
                raise NotGrantedError(f"{request.domain} is unavailable: {response.not_granted}".strip())


async def _poll(cluster: Cluster, request: pb.AcquireRequest, seconds: float) -> Reply[pb.AcquireResponse]:
    return await cluster.call(lambda stub: stub.Acquire(request, timeout=seconds), overdue=seconds)


async def _give_back[R: Response](cluster: Cluster, send: Send[R]) -> None:
    """Sends a Release or a Withdraw. If that fails, the lease expires after its TTL."""
    with suppress(TimeoutError, AioRpcError, MixedClustersError):
        async with asyncio.timeout(GIVE_BACK_SECONDS):
            await cluster.call(send, overdue=1)
