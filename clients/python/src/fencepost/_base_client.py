"""The constructor of both clients, and the engine of the current process."""

import atexit
import concurrent.futures
import os
import threading
from collections.abc import Sequence

from ._engine import Engine
from ._errors import ClosedError
from ._settings import FilePath, Tls, resolve_settings

_lock = threading.RLock()
_engines: dict["BaseClient", Engine] = {}
# A child keeps its parent's engines unused. A finalizer would change the epoll set that both processes share.
_inherited: list[Engine] = []


class BaseClient:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        holder: str | None = None,
        tls: Tls | None = None,
        bearer_token: str | None = None,
        bearer_token_file: FilePath | None = None,
        call_timeout: float = 30,
    ) -> None:
        """Validates the arguments, or raises `InvalidOptionsError`. The client connects at its first call.

        Args:
            endpoints: The client addresses of 1 to 100 nodes, as a list or separated by commas. Without them, the
                client reads the `FENCEPOST_` variables, and falls back to the cluster of `fencepost dev`.
            holder: The name that operators see on the leases, 1 to 255 bytes. Default: `<host name>/pid-<pid>`.
            tls: Enables TLS. An `https` or `grpcs` endpoint implies `Tls()`.
            bearer_token: A token from `fencepost token create`. It needs TLS or loopback endpoints.
            bearer_token_file: A file with such a token. The client notices a new token within a second.
            call_timeout: The time limit of one call including its retries, 0.1 to 3 600 seconds.
        """
        self._settings = resolve_settings(endpoints, holder, tls, bearer_token, bearer_token_file, call_timeout)
        self._closed = False

    def _engine(self) -> Engine:
        with _lock:
            self._raise_if_closed()
            if self not in _engines:
                _engines[self] = Engine(self._settings)
            return _engines[self]

    def _raise_if_closed(self) -> None:
        if self._closed:
            raise ClosedError

    def _close(self) -> concurrent.futures.Future[None] | None:
        """Starts to close the client. Returns None if this process has nothing to wait for."""
        with _lock:
            self._closed = True
            engine = _engines.get(self)
        if engine is None:
            return None
        closing = engine.close()
        closing.add_done_callback(lambda _: _engines.pop(self, None))
        return closing


def _after_fork_in_child() -> None:
    global _lock
    _lock = threading.RLock()
    _inherited.extend(_engines.values())
    _engines.clear()


@atexit.register
def _flush() -> None:
    """Held leases are left to expire, because a daemon thread may still be working under them."""
    for engine in list(_engines.values()):
        engine.flush()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork_in_child)
