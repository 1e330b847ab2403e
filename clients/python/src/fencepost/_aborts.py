"""Notices when a program sets the `abort` event of a waiting call.

An event has no callbacks, so it must be polled. If hundreds of threads each polled their own event, they would keep the
interpreter's lock from the renewals. So the engine's thread polls all events with one timer.
"""

import asyncio
import threading
from collections.abc import Callable
from typing import Any, NamedTuple

from ._gevent import under_gevent

POLL_INTERVAL = 0.1
"""The seconds between two looks at an event."""


def caller_must_poll(abort: object) -> bool:
    """Returns whether the calling thread must itself wake every `POLL_INTERVAL`."""
    # A signal may reach another thread, and its handler then runs only when the main thread wakes.
    handles_signals = under_gevent() or threading.get_ident() == threading.main_thread().ident
    # Another kind of event, such as that of `multiprocessing`, could block the engine's thread.
    return handles_signals or not isinstance(abort, threading.Event | None)


class Abort(NamedTuple):
    event: threading.Event
    wake: Callable[[], object]
    """Wakes the caller. It must not block."""


class AbortWatcher:
    """Only the engine's thread uses the watcher."""

    def __init__(self) -> None:
        self._aborts: dict[asyncio.Future[Any], Abort] = {}
        self._timer: asyncio.TimerHandle | None = None

    def watch(self, task: asyncio.Future[Any], abort: Abort) -> None:
        """Wakes the caller whenever its event is found set, until `task` has ended."""
        self._aborts[task] = abort
        task.add_done_callback(self._aborts.pop)
        self._schedule()

    def _schedule(self) -> None:
        if self._aborts and self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(POLL_INTERVAL, self._poll)

    def _poll(self) -> None:
        self._timer = None
        self._schedule()
        for event, wake in self._aborts.values():
            if event.is_set():
                wake()
