"""Threads, an event loop and waits that also work after gevent has patched the standard library.

The engine needs a native thread. As a greenlet it would stall whenever the program computes, and its event loop would
seem to be running in every other greenlet. So that thread uses nothing that gevent replaces.
"""

import _queue
import asyncio
import contextlib
import importlib
import logging
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

from . import _clock
from ._errors import InvalidOptionsError

_log = logging.getLogger("fencepost")


def under_gevent() -> bool:
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and any(map(monkey.is_module_patched, ("threading", "socket")))


def native(module: str, name: str) -> Any:
    """Returns a member of the standard library as it was before gevent's patches."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module, name) if monkey else getattr(importlib.import_module(module), name)


def check_server() -> None:
    """Reports a server in which the renewals cannot rely on a native thread."""
    # The locks of eventlet, such as those of log handlers, do not work across native threads.
    if (patcher := sys.modules.get("eventlet.patcher")) and patcher.is_monkey_patched("thread"):
        raise InvalidOptionsError("Leases cannot be renewed under eventlet. Use gevent, threads or processes.")
    if not getattr(sys.modules.get("uwsgi"), "has_threads", True):
        _log.warning(
            "uWSGI pauses threads between requests, so a lease that outlasts its request is lost. Set enable-threads."
        )


def log(level: int, message: str, *arguments: object) -> None:
    """Under gevent, a greenlet logs for the engine, because the locks and sockets of handlers belong to the hub."""
    loop = asyncio._get_running_loop()
    if isinstance(loop, Loop) and loop.hub is not None and (hub_loop := loop.hub.loop) is not None:
        hub_loop.run_callback_threadsafe(sys.modules["gevent"].spawn, _log.log, level, message, *arguments)
    else:
        _log.log(level, message, *arguments)


def start_thread(name: str, work: Callable[[], object]) -> None:
    """Starts a native daemon thread."""
    if under_gevent():
        native("_thread", "start_new_thread")(work, ())
    else:
        threading.Thread(target=work, name=name, daemon=True).start()


class Loop(asyncio.BaseEventLoop):
    """An event loop with only callbacks and timers. It has no descriptor that gevent could patch or a fork share."""

    def __init__(self) -> None:
        super().__init__()
        self.hub = sys.modules["gevent"].get_hub() if under_gevent() else None
        self.turns = 0
        """Counts the iterations, so that other threads can tell whether the loop runs."""
        self._wake_ups: _queue.SimpleQueue[None] = _queue.SimpleQueue()
        self._selector = self

    def time(self) -> float:
        return _clock.monotonic()

    def wake(self) -> None:
        if self._wake_ups.empty():
            self._wake_ups.put(None)

    # The base class calls the remaining members.
    _write_to_self = wake

    def select(self, timeout: float | None) -> None:
        with contextlib.suppress(_queue.Empty):
            self._wake_ups.get(timeout=timeout)

    def _process_events(self, _: None) -> None:
        self.turns += 1


class Latch:
    """An event that is set once. Threads, greenlets and tasks can wait for it.

    The class holds no lock, because a signal handler may interrupt any method and then set the latch.
    """

    def __init__(self) -> None:
        self.is_set = False
        self._listeners: dict[Callable[[], object], bool] = {}

    def set(self) -> None:
        self.is_set = True
        for listener in self._listeners.copy():
            self._notify(listener)

    def listen(self, listener: Callable[[], object]) -> None:
        """Calls `listener` once, on the thread that sets the latch, or now if it is set. It must not block."""
        self._listeners[listener] = True
        if self.is_set:
            self._notify(listener)

    def wait(self, timeout: float) -> bool:
        """Blocks this thread or greenlet for up to `timeout` seconds. Returns whether the latch is set."""
        gevent = sys.modules["gevent"] if under_gevent() else None
        # A signal handler may run in the hub, which cannot switch to itself.
        if gevent and (hub := gevent.get_hub()) is not gevent.getcurrent():
            event = importlib.import_module("gevent.event").Event()
            with self._listening(lambda: hub.loop.run_callback_threadsafe(event.set)):
                event.wait(timeout)
        else:
            wake_ups: _queue.SimpleQueue[None] = _queue.SimpleQueue()
            with self._listening(lambda: wake_ups.put(None)), contextlib.suppress(_queue.Empty):
                wake_ups.get(timeout=timeout)
        return self.is_set

    async def wait_async(self, timeout: float) -> bool:
        """Works like `wait`, on the caller's event loop."""
        woken = asyncio.get_running_loop().create_future()
        with self._listening(on_this_loop(lambda: woken.set_result(None))):
            await asyncio.wait([woken], timeout=timeout)
        return self.is_set

    @contextlib.contextmanager
    def _listening(self, listener: Callable[[], object]) -> Iterator[None]:
        try:
            self.listen(listener)
            yield
        finally:
            self._listeners.pop(listener, False)

    def _notify(self, listener: Callable[[], object]) -> None:
        if self._listeners.pop(listener, False):
            listener()


def on_this_loop(action: Callable[..., object]) -> Callable[..., None]:
    """Returns a function with which any thread can run `action` on the running loop, until that loop is closed."""
    loop = asyncio.get_running_loop()

    def schedule(*arguments: object) -> None:
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(action, *arguments)

    return schedule
