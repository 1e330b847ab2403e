"""The state that a fork invalidates. A child closes its copies of the parent's sockets, and never uses them."""

import _socket
import contextlib
import os
import socket

from ._gevent import native

# The unpatched class. gevent's sockets belong to a hub, and the engine's thread has none.
Socket = _socket.socket

# A program may have restored the default action of SIGPIPE, which ends the process.
NO_SIGPIPE = getattr(_socket, "MSG_NOSIGNAL", 0)
# A fork waits at most this many seconds for `no_fork`, because a finalizer may block the thread that holds it.
_MAX_DELAY = 1.0


class Process:
    def __init__(self) -> None:
        self.pid = os.getpid()
        self.lock = native("_thread", "RLock")()
        self.no_fork = native("_thread", "RLock")()
        """Delays a fork while a socket is open but unlisted, or while OpenSSL may hold one of its global locks."""
        self._sockets: dict[Socket, object] = {}
        self._successors: dict[int, Process] = {}

    def open_socket(self, family: int) -> Socket:
        with self.no_fork:
            return self._own(Socket(family))

    def open_pair(self) -> list[Socket]:
        with self.no_fork:
            return [self._own(each) for each in getattr(_socket, "socketpair", socket.socketpair)()]

    def close_socket(self, sock: Socket) -> None:
        with self.no_fork:
            if sock in self._sockets:
                del self._sockets[sock]
                # The child of a fork from C keeps its copy until it uses a client, so a close alone ends nothing.
                with contextlib.suppress(OSError):
                    sock.shutdown(_socket.SHUT_RDWR)
                with contextlib.suppress(OSError):
                    sock.close()

    def after_fork(self) -> Process:
        """Returns the state of the child. Threads that race get the same one."""
        created = Process()
        if self._successors.setdefault(created.pid, created) is created:
            for sock, identity in self._sockets.items():
                # After a fork from C, the child may already have reused the descriptor's number.
                if _identity(sock) == identity:
                    sock.close()
                else:
                    sock.detach()
        return self._successors[created.pid]

    def _own(self, sock: Socket) -> Socket:
        self._sockets[sock] = _identity(sock)
        sock.setblocking(False)
        return sock


def this_process() -> Process:
    """Compares the process id, because a server that forks from C, such as uWSGI, runs no fork handlers."""
    global _process
    if (process := _process).pid != os.getpid():
        _process = process.after_fork()
    return _process


def _identity(sock: Socket) -> object:
    try:
        status = os.fstat(sock.fileno())
    except OSError:
        return None
    return status.st_dev, status.st_ino


def _resume_parent() -> None:
    with contextlib.suppress(RuntimeError):
        _process.no_fork.release()


_process = Process()

if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=lambda: this_process().no_fork.acquire(timeout=_MAX_DELAY),
        after_in_parent=_resume_parent,
        after_in_child=this_process,
    )
