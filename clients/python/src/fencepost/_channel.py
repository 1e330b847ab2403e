"""One gRPC connection. No other module calls gRPC."""

import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

import grpc

from . import _clock
from .v1 import lease_pb2 as pb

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
    trailers: dict[str, Any] = field(default_factory=dict)


Done = Callable[[bytes | Failure], None]


class Channel(Protocol):
    def start(self, call: Call, done: Done) -> Callable[[], object]:
        """Starts a call and returns a function that cancels it. `done` runs at most once, on any thread.

        The result of a Watch is its first message that may concern the lease whose domain is the watched prefix.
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
        name = f"dns:///{target.address}"
        if target.pems is None:
            self._channel = grpc.insecure_channel(name, _OPTIONS)
        else:
            self._channel = grpc.secure_channel(name, grpc.ssl_channel_credentials(*target.pems), _OPTIONS)

    def start(self, call: Call, done: Done) -> Callable[[], object]:
        path = f"/fencepost.v1.LeaseService/{call.method}"
        metadata = () if call.token is None else (("authorization", f"Bearer {call.token}"),)
        if call.method == "Watch":
            rpc = self._channel.unary_stream(path)(call.request, _Timeout(call.timeout), metadata)
            domain = pb.WatchRequest.FromString(call.request).prefix
            threading.Thread(
                target=lambda: done(_first_change(rpc, domain)), name="fencepost-watch", daemon=True
            ).start()
        else:
            rpc = self._channel.unary_unary(path).future(call.request, _Timeout(call.timeout), metadata)
            rpc.add_done_callback(lambda _: done(rpc.result() if rpc.code() == grpc.StatusCode.OK else _failure(rpc)))
        return lambda: rpc.cancel()

    def close(self) -> None:
        self._channel.close()


def _first_change(stream: Any, domain: str) -> bytes | Failure:
    try:
        for data in stream:
            message = pb.WatchResponse.FromString(data)
            changed = {
                name for each in message.events.events for name in (each.granted.domain, each.ended.lease.domain)
            }
            if domain in changed or message.HasField("compacted"):
                return bytes(data)
    except (grpc.RpcError, ValueError):
        # gRPC raises ValueError for a read on a closed channel.
        pass
    return _failure(stream)


def _failure(rpc: Any) -> Failure:
    if rpc.cancelled():
        return Failure("CANCELLED", "the call was cancelled")
    return Failure(rpc.code().name, rpc.details() or "", dict(rpc.trailing_metadata() or ()))
