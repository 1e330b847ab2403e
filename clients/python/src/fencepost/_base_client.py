"""The constructor of both clients, and the engine of the current process."""

import atexit
import weakref
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from datetime import timedelta

from . import _times
from ._engine import Engine
from ._errors import ClosedError
from ._fork import Process, this_process
from ._holding import NO_SCOPE
from ._lease import BaseLease
from ._listener import LeaseListener, valid_listener
from ._settings import FilePath, Tls, resolve_settings
from ._threads import check_server

# The engines that are not closed. A child keeps those of its parent, so that their tasks are not finalized there.
_open_engines: set[Engine] = set()


class BaseClient:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        holder: str | None = None,
        tls: Tls | None = None,
        bearer_token: str | None = None,
        bearer_token_file: FilePath | None = None,
        bearer_token_callback: Callable[[], str] | None = None,
        call_timeout: float | timedelta = _times.CALL_TIMEOUT,
        listener: LeaseListener | None = None,
    ) -> None:
        """Validates the arguments, or raises `InvalidOptionsError`. The client connects at its first call.

        Args:
            endpoints: The client addresses of 1 to 100 nodes, as a list or separated by commas. Without them, the
                client reads the `FENCEPOST_` variables, and falls back to the cluster of `fencepost dev`.
            holder: The name that operators see on the leases, 1 to 255 bytes. Default: `<host name>/pid-<pid>`.
            tls: Enables TLS. An `https` or `grpcs` endpoint implies `Tls()`.
            bearer_token: A token from `fencepost token create`, or a JSON Web Token. It needs TLS or loopback.
            bearer_token_file: A file with such a token. The client notices a new token within a second.
            bearer_token_callback: Fetches such a token for the first call, again after about half of the token's
                lifetime, and after a denial. It runs on its own thread, and is abandoned after 30 seconds. While it
                fails, the client keeps using the last token until that expires.
            call_timeout: The time limit of one call including its retries, 0.1 to 3 600 seconds.
            listener: Gets the waits, grants, losses and releases, and the rejections of the leases at a fence.
        """
        self._settings = resolve_settings(
            endpoints, holder, tls, bearer_token, bearer_token_file, bearer_token_callback, call_timeout
        )
        self._listener = valid_listener(listener)
        self._closed = False
        self._engines: dict[Process, Engine] = {}

    def _engine(self) -> Engine:
        process = this_process()
        if process not in self._engines:
            check_server()
        with process.lock:
            self._raise_if_closed()
            if process not in self._engines:
                self._engines[process] = engine = Engine(self._settings, self._listener)
                _open_engines.add(engine)
                engine.closed.listen(lambda: _open_engines.discard(engine))
                # The program's own exit handlers may still use the client.
                weakref.finalize(self, engine.close_when_idle).atexit = False
            return self._engines[process]

    def __getstate__(self) -> dict[str, object]:
        """A copy, such as one for a process pool, starts its own engine."""
        return {**self.__dict__, "_engines": {}}

    def _around_work(self, leases: Sequence[BaseLease]) -> AbstractContextManager[None]:
        if self._listener is None or not leases:
            return NO_SCOPE
        return leases[0]._holding.around_work(*(lease.domain for lease in leases))

    def _raise_if_closed(self) -> None:
        if self._closed:
            raise ClosedError

    def _started_engine(self) -> Engine | None:
        return self._engines.get(this_process())

    def _mark_closed(self) -> Engine | None:
        """Returns the engine that the caller must close, if this process has one."""
        process = this_process()
        with process.lock:
            self._closed = True
            return self._engines.get(process)


@atexit.register
def _flush() -> None:
    """Held leases are left to expire, because a daemon thread may still be working under them."""
    for engine in _open_engines.copy():
        engine.flush()
