"""Opens channels in this process, or through a relay if a fork or gevent makes gRPC unusable here."""

import contextlib
import os
from pathlib import Path

from ._channel import Channel, GrpcChannel, GrpcChannels, Target
from ._relay import Relay
from ._threads import native, under_gevent

# The prefixes of the names of gRPC's native threads.
_GRPC_THREADS = (b"grpc", b"event_engine")
# A fork waits at most this many seconds for short calls, so that frequent forks cannot prevent all renewals.
_MAX_DELAY = 1.0


class Process:
    """The state that a fork invalidates."""

    def __init__(self, needs_relay: bool) -> None:
        self.pid = os.getpid()
        self.lock = native("_thread", "RLock")()
        self._needs_relay = needs_relay
        self._grpc_started = False
        self._channels = GrpcChannels()
        self._relay_lock = native("_thread", "RLock")()
        self._relay: Relay | None = None
        self._successors: dict[int, Process] = {}

    def open_channel(self, target: Target) -> Channel:
        # Under gevent, gRPC's Python threads would be greenlets that block in native code.
        if not self._needs_relay and not under_gevent():
            self._grpc_started = True
            return GrpcChannel(target, self._channels)
        with self._relay_lock:
            if self._relay is None or self._relay.exited:
                self._relay = Relay()
            return self._relay.open(target)

    def detect_grpc(self) -> None:
        self._grpc_started = self._grpc_started or _has_grpc_thread(self.pid)

    def before_fork(self) -> None:
        """Ends the calls, which the client then repeats.

        gRPC starts threads in the child that fail each inherited call. They abort the child if they try to wake the
        thread that polled for that call, because its stack has been reused.
        """
        self._channels.lock.acquire()
        self.detect_grpc()
        self._channels.end_calls(_MAX_DELAY)

    def resume_parent(self) -> None:
        self._channels.lock.release()

    def after_fork(self) -> "Process":
        """Returns the state of the child. Threads that race get the same one."""
        self.detect_grpc()
        created = Process(self._needs_relay or self._grpc_started)
        if self._successors.setdefault(created.pid, created) is created and self._relay is not None:
            self._relay.disown()
        return self._successors[created.pid]


def this_process() -> Process:
    """Compares the process id, because a server that forks from C, such as uWSGI, runs no fork handlers."""
    global _process
    if (process := _process).pid != os.getpid():
        _process = process.after_fork()
    return _process


def open_channel(target: Target) -> Channel:
    """Raises `ForkError` if the relay is needed and cannot start."""
    return this_process().open_channel(target)


def _has_grpc_thread(pid: int) -> bool:
    """Whether other code has started gRPC. Only Linux lists the threads."""
    with contextlib.suppress(OSError):
        for task in Path(f"/proc/{pid}/task").iterdir():
            # A thread may exit at any time.
            with contextlib.suppress(OSError):
                if (task / "comm").read_bytes().startswith(_GRPC_THREADS):
                    return True
    return False


# With this setting, gRPC ends or hangs the child of a process that has a channel open.
_process = Process(needs_relay=os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("1", "true", "yes"))

# The parent may have exited by the child's first call.
if hasattr(os, "register_at_fork"):
    os.register_at_fork(
        before=lambda: this_process().before_fork(),
        after_in_parent=lambda: this_process().resume_parent(),
        after_in_child=this_process,
    )
