"""The client side of the Pipeline RPC."""

import asyncio
import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from google.protobuf.message import DecodeError, Message

from ._errors import Outcome
from ._grpc.call import DENIED, TIMED_OUT, UNREADABLE, Failure
from ._grpc.channel import Channel
from ._threads import resolve
from .v1 import lease_pb2 as pb

FIELDS: dict[type[Message], str] = {
    pb.AcquireRequest: "acquire",
    pb.RenewRequest: "renew",
    pb.ReleaseRequest: "release",
    pb.WithdrawRequest: "withdraw",
}
"""The requests that a stream can carry, with their field in an operation and in its result."""

# These are a node's limits on the waiting acquires of a stream, and on the operations of a message.
_MAX_OPEN = 10_000
_MAX_BATCH = 1_000
_BATCH_BYTES = 256 * 1024
_MAX_ID = 2**32 - 1
# A stream ends after this many idle seconds.
_IDLE = 1.0
# One timer checks all deadlines, because a gRPC deadline would end the stream. It sleeps until `_QUIET` before the
# first one, and then runs at intervals between these two, in seconds.
_MIN_CHECK = 0.025
_MAX_CHECK = 0.1
# A long poll ends just before its deadline, so a busy client or node easily misses that, and retries would add load.
# Operations get `_GRACE` more seconds, unless the client has listened for `_QUIET` seconds and heard nothing.
_GRACE = 1.0
_QUIET = 0.25


@dataclass(slots=True)
class _Operation:
    request: Message
    name: str | None
    deadline: float
    result: asyncio.Future[Any]


class PipelineStream:
    """Sends the operations that start together as one message. Only the engine's thread uses a stream."""

    def __init__(self, channel: Channel, token: str | None, on_end: Callable[[PipelineStream], object]) -> None:
        self.names: dict[str | None, int] = {}
        """The number of open operations on each domain or semaphore. Unordered ones have no name."""
        self._token = token
        self._on_end = on_end
        self._loop = asyncio.get_running_loop()
        self._open: dict[int, _Operation] = {}
        self._last_id = 0
        self._flushed_id = 0
        self._busy_at = -math.inf
        self._responded = False
        self._retired = False
        self._call = channel.start("Pipeline", token, self._receive)
        self._timer = self._loop.call_later(_IDLE, self._check)

    def accepts(self, token: str | None) -> bool:
        """Whether the stream takes another operation. A stream keeps the identity with which it was opened."""
        return not self._retired and token == self._token and len(self._open) < _MAX_OPEN and self._last_id < _MAX_ID

    def send(self, request: Message, name: str | None, timeout: float) -> asyncio.Future[Any]:
        """Returns the future response or `Failure`. After the send, a cancellation only discards the result."""
        if self._last_id == self._flushed_id:
            self._loop.call_soon(self._flush)
        self._last_id += 1
        deadline = self._loop.time() + timeout
        if not self._open or deadline - _QUIET < self._timer.when():
            self._check_at(deadline - _QUIET)
        result = self._loop.create_future()
        self._open[self._last_id] = _Operation(request, name, deadline, result)
        self.names[name] = self.names.get(name, 0) + 1
        return result

    def _flush(self) -> None:
        batch, size, now = pb.PipelineRequest(), 0, self._loop.time()
        for number in range(self._flushed_id + 1, self._last_id + 1):
            operation = self._open.get(number)
            if operation is None or operation.result.cancelled():
                self._finish(number, None)
                continue
            added = batch.operations.add(id=number, timeout_ms=max(1, math.ceil(1000 * (operation.deadline - now))))
            getattr(added, FIELDS[type(operation.request)]).CopyFrom(operation.request)
            if operation.name is None:
                added.unordered = True
            size += added.ByteSize()
            if size >= _BATCH_BYTES or len(batch.operations) == _MAX_BATCH:
                self._call.write(batch.SerializeToString())
                batch, size = pb.PipelineRequest(), 0
        if size:
            self._call.write(batch.SerializeToString())
        self._flushed_id = self._last_id

    def _receive(self, data: bytes | Failure) -> None:
        if isinstance(data, Failure):
            self.fail_all(data)
            self._on_end(self)
            return
        self._responded, self._busy_at = True, self._loop.time()
        try:
            message = pb.PipelineResponse.FromString(data)
        except DecodeError:
            self.fail_all(UNREADABLE)
            return
        header = message.header
        for result in message.results:
            if (operation := self._open.get(result.id)) is None:
                continue
            field = FIELDS[type(operation.request)]
            if result.HasField(field):
                response = getattr(result, field)
                response.header.CopyFrom(header)
                self._finish(result.id, response)
            else:
                self._finish(result.id, _failure(result.error) if result.HasField("error") else UNREADABLE)

    def fail_all(self, failure: Failure) -> None:
        self._retired = True
        # A status describes the stream. Only the denial of a new stream shows that none of its operations has run.
        if self._responded or failure.reason not in DENIED:
            failure = replace(failure, outcome="unknown")
        # A proxy has forwarded this stream, so its status must not pass for a rejection of the method.
        if self._responded and not failure.reason:
            failure = replace(failure, status="UNAVAILABLE")
        for number in list(self._open):
            self._finish(number, failure)

    def _finish(self, number: int, result: Message | Failure | None) -> None:
        if operation := self._open.pop(number, None):
            if others := self.names.pop(operation.name) - 1:
                self.names[operation.name] = others
            resolve(operation.result, result)
            if not self._open:
                self._check_at(self._loop.time() + (0 if self._retired else _IDLE))

    def _check_at(self, time: float) -> None:
        self._timer.cancel()
        self._timer = self._loop.call_at(max(time, self._loop.time()), self._check)

    def _check(self) -> None:
        now = self._loop.time()
        was_blocked = now - self._timer.when() > _QUIET - _MAX_CHECK
        if was_blocked:
            self._busy_at = now
        overdue_at = now - _GRACE if now - self._busy_at < _QUIET else now
        for number in [number for number, each in self._open.items() if each.deadline <= overdue_at]:
            # A proxy may have tied the stream to a node that hangs.
            self._retired = True
            self._finish(number, TIMED_OUT)
        if not self._open:
            self._retired = True
            self._timer.cancel()
            self._call.cancel()
            return
        due_at = min(each.deadline for each in self._open.values())
        interval = min(max(due_at - now, _MIN_CHECK), _MAX_CHECK)
        self._check_at(max(now + interval, due_at - _QUIET))


def _failure(error: pb.OperationError) -> Failure:
    outcome: Outcome = "unknown" if error.outcome_unknown else "not-done"
    may_retry = error.retry_delay_ms > 0 and not error.permanent
    delay = error.retry_delay_ms / 1000 if may_retry else None
    return Failure("UNKNOWN", error.message, error.reason, outcome, delay, error.revision)
