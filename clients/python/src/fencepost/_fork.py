"""Opens channels in this process, or through a relay if a fork makes gRPC unusable here."""

import contextlib
import os
import threading
from pathlib import Path

from ._channel import Channel, GrpcChannel, Target
from ._relay import Relay

# The prefixes of the names of gRPC's native threads.
_GRPC_THREADS = (b"grpc", b"event_engine")


class _Process:
    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._grpc_started = False
        # With this setting, gRPC ends or hangs the child of a process that has a channel open.
        self._needs_relay = os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("1", "true", "yes")
        self._relay: Relay | None = None

    def open_channel(self, target: Target) -> Channel:
        """Raises `ForkError` if the relay is needed and cannot start."""
        if not self._needs_relay:
            self._grpc_started = True
            return GrpcChannel(target)
        with self._lock:
            if self._relay is None or self._relay.exited:
                self._relay = Relay()
            return self._relay.open(target)

    def before_fork(self) -> None:
        self._grpc_started = self._grpc_started or _has_grpc_thread()

    def after_fork_in_child(self) -> None:
        self._lock = threading.Lock()
        self._needs_relay = self._needs_relay or self._grpc_started
        if self._relay is not None:
            self._relay.disown()
            self._relay = None


def _has_grpc_thread() -> bool:
    """Whether other code has started gRPC. Only Linux lists the threads."""
    with contextlib.suppress(FileNotFoundError):
        for task in Path("/proc/self/task").iterdir():
            # A thread may exit at any time.
            with contextlib.suppress(OSError):
                if (task / "comm").read_bytes().startswith(_GRPC_THREADS):
                    return True
    return False


_process = _Process()
open_channel = _process.open_channel

if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_process.before_fork, after_in_child=_process.after_fork_in_child)
