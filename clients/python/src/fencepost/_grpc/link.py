"""The bytes of one TCP connection, with or without TLS."""

import _socket
import contextlib
import os
import ssl
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from .._fork import NO_SIGPIPE, this_process
from .._threads import Loop
from .call import SOCKET_CLOSED, Cause, Failure
from .tls import TlsSession, UntrustedError

_READ_BYTES = 64 * 1024

type Address = tuple[int, Any]
"""An address family and a socket address."""


@dataclass(frozen=True)
class Target:
    address: str
    """`host:port`, with an IPv6 address in brackets."""
    tls: ssl.SSLContext | None
    pings: bool = True
    """Whether a silent connection gets a ping, and is closed without a response to it."""
    turn: int = 0
    """How many addresses of the name a connection skips. Turn 0 keeps the system's order."""

    @property
    def host(self) -> str:
        return self.address.rpartition(":")[0].strip("[]").replace("%25", "%")

    @property
    def port(self) -> int:
        return int(self.address.rpartition(":")[2])


class Link:
    """No method blocks. The constructor raises `OSError`, and later errors go to `fail`, which must close the link."""

    def __init__(
        self, loop: Loop, target: Target, to: Address, receive: Callable[[bytes], None], fail: Callable[[Failure], None]
    ) -> None:
        self.accepted = False
        """Whether TCP's own handshake is complete."""
        self._poller = loop.poller
        self._receive = receive
        self._fail = fail
        self._tls = TlsSession(target.tls, target.host) if target.tls else None
        self._unsent = bytearray()
        self._blocked = True
        """Whether the socket is still connecting, or its buffer is full."""
        self._socket = this_process().open_socket(to[0])
        try:
            self._socket.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
            with contextlib.suppress(BlockingIOError, InterruptedError):
                self._socket.connect(to[1])
        except OSError:
            self.close()
            raise
        self._poller.watch(self._socket, self._on_ready, writable=True)

    def send(self, data: bytes) -> None:
        try:
            self._unsent += self._tls.encrypt(data) if self._tls else data
        except OSError as error:
            self._fail(failure_of(error))
            return
        if self._unsent and not self._blocked:
            self._write()

    def close(self) -> None:
        self._poller.discard(self._socket)

    def _write(self) -> None:
        try:
            sent_bytes = self._socket.send(self._unsent, NO_SIGPIPE)
            del self._unsent[:sent_bytes]
        except BlockingIOError:
            pass
        except OSError:
            # A read reports the end too, but only after the peer's last responses or its TLS alert.
            self._unsent.clear()
        is_blocked = bool(self._unsent)
        if is_blocked != self._blocked:
            self._blocked = is_blocked
            self._poller.watch(self._socket, self._on_ready, self._blocked)

    def _on_ready(self) -> None:
        try:
            if self._blocked:
                if code := self._socket.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR):
                    raise OSError(code, os.strerror(code))
                self.accepted = True
                self._write()
            received = self._socket.recv(_READ_BYTES)
            data = self._tls.decrypt(received) if self._tls else received
        except BlockingIOError:
            return
        except OSError as error:
            self._fail(failure_of(error))
            return
        if data:
            self._receive(data)
        if not received or (self._tls and self._tls.closed_by_peer):
            self._fail(SOCKET_CLOSED)
        elif not data:
            self.send(b"")


def failure_of(error: Exception) -> Failure:
    # Windows words the first two errors differently.
    if isinstance(error, ConnectionRefusedError):
        return Failure("UNAVAILABLE", "Connection refused", causes=Cause.REFUSED)
    if isinstance(error, ConnectionError):
        return Failure("UNAVAILABLE", "Connection reset by peer", causes=Cause.CLOSED_BY_PEER)
    details = getattr(error, "strerror", None) or str(error)
    return Failure("UNAVAILABLE", details, causes=Cause.UNTRUSTED if isinstance(error, UntrustedError) else Cause.OTHER)
