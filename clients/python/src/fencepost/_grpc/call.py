"""One call in gRPC's format: its headers, its length-prefixed messages and its status."""

import math
import struct
from collections.abc import Callable
from dataclasses import dataclass
from enum import Flag, auto
from urllib.parse import unquote_to_bytes

from .._errors import Outcome
from .._threads import Loop

_PREFIX = struct.Struct(">BI")
# This is the default of every gRPC library, so the nodes stay below it.
MAX_MESSAGE = 4 * 1024 * 1024
_STATUSES = {
    b"0": "OK",
    b"1": "CANCELLED",
    b"3": "INVALID_ARGUMENT",
    b"4": "DEADLINE_EXCEEDED",
    b"5": "NOT_FOUND",
    b"6": "ALREADY_EXISTS",
    b"7": "PERMISSION_DENIED",
    b"8": "RESOURCE_EXHAUSTED",
    b"9": "FAILED_PRECONDITION",
    b"10": "ABORTED",
    b"11": "OUT_OF_RANGE",
    b"12": "UNIMPLEMENTED",
    b"13": "INTERNAL",
    b"14": "UNAVAILABLE",
    b"15": "DATA_LOSS",
    b"16": "UNAUTHENTICATED",
}
# A proxy's own response may have only an HTTP status.
_HTTP_STATUSES = {
    400: "INTERNAL",
    401: "UNAUTHENTICATED",
    403: "PERMISSION_DENIED",
    404: "UNIMPLEMENTED",
    **dict.fromkeys((429, 502, 503, 504), "UNAVAILABLE"),
}


class Cause(Flag):
    """Why a connection has failed, if that points to a wrong setting. Each address of a name may add one."""

    OTHER = 0
    REFUSED = auto()
    CLOSED_BY_PEER = auto()
    HTTP1 = auto()
    UNTRUSTED = auto()


@dataclass(frozen=True)
class Failure:
    """The end of a call without the expected response."""

    status: str
    """The name of the gRPC status code."""
    details: str
    reason: str = ""
    """A node's stable name for the error, or empty if the error comes from gRPC. See `ClusterError` for the rest."""
    outcome: Outcome = "unknown"
    retry_delay: float | None = None
    revision: int = 0
    causes: Cause = Cause.OTHER


TIMED_OUT = Failure("DEADLINE_EXCEEDED", "no response in time")
UNREADABLE = Failure("INTERNAL", "the response cannot be decoded")
CANCELLED = Failure("CANCELLED", "the call was cancelled")
SOCKET_CLOSED = Failure("UNAVAILABLE", "Socket closed", causes=Cause.CLOSED_BY_PEER)
DENIED = {"UNAUTHENTICATED", "PERMISSION_DENIED"}

type Receive = Callable[[bytes | Failure], object]


class Call:
    """A call with a timeout is unary, and `receive` gets its response or a `Failure`.

    For a stream, `receive` gets each message and then one `Failure`.
    """

    def __init__(
        self, loop: Loop, method: str, token: str | None, receive: Receive, request: bytes | None, timeout: float | None
    ) -> None:
        self.stream_id = 0
        self.ended = False
        self.unsent = bytearray()
        self._is_unary = timeout is not None
        self.has_one_request = request is not None
        self.may_renew = method in ("Renew", "Pipeline")
        self.on_change: Callable[[Call], object] = lambda _: None
        """Tells the channel or connection that has the call about a write or the end."""
        self.on_draining: Callable[[], object] = lambda: None
        """Tells the caller that the call continues on a connection that takes no new ones."""
        self._loop = loop
        self._method = method
        self._token = token
        self._receive = receive
        self._deadline = None if timeout is None else loop.call_later(timeout, self.end, TIMED_OUT)
        self._metadata: dict[bytes, bytes] = {}
        self._partial = bytearray()
        self._response: bytes | Failure = UNREADABLE
        if request is not None:
            self.write(request)

    def write(self, message: bytes) -> None:
        if not self.ended:
            self.unsent += _PREFIX.pack(0, len(message)) + message
            self.on_change(self)

    def cancel(self) -> None:
        self.end(CANCELLED)

    def end(self, result: bytes | Failure) -> None:
        if not self.ended:
            self.ended = True
            if self._deadline:
                self._deadline.cancel()
            self._loop.call_next(self._receive, result)
            self.on_change(self)

    def headers(self, scheme: bytes, authority: bytes) -> list[tuple[bytes, bytes]]:
        headers = [
            (b":method", b"POST"),
            (b":scheme", scheme),
            (b":authority", authority),
            (b":path", f"/fencepost.v1.LeaseService/{self._method}".encode()),
            (b"content-type", b"application/grpc"),
            (b"te", b"trailers"),
            (b"user-agent", b"grpc-python-fencepost"),
        ]
        if self._deadline:
            left = max(1, math.ceil(1000 * (self._deadline.when() - self._loop.time())))
            headers.append((b"grpc-timeout", b"%dm" % left))
        if self._token is not None:
            headers.append((b"authorization", f"Bearer {self._token}".encode()))
        return headers

    def on_headers(self, headers: dict[bytes, bytes]) -> None:
        self._metadata.update(headers)
        is_grpc = self._metadata.get(b"content-type", b"").startswith(b"application/grpc")
        if not is_grpc or self._number(b":status") != 200:
            self.on_stream_end()

    def on_data(self, data: bytes) -> None:
        partial = self._partial
        partial += data
        while len(partial) >= _PREFIX.size and not self.ended:
            compressed, size = _PREFIX.unpack_from(partial)
            end = _PREFIX.size + size
            if compressed:
                self.end(UNREADABLE)
            elif size > MAX_MESSAGE:
                self.end(Failure("RESOURCE_EXHAUSTED", f"a response has {size} bytes, over the limit of {MAX_MESSAGE}"))
            elif len(partial) < end:
                return
            else:
                message = bytes(partial[_PREFIX.size : end])
                del partial[:end]
                if self._is_unary:
                    self._response = message
                else:
                    self._receive(message)

    def on_stream_end(self) -> None:
        code = self._metadata.get(b"grpc-status")
        if code is None:
            http = self._number(b":status") or 0
            details = f"the response has HTTP status {http} and no gRPC status"
            self.end(Failure(_HTTP_STATUSES.get(http, "UNKNOWN"), details))
        elif (status := _STATUSES.get(code, "UNKNOWN")) != "OK":
            self.end(self._failure(status))
        else:
            self.end(self._response if self._is_unary else Failure("UNAVAILABLE", "the node ended the stream"))

    def _failure(self, status: str) -> Failure:
        is_permanent = self._text(b"fencepost-permanent") == "true"
        delay = None if is_permanent else self._number(b"retry-delay-ms")
        return Failure(
            status,
            self._text(b"grpc-message"),
            self._text(b"fencepost-reason"),
            "not-done" if self._text(b"fencepost-outcome") == "not-done" else "unknown",
            None if delay is None else delay / 1000,
            self._number(b"fencepost-revision") or 0,
        )

    def _text(self, name: bytes) -> str:
        return unquote_to_bytes(self._metadata.get(name, b"")).decode(errors="replace")

    def _number(self, name: bytes) -> int | None:
        value = self._metadata.get(name, b"")
        return int(value) if value.isdigit() else None
