"""One gRPC connection. No other module calls gRPC."""

import contextlib
import queue
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

import grpc

from . import _clock
from ._errors import Outcome
from ._threads import Latch, native

_SERVICE = "/fencepost.v1.LeaseService"
_OPTIONS = (
    ("grpc.enable_retries", 0),
    ("grpc.service_config_disable_resolution", 1),
    # A shared pool would give a new channel the old connection.
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_http_proxy", 0),
    ("grpc.keepalive_time_ms", 20_000),
    ("grpc.keepalive_timeout_ms", 5_000),
)


@dataclass(frozen=True)
class Target:
    address: str
    pems: tuple[bytes | None, ...] | None = field(repr=False)
    """The CAs, the key and the certificate, or None without TLS."""


@dataclass(frozen=True)
class Call:
    method: str
    request: bytes
    timeout: float
    token: str | None = field(repr=False)


@dataclass(frozen=True)
class Failure:
    """A call that ended without a response message."""

    status: str
    """The name of the gRPC status code."""
    details: str
    reason: str = ""
    """A node's stable name for the error, or empty if the error comes from gRPC. See `ClusterError` for the rest."""
    outcome: Outcome = "unknown"
    retry_delay: float | None = None
    revision: int = 0


TIMED_OUT = Failure("DEADLINE_EXCEEDED", "no response in time")
UNREADABLE = Failure("INTERNAL", "the response cannot be decoded")
DENIED = {"UNAUTHENTICATED", "PERMISSION_DENIED"}

Done = Callable[[bytes | Failure], None]
Write = Callable[[bytes | None], object]


class Channel(Protocol):
    def start(self, call: Call, done: Done) -> Callable[[], object]:
        """Starts a call and returns a function that cancels it. `done` runs at most once, on any thread."""

    def open_stream(self, token: str | None, receive: Done, watch: bytes | None = None) -> Write:
        """Starts a Pipeline, or a Watch with the request `watch`.

        The returned function writes a message without blocking. None cancels the stream, and must be the last write.

        `receive` runs on any thread, with each message and then with one `Failure`.
        """

    def close(self) -> None:
        """Closes the connection and cancels its calls."""


class _Timeout(float):
    """gRPC adds a timeout to `time.time()`, which a test may fake, and compares the sum with the real time."""

    def __radd__(self, _: float) -> float:
        return _clock.unix_time() + float(self)


class GrpcChannels:
    """The open channels of one process."""

    def __init__(self) -> None:
        self.lock = native("_thread", "RLock")()
        """No call starts while another thread holds this lock."""
        self.all: set[GrpcChannel] = set()

    def end_calls(self, grace: float) -> None:
        """Leaves no thread inside gRPC. Short calls get `grace` seconds to finish. The caller holds the lock."""
        deadline = _clock.monotonic() + grace
        for channel in self.all.copy():
            channel.end_calls(deadline)


class GrpcChannel:
    """A `Channel` in this process."""

    def __init__(self, target: Target, owner: GrpcChannels) -> None:
        self._target = target
        self._owner = owner
        self._calls: dict[Latch, Call] = {}
        self._streams: set[object] = set()
        """A fork drops the reading threads. These references keep gRPC's finalizers from running in the child."""
        self._has_streamed = False
        with owner.lock:
            self._channel = _connect(target)
            owner.all.add(self)

    def start(self, call: Call, done: Done) -> Callable[[], object]:
        path, metadata, ended = f"{_SERVICE}/{call.method}", _metadata(call.token), Latch()

        def finish(_: object) -> None:
            del self._calls[ended]
            ended.set()
            done(rpc.result() if rpc.code() == grpc.StatusCode.OK else _failure(rpc))

        with self._owner.lock:
            rpc = self._channel.unary_unary(path).future(call.request, _Timeout(call.timeout), metadata)
            self._calls[ended] = call
        rpc.add_done_callback(finish)
        return lambda: rpc.cancel()

    def open_stream(self, token: str | None, receive: Done, watch: bytes | None = None) -> Write:
        outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        metadata = _metadata(token)
        with self._owner.lock:
            self._has_streamed = True
            if watch is None:
                rpc = self._channel.stream_stream(f"{_SERVICE}/Pipeline")(iter(outbox.get, None), None, metadata)
            else:
                rpc = self._channel.unary_stream(f"{_SERVICE}/Watch")(watch, None, metadata)

        def read() -> None:
            # gRPC raises ValueError for a read on a closed channel.
            with contextlib.suppress(grpc.RpcError, ValueError):
                for data in rpc:
                    receive(data)
            # A thread of gRPC waits for the next message to write.
            outbox.put(None)
            ended = rpc.code() == grpc.StatusCode.OK
            receive(Failure("UNAVAILABLE", "the node ended the stream") if ended else _failure(rpc))
            self._streams.discard(rpc)

        def write(data: bytes | None) -> None:
            outbox.put(data)
            # A node that hangs would never end the stream, and its threads would stay.
            if data is None:
                rpc.cancel()

        self._streams.add(rpc)
        threading.Thread(
            target=read, name="fencepost-pipeline" if watch is None else "fencepost-watch", daemon=True
        ).start()
        return write

    def end_calls(self, deadline: float) -> None:
        """Cancels the streams, the acquires, and the other calls that outlast `deadline`. The next call reconnects."""
        for ended, call in self._calls.copy().items():
            if call.method != "Acquire":
                ended.wait(max(deadline - _clock.monotonic(), 0))
        if self._calls or self._has_streamed:
            # The new channel comes first, because gRPC would begin to shut down without one.
            old, self._channel, self._has_streamed = self._channel, _connect(self._target), False
            # Unlike a cancellation, a close waits for gRPC's polling thread.
            old.close()

    def close(self) -> None:
        with self._owner.lock:
            self._owner.all.discard(self)
            self._channel.close()


def _connect(target: Target) -> Any:
    name = f"dns:///{target.address}"
    if target.pems is None:
        return grpc.insecure_channel(name, _OPTIONS)
    return grpc.secure_channel(name, grpc.ssl_channel_credentials(*target.pems), _OPTIONS)


def _metadata(token: str | None) -> tuple[tuple[str, str], ...]:
    return () if token is None else (("authorization", f"Bearer {token}"),)


def _failure(rpc: Any) -> Failure:
    if rpc.cancelled():
        return Failure("CANCELLED", "the call was cancelled")
    trailers = dict(rpc.trailing_metadata() or ())
    delay = trailers.get("retry-delay-ms")
    return Failure(
        rpc.code().name,
        rpc.details() or "",
        trailers.get("fencepost-reason", ""),
        "not-done" if trailers.get("fencepost-outcome") == "not-done" else "unknown",
        None if delay is None else int(delay) / 1000,
        int(trailers.get("fencepost-revision", 0)),
    )
