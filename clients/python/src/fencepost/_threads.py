"""Threads, an event loop and waits that also work after gevent has patched the standard library.

The engine needs a native thread. As a greenlet it would stall whenever the program computes, and its event loop would
seem to be running in every other greenlet. So that thread uses nothing that gevent replaces.
"""

import asyncio
import contextlib
import contextvars
import functools
import importlib
import logging
import sys
import threading
from collections import deque
from collections.abc import Callable
from typing import Any

from . import _clock
from ._errors import InvalidOptionsError
from ._gevent import native, under_gevent
from ._poller import Poller

_log = logging.getLogger("fencepost")

_STEPS_PER_TURN = 16
_MIN_POSTS = 128
_URGENT = contextvars.ContextVar("urgent", default=False)


def check_server() -> None:
    """Reports a server in which the renewals cannot rely on a native thread."""
    # The locks of eventlet, such as those of log handlers, do not work across native threads.
    if (patcher := sys.modules.get("eventlet.patcher")) and patcher.is_monkey_patched("thread"):
        raise InvalidOptionsError("Leases cannot be renewed under eventlet. Use gevent, threads or processes.")
    if not getattr(sys.modules.get("uwsgi"), "has_threads", True):
        _log.warning(
            "uWSGI pauses threads between requests, so a lease that outlasts its request is lost. Set enable-threads."
        )


def is_logged(level: int) -> bool:
    """Unlike `isEnabledFor`, it never takes the lock of the module `logging`."""
    return level >= _log.getEffectiveLevel()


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
    """An event loop with callbacks, timers and the sockets of its `poller`.

    A burst of calls must not delay a renewal. So a turn runs all ready sockets, due timers and urgent tasks, but only a
    few steps of the other tasks.
    """

    _ready: deque[asyncio.Handle]

    def __init__(self, poller: Poller) -> None:
        super().__init__()
        self.poller = poller
        self.hub = sys.modules["gevent"].get_hub() if under_gevent() else None
        self.turns = 0
        """Counts the iterations, so that other threads can tell whether the loop runs."""
        self._own_context = contextvars.Context()
        self._posts: deque[asyncio.Handle] = deque()
        self._posts_scheduled = False
        self._backlog: deque[asyncio.Handle] = deque()
        self._outgoing: dict[asyncio.AbstractEventLoop, list[asyncio.Future[None]]] = {}
        self._steps = asyncio.Handle(self._run_steps, (), self, self._own_context)
        self._selector = self

    def time(self) -> float:
        return _clock.monotonic()

    def call_soon(
        self, callback: Callable[..., object], *arguments: object, context: contextvars.Context | None = None
    ) -> asyncio.Handle:
        handle = asyncio.Handle(callback, arguments, self, context)
        (self._ready if context and context.get(_URGENT) else self._backlog).append(handle)
        return handle

    def call_next(self, callback: Callable[..., object], *arguments: object) -> None:
        """Runs `callback` ahead of the backlog. Every step of a connection does, because a renewal may need it."""
        self._ready.append(asyncio.Handle(callback, arguments, self, self._own_context))

    def post(self, action: Callable[..., object], *arguments: object) -> None:
        """Works like `call_soon_threadsafe`, but a burst takes turns with the tasks that have already started."""
        context = contextvars.copy_context()
        if _URGENT.get():
            context.run(_URGENT.set, False)
        self._posts.append(asyncio.Handle(action, arguments, self, context))
        self.wake()

    def wake_task(self, woken: asyncio.Future[None]) -> None:
        """Resolves a future of another loop. Those that end together share one switch of threads."""
        loop = woken.get_loop()
        if loop not in self._outgoing:
            self._outgoing[loop] = []
            self.call_soon(lambda: _wake_tasks(self._outgoing.pop(loop)))
        self._outgoing[loop].append(woken)

    def wake(self) -> None:
        self.poller.wake()

    def _posts_done(self) -> None:
        self._posts_scheduled = False

    # The base class calls the remaining members.
    _write_to_self = wake

    def select(self, timeout: float | None) -> list[Callable[[], object]]:
        return self.poller.wait(0 if self._posts or self._backlog else timeout)

    def _process_events(self, callbacks: list[Callable[[], object]]) -> None:
        self.turns += 1
        for callback in callbacks:
            self.call_next(callback)
        if self._posts and not self._posts_scheduled:
            self._posts_scheduled = True
            for _ in range(min(len(self._posts), max(len(self._backlog), _MIN_POSTS))):
                self._backlog.append(self._posts.popleft())
            self.call_soon(self._posts_done)
        if callbacks or self._backlog:
            self._ready.append(self._steps)

    def _run_steps(self) -> None:
        """A step that an earlier one schedules runs in the same turn, because a turn costs more than most steps."""
        for _ in range(_STEPS_PER_TURN):
            if not self._backlog:
                return
            if not (step := self._backlog.popleft()).cancelled():
                step._run()


def urgent_context() -> contextvars.Context:
    """Returns a context whose tasks overtake the others on a `Loop`."""
    context = contextvars.copy_context()
    context.run(_URGENT.set, True)
    return context


class Latch:
    """An event that is set once. Threads, greenlets and tasks can wait for it.

    No lock guards its state, because a signal handler may interrupt any method and then set the latch.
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
            wake, block = functools.partial(hub.loop.run_callback_threadsafe, event.set), event.wait
        else:
            unwoken = native("_thread", "allocate_lock")()
            unwoken.acquire()
            wake, block = unwoken.release, unwoken.acquire
        try:
            self.listen(wake)
            block(timeout=timeout)
        finally:
            self._listeners.pop(wake, False)
        return self.is_set

    async def wait_async(self, timeout: float) -> bool:
        """Works like `wait`, on the caller's event loop."""
        loop = asyncio.get_running_loop()
        woken = loop.create_future()

        def wake() -> None:
            if isinstance(current := asyncio._get_running_loop(), Loop):
                current.wake_task(woken)
            else:
                _wake_tasks([woken])

        timer = loop.call_later(timeout, resolve, woken, None)
        try:
            self.listen(wake)
            await woken
        finally:
            timer.cancel()
            self._listeners.pop(wake, False)
        return self.is_set

    def _notify(self, listener: Callable[[], object]) -> None:
        if self._listeners.pop(listener, False):
            listener()


def resolve(future: asyncio.Future[Any], result: object) -> None:
    """Sets the result, unless the future has one or is cancelled."""
    if not future.done():
        future.set_result(result)


def _wake_tasks(futures: list[asyncio.Future[None]]) -> None:
    """Resolves futures of one loop from any thread, unless that loop is closed."""

    def resolve_all() -> None:
        for future in futures:
            resolve(future, None)

    with contextlib.suppress(RuntimeError):
        futures[0].get_loop().call_soon_threadsafe(resolve_all)


def on_this_loop(action: Callable[..., object]) -> Callable[..., None]:
    """Returns a function with which any thread can run `action` on the running loop, until that loop is closed."""
    loop = asyncio.get_running_loop()

    def schedule(*arguments: object) -> None:
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(action, *arguments)

    return schedule
