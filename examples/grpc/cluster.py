"""Sends calls to a Fencepost cluster, and retries them on other nodes."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol, Self

import grpc
import lease_pb2 as pb
import lease_pb2_grpc
from grpc.aio import AioRpcError

PROBE_SECONDS = 1
SILENCE_SECONDS = 0.9
RETRY_SECONDS = 0.1
CHANNEL_OPTIONS = [
    ("grpc.use_local_subchannel_pool", 1),  # Otherwise a new channel would share the connection that it replaces.
    ("grpc.max_reconnect_backoff_ms", 1000),  # The default would ignore a restarted node for up to two minutes.
]
CONNECTION_ERRORS = {
    grpc.StatusCode.CANCELLED,
    grpc.StatusCode.DEADLINE_EXCEEDED,
    grpc.StatusCode.INTERNAL,
    grpc.StatusCode.UNAVAILABLE,
    grpc.StatusCode.UNKNOWN,
}


class Response(Protocol):
    @property
    def header(self) -> pb.ResponseHeader: ...


type Send[R] = Callable[[lease_pb2_grpc.LeaseServiceAsyncStub], Awaitable[R]]


@dataclass(frozen=True)
class Reply[R]:
    response: R
    sent_at: float
    """When the attempt that got this response was sent."""


class MixedClustersError(Exception):
    """The endpoints belong to different clusters, which could both grant the same domain."""


def now() -> float:
    """Returns seconds on a clock that, unlike time.monotonic(), keeps running while the machine is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def retry_delay(error: AioRpcError) -> float | None:
    """Returns the seconds to wait before a retry, or None if a retry cannot help."""
    trailers = error.trailing_metadata() or grpc.aio.Metadata()
    if "fencepost-reason" not in trailers:  # The error comes from gRPC itself, and not from a node.
        return RETRY_SECONDS if error.code() in CONNECTION_ERRORS else None
    if "retry-delay-ms" not in trailers or trailers.get("fencepost-permanent") == "true":
        return None
    return int(trailers["retry-delay-ms"]) / 1000


class Connection:
    """A channel to one node."""

    def __init__(self, endpoint: str) -> None:
        self.endpoint = endpoint
        self.heard_at = now()
        self._channel = grpc.aio.insecure_channel(endpoint, CHANNEL_OPTIONS)
        self._stub = lease_pb2_grpc.LeaseServiceStub(self._channel)
        self._open_calls = 0
        self._is_retired = False

    async def call[R](self, send: Send[R]) -> Reply[R]:
        self._open_calls += 1
        try:
            sent_at = now()
            response = await send(self._stub)
            self.heard_at = now()
            return Reply(response, sent_at)
        finally:
            self._open_calls -= 1
            await self._close_if_unused()

    async def retire(self) -> None:
        """Closes the channel as soon as its open calls have ended."""
        self._is_retired = True
        await self._close_if_unused()

    async def _close_if_unused(self) -> None:
        if self._is_retired and self._open_calls == 0:
            await self._channel.close()


class Cluster:
    """The nodes of one cluster. Use it with `async with`. It makes one call at a time, so it serves one lease."""

    def __init__(self, endpoints: Sequence[str]) -> None:
        self.seen_revision = 0
        self._name: str | None = None
        # Calls go to the first connection. Only a failed or overdue call changes the order.
        self._connections = [Connection(endpoint) for endpoint in endpoints]

    async def __aenter__(self) -> Self:
        """Asks every reachable node for its cluster, so that a wrong endpoint shows before the first acquire."""
        request = pb.GetRequest(domain="probe", freshness=pb.FRESHNESS_LOCAL)

        async def probe(connection: Connection) -> pb.ResponseHeader | None:
            with suppress(AioRpcError):
                reply = await connection.call(lambda stub: stub.Get(request, timeout=PROBE_SECONDS))
                return reply.response.header
            return None

        try:
            for header in await asyncio.gather(*map(probe, self._connections)):
                if header is not None:
                    self._note(header)
        except BaseException:
            await self.__aexit__()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        for connection in self._connections:
            await connection.retire()

    async def call[R: Response](self, send: Send[R], *, overdue: float) -> Reply[R]:
        """Repeats a call unchanged until a node responds. Limit the total time with asyncio.timeout().

        The next node is tried after an error, or after `overdue` seconds. An overdue attempt stays open, because on a
        slow network every attempt is overdue. Raises AioRpcError if a retry cannot help.
        """
        attempts: set[asyncio.Task[Reply[R] | None]] = set()
        try:
            while True:
                latest = asyncio.create_task(self._attempt(self._connections[0], send))
                attempts.add(latest)
                overdue_at = now() + overdue
                while latest in attempts and (left := overdue_at - now()) > 0:
                    done, attempts = await asyncio.wait(attempts, timeout=left, return_when=asyncio.FIRST_COMPLETED)
                    for attempt in done:
                        if (reply := attempt.result()) is not None:
                            return reply
                await self._change_node(is_overdue=latest in attempts)
        finally:
            for attempt in attempts:
                attempt.cancel()

    async def _attempt[R: Response](self, connection: Connection, send: Send[R]) -> Reply[R] | None:
        """Returns None when it is time for a retry."""
        try:
            reply = await connection.call(send)
        except AioRpcError as error:
            if (delay := retry_delay(error)) is None:
                raise
            await asyncio.sleep(delay)
            return None
        self._note(reply.response.header)
        return reply

    async def _change_node(self, *, is_overdue: bool) -> None:
        old = self._connections.pop(0)
        is_silent = is_overdue and now() - old.heard_at > SILENCE_SECONDS
        self._connections.append(Connection(old.endpoint) if is_silent else old)
        if is_silent:
            await old.retire()

    def _note(self, header: pb.ResponseHeader) -> None:
        self._name = self._name or header.cluster
        if header.cluster != self._name:
            raise MixedClustersError(f"the endpoints belong to two clusters, {self._name} and {header.cluster}")
        self.seen_revision = max(self.seen_revision, header.revision)
