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


class GrpcChannel:
    """A `Channel` in this process."""

    def __init__(self, target: Target) -> None:
        self._streams: set[object] = set()
        """A fork drops the reading threads. These references keep gRPC's finalizers from running in the child."""
        name = f"dns:///{target.address}"
        if target.pems is None:
            self._channel = grpc.insecure_channel(name, _OPTIONS)
        else:
            self._channel = grpc.secure_channel(name, grpc.ssl_channel_credentials(*target.pems), _OPTIONS)

    def start(self, call: Call, done: Done) -> Callable[[], object]:
        path, metadata = f"{_SERVICE}/{call.method}", _metadata(call.token)
        rpc = self._channel.unary_unary(path).future(call.request, _Timeout(call.timeout), metadata)
        rpc.add_done_callback(lambda _: done(rpc.result() if rpc.code() == grpc.StatusCode.OK else _failure(rpc)))
        return lambda: rpc.cancel()

    def open_stream(self, token: str | None, receive: Done, watch: bytes | None = None) -> Write:
        outbox: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()
        if watch is None:
            rpc = self._channel.stream_stream(f"{_SERVICE}/Pipeline")(iter(outbox.get, None), None, _metadata(token))
        else:
            rpc = self._channel.unary_stream(f"{_SERVICE}/Watch")(watch, None, _metadata(token))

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

    def close(self) -> None:
        self._channel.close()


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
