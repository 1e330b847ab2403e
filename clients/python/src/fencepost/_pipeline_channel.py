"""Sends each call of one connection on a Pipeline stream, or as a unary call."""

import asyncio
from collections.abc import Callable
from typing import Any

from google.protobuf.message import DecodeError, Message

from . import _times
from ._grpc.call import TIMED_OUT, UNREADABLE, Failure
from ._grpc.channel import Channel
from ._pipeline_stream import FIELDS, PipelineStream
from ._threads import resolve
from .v1 import lease_pb2 as pb

# A stream takes longer to open than a unary call. While none is open, this many operations a second are unary.
_LONE_CALLS = 2
# A node runs a stream's operations on one name one after another, each with its own disk write. Those beyond this
# number are unordered, and run concurrently. As unary calls, they would use up the streams that a proxy allows.
_MAX_PER_NAME = 8
# Every release has Pipeline, but a proxy may forward only the methods on its list.
_NOT_FORWARDED = {"UNIMPLEMENTED", "PERMISSION_DENIED"}


class PipelineChannel:
    """Only the engine's thread uses this class."""

    def __init__(self, channel: Channel) -> None:
        self._channel = channel
        self._streams: list[PipelineStream] = []
        self._has_pipeline = True
        self._unary: set[asyncio.Future[bytes | Failure]] = set()
        self._watches: set[asyncio.Queue[bytes | Failure]] = set()
        self._lone_calls_at: list[float] = []

    async def send[M: Message](
        self, request: Message, kind: type[M], timeout: float, token: str | None, *, unary: bool
    ) -> M | Failure:
        if not unary and self._has_pipeline and type(request) in FIELDS and not self._take_lone_call():
            stream, name = self._stream_for(token), _name_of(request)
            is_crowded = stream.names.get(name, 0) >= _MAX_PER_NAME
            result: M | Failure = await stream.send(request, None if is_crowded else name, timeout)
            if not isinstance(result, Failure) or result.reason or result.status not in _NOT_FORWARDED:
                return result
            self._has_pipeline = False
        return await self._send_unary(request, kind, timeout, token)

    async def watch(
        self, request: pb.WatchRequest, token: str | None, receive: Callable[[pb.WatchResponse], bool]
    ) -> Failure | None:
        """Reads a watch until it fails or `receive` returns False."""
        loop = asyncio.get_running_loop()
        inbox: asyncio.Queue[bytes | Failure] = asyncio.Queue()
        call = self._channel.start("Watch", token, inbox.put_nowait, request.SerializeToString())
        self._watches.add(inbox)
        try:
            while True:
                silence = loop.call_later(_times.WATCH_SILENCE, inbox.put_nowait, TIMED_OUT)
                data = await inbox.get()
                silence.cancel()
                if isinstance(data, Failure):
                    return data
                if not receive(pb.WatchResponse.FromString(data)):
                    return None
                # A backlog of messages must not delay the renewals.
                await asyncio.sleep(0)
        except DecodeError:
            return UNREADABLE
        finally:
            self._watches.remove(inbox)
            call.cancel()

    def fail_all(self, failure: Failure) -> None:
        for stream in self._streams:
            stream.fail_all(failure)
        for reply in self._unary:
            resolve(reply, failure)
        for inbox in self._watches:
            inbox.put_nowait(failure)

    def is_connecting(self) -> bool:
        return self._channel.is_connecting()

    def close(self) -> None:
        self._channel.close()

    def _take_lone_call(self) -> bool:
        if self._streams:
            return False
        now = asyncio.get_running_loop().time()
        self._lone_calls_at = [*(at for at in self._lone_calls_at if now - at < 1), now]
        return len(self._lone_calls_at) <= _LONE_CALLS

    def _stream_for(self, token: str | None) -> PipelineStream:
        for stream in self._streams:
            if stream.accepts(token):
                return stream
        self._streams.append(PipelineStream(self._channel, token, self._streams.remove))
        return self._streams[-1]

    async def _send_unary[M: Message](
        self, request: Message, kind: type[M], timeout: float, token: str | None
    ) -> M | Failure:
        loop = asyncio.get_running_loop()
        reply: asyncio.Future[bytes | Failure] = loop.create_future()
        method, data = kind.__name__.removesuffix("Response"), request.SerializeToString()
        call = self._channel.start(method, token, lambda result: resolve(reply, result), data, timeout)
        self._unary.add(reply)
        try:
            result = await reply
            return result if isinstance(result, Failure) else kind.FromString(result)
        except DecodeError:
            # The transport rejects a response without a header.
            return kind()
        finally:
            self._unary.remove(reply)
            call.cancel()


def _name_of(request: Any) -> str | None:
    """Returns the domain or semaphore by which a node orders the operation, or None if it needs no order.

    In order, each slot of a semaphore and each reader of a domain would cost a commit of its own, and a renewal
    would wait for the acquires of its domain.
    """
    if isinstance(request, pb.AcquireRequest):
        if request.wait_ms and (request.slots > 1 or request.shared):
            return None
    elif isinstance(request, pb.ReleaseRequest):
        request = request.lease
        if "#" in request.domain:
            return None
    elif isinstance(request, pb.RenewRequest):
        return None
    return str(request.domain).partition("#")[0]
