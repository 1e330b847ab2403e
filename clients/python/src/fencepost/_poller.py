"""Lets the engine's thread wait for its sockets and for other threads.

The module `selectors` does not fit: gevent patches it, and a forked child would share an epoll instance.
"""

import contextlib
import os
import select
from collections.abc import Callable

from . import _clock
from ._errors import UnreachableError
from ._fork import NO_SIGPIPE, Socket, this_process
from ._gevent import native

# A busy loop looks at its sockets this often, in seconds. Each look gives up the interpreter's lock, and a thread that
# computes then keeps that lock for as long.
_BUSY_INTERVAL = 0.005
_READ, _WRITE = getattr(select, "POLLIN", 1), getattr(select, "POLLOUT", 4)


class Poller:
    """Any thread may call `wake`."""

    def __init__(self) -> None:
        try:
            self._wake_sender, self._wake_receiver = this_process().open_pair()
        except OSError as error:
            raise UnreachableError(f"The client cannot open a socket: {error}. Check `ulimit -n`.") from None
        self._pid = os.getpid()
        self._poll = native("select", "poll")() if hasattr(select, "poll") else _Select()
        self._callbacks: dict[int, Callable[[], object]] = {}
        self._polled_at = 0.0
        self._woken = False
        self._wait: object = None
        """Identifies the current wait, if there is one."""
        self._ended_wait: object = None
        self.watch(self._wake_receiver, lambda: self._wake_receiver.recv(4096))

    def watch(self, sock: Socket, callback: Callable[[], object], writable: bool = False) -> None:
        """Reports `callback` while the socket is readable or broken, and optionally while it is writable."""
        self._callbacks[sock.fileno()] = callback
        self._poll.register(sock.fileno(), _READ | _WRITE if writable else _READ)

    def discard(self, sock: Socket) -> None:
        """Stops watching the socket, and closes it."""
        if self._callbacks.pop(sock.fileno(), None):
            self._poll.unregister(sock.fileno())
        this_process().close_socket(sock)

    def wait(self, timeout: float | None) -> list[Callable[[], object]]:
        """Returns the callbacks of the ready sockets."""
        if timeout == 0 and _clock.monotonic() - self._polled_at < _BUSY_INTERVAL:
            self._woken = False
            return []
        self._wait = None if timeout == 0 else object()
        timeout_ms = None if timeout is None else timeout * 1000
        ready = self._poll.poll(0 if self._woken else timeout_ms)
        self._wait, self._woken, self._polled_at = None, False, _clock.monotonic()
        return [self._callbacks[descriptor] for descriptor, _ in ready]

    def wake(self) -> None:
        """Ends the current or the next wait."""
        self._woken = True
        if (wait := self._wait) and wait is not self._ended_wait and self._pid == os.getpid():
            with contextlib.suppress(OSError):
                self._wake_sender.send(b"\0", NO_SIGPIPE)
            # The record comes last, so that an interrupt before the send cannot suppress the next one.
            self._ended_wait = wait

    def close(self) -> None:
        self.discard(self._wake_sender)
        self.discard(self._wake_receiver)


class _Select:
    """Stands in for `select.poll`, which Windows lacks."""

    def __init__(self) -> None:
        self._events: dict[int, int] = {}
        self.register, self.unregister = self._events.__setitem__, self._events.pop

    def poll(self, milliseconds: float | None) -> list[tuple[int, int]]:
        writers = [descriptor for descriptor, events in self._events.items() if events & _WRITE]
        # Windows reports a failed connect only as an exceptional condition.
        ready = native("select", "select")(list(self._events), writers, writers, milliseconds and milliseconds / 1000)
        return [(descriptor, 0) for descriptor in set().union(*ready)]
