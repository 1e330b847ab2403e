"""Makes the gRPC calls of a forked child, or of a program under gevent, in a helper process.

gRPC's threads, locks and sockets do not survive a fork, so its calls would hang in the child or disturb the parent. Its
own fork support depends on the build and on an environment variable, and it cannot be shut down before a fork while a
connection attempt is pending. The helper only forwards calls. Renewals and deadlines stay in the child.
"""

import _queue
import _socket
import contextlib
import itertools
import multiprocessing.spawn
import os
import pickle
import sys
import threading
from collections.abc import Callable
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any, NoReturn

from ._channel import Call, Channel, Done, Failure, GrpcChannel, GrpcChannels, Target, Write
from ._errors import ForkError
from ._threads import native, start_thread

# The helper must not keep a server's inheritable sockets open.
_PROGRAM = """import os, sys
os.closerange(3, max(map(int, os.listdir("/dev/fd"))) + 1 if os.path.isdir("/dev/fd") else 4096)
sys.path[:] = sys.argv[1:]
from fencepost._relay import serve
serve()"""
_EXITED = Failure(
    "UNAVAILABLE",
    "the helper process for gRPC calls has exited. "
    "If that repeats, name an interpreter with multiprocessing.set_executable()",
)


class Relay:
    """The child's end of one helper process. Any thread may use it, and no method blocks."""

    def __init__(self) -> None:
        # The executable of a frozen program is the program itself.
        if getattr(sys, "frozen", False):
            raise ForkError("a frozen program has no interpreter")
        if not hasattr(os, "posix_spawnp"):
            raise ForkError("this system has no posix_spawn")
        ours, theirs = (each.detach() for each in _socket.socketpair())
        self._connection: Connection[Any, Any] = Connection(ours)
        try:
            # A default timeout would have made the sockets non-blocking.
            os.set_blocking(ours, True)
            os.set_blocking(theirs, True)
            # gevent's `subprocess` works only on the main thread.
            self._pid = native("os", "posix_spawnp")(
                python := _interpreter(),
                [python, "-c", _PROGRAM, *map(str, sys.path)],
                dict(os.environ),
                file_actions=[(os.POSIX_SPAWN_DUP2, theirs, 0), (os.POSIX_SPAWN_OPEN, 1, os.devnull, os.O_WRONLY, 0)],
                # Ctrl-C must not end the helper before it has sent the withdrawals.
                setpgroup=0,
            )
        except (OSError, ValueError) as error:
            raise ForkError(str(error)) from error
        finally:
            native("os", "close")(theirs)
        self.exited = False
        self._ids = itertools.count()
        self._waiting: dict[int, Done] = {}
        self._streams: dict[int, Done] = {}
        self._outbox: _queue.SimpleQueue[tuple[object, ...] | None] = _queue.SimpleQueue()
        for work in (self._write, self._read):
            start_thread("fencepost-relay", work)

    def open(self, target: Target) -> Channel:
        return _RelayedChannel(self, self._send("open", target))

    def disown(self) -> None:
        """Closes a grandchild's copy of the socket, so that the helper still ends with the process that started it."""
        self._connection.close()

    def _send(self, action: str, *arguments: object, done: Done | None = None) -> int:
        number = next(self._ids)
        if done is not None:
            (self._streams if action == "stream" else self._waiting)[number] = done
        if self.exited:
            self._finish(number, _EXITED)
        else:
            self._outbox.put((action, number, *arguments))
        return number

    def _finish(self, number: int, result: bytes | Failure) -> None:
        receive = self._streams.pop(number, None) if isinstance(result, Failure) else self._streams.get(number)
        if done := receive or self._waiting.pop(number, None):
            done(result)

    def _write(self) -> None:
        with contextlib.suppress(OSError):
            while message := self._outbox.get():
                self._connection.send(message)

    def _read(self) -> None:
        with contextlib.suppress(EOFError, OSError):
            while True:
                self._finish(*self._connection.recv())
        self.exited = True
        self._outbox.put(None)
        for number in [*self._waiting, *self._streams]:
            self._finish(number, _EXITED)
        # The program may collect all its children itself.
        with contextlib.suppress(ChildProcessError):
            native("os", "waitpid")(self._pid, 0)


def _interpreter() -> str:
    """A server that embeds Python, such as uWSGI, names itself in `sys.executable`."""
    named = os.fsdecode(multiprocessing.spawn.get_executable() or "")
    if named != (sys.executable or "") or Path(named).name.lower().startswith(("python", "pypy")):
        return named
    name = f"python{sys.version_info.major}.{sys.version_info.minor}"
    paths = (Path(prefix, "bin", name) for prefix in (sys.exec_prefix, sys.base_exec_prefix))
    return next((str(path) for path in paths if path.exists()), name)


class _RelayedChannel:
    def __init__(self, relay: Relay, number: int) -> None:
        self._relay = relay
        self._number = number

    def start(self, call: Call, done: Done) -> Callable[[], object]:
        number = self._relay._send("start", self._number, call, done=done)
        return lambda: self._relay._send("cancel", number)

    def open_stream(self, token: str | None, receive: Done, watch: bytes | None = None) -> Write:
        number = self._relay._send("stream", self._number, token, watch, done=receive)
        return lambda data: self._relay._send("write", self._number, number, data)

    def close(self) -> None:
        self._relay._send("close", self._number)


def serve() -> NoReturn:
    """Runs the helper until the socket on stdin closes. Each start is followed by a cancel, which frees its entry."""
    # A library that reads stdin must not take bytes from the socket.
    connection: Connection[Any, Any] = Connection(os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    lock = threading.Lock()
    owner = GrpcChannels()
    channels: dict[int, GrpcChannel] = {}
    cancels: dict[int, Callable[[], object]] = {}
    writers: dict[int, dict[int, Write]] = {}

    def respond_to(number: int) -> Done:
        def done(result: bytes | Failure) -> None:
            with lock, contextlib.suppress(OSError):
                connection.send((number, result))

        return done

    # A program may exit while its thread writes. One that still runs sees the helper exit, and its calls fail.
    with contextlib.suppress(EOFError, OSError, pickle.UnpicklingError):
        while True:
            match connection.recv():
                case ("open", number, target):
                    channels[number], writers[number] = GrpcChannel(target, owner), {}
                case ("start", number, channel, call):
                    cancels[number] = channels[channel].start(call, respond_to(number))
                case ("cancel", _, call):
                    cancels.pop(call)()
                case ("stream", number, channel, token, watch):
                    writers[channel][number] = channels[channel].open_stream(token, respond_to(number), watch)
                case ("write", _, channel, stream, data) if channel in writers:
                    writers[channel][stream](data)
                    if data is None:
                        del writers[channel][stream]
                case ("close", _, channel):
                    del writers[channel]
                    channels.pop(channel).close()
    os._exit(0)
