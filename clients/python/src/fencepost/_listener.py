"""The listener of a client, and the delivery of its events. A listener never runs on the thread that renews."""

import asyncio
import contextlib
import contextvars
import inspect
import logging
import os
import sys
from collections import deque
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from . import _clock
from ._errors import AbortedError, ClosedError, InvalidOptionsError, LeaseLostError, NotGrantedError
from ._gevent import under_gevent
from ._threads import Latch, log, start_thread
from ._views import LeaseInfo

EventType = Literal["acquired", "not_acquired", "released", "lost", "lost_before_release", "rejected"]

# A listener that hangs must not fill the memory.
_MAX_BACKLOG = 100_000
_IDLE_WAIT = 3600.0


@dataclass(frozen=True)
class LeaseEvent:
    """The end of a wait, the end of a lease, or a rejection at a fence.

    A wait ends with `acquired` or `not_acquired`. Exactly one of `released` and `lost` follows `acquired`.
    `lost_before_release` follows `released` if the response showed that the lease had already ended. `rejected` says
    that a fence has rejected the lease, perhaps after its end.
    """

    type: EventType
    domain: str
    """The domain of the lease, or else the requested one."""
    lease: LeaseInfo | None
    """None for `not_acquired`."""
    reason: str | None
    """A fixed word, such as `held`, `cancelled`, `deadline` or `stale`. None for `acquired` and `released`."""
    duration: float
    """The seconds of the wait or the hold that the event ends, or else 0."""
    time: float
    """The Unix time of the event. Its delivery may be later."""
    notes: dict[object, Any] = field(default_factory=dict, repr=False, compare=False)
    """A place for the listener's own data. All events of one acquire share it."""
    error: Exception | None = field(default=None, compare=False, kw_only=True)
    """What the acquire raised, for the reason `error`, or what the work raised before `released` or `lost`."""


class LeaseListener:
    """The base class for the `listener` of a client. An exception of a method is only logged."""

    def on_event(self, event: LeaseEvent) -> None:
        """Gets the events in order, on a thread of its own, with the context variables of the acquire.

        A rejection arrives on the thread of the guard's caller instead.
        """

    def around_work(self, acquired: LeaseEvent) -> contextlib.AbstractContextManager[object]:
        """Returns a context manager for the work of `lease`, `leases`, `elect` or `group`.

        The call runs in the work's thread or task, perhaps before `on_event` has got the same event. The context
        manager sees no exception of the work.
        """
        return contextlib.nullcontext()


def valid_listener(listener: object) -> LeaseListener | None:
    if listener is None or (isinstance(listener, LeaseListener) and not inspect.iscoroutinefunction(listener.on_event)):
        return listener
    raise InvalidOptionsError(f"listener must be a LeaseListener with a synchronous on_event, not {listener!r:.300}.")


class Dispatcher:
    """The queue and the thread of a listener. It takes no lock, because a signal handler may end a lease."""

    def __init__(self, listener: LeaseListener) -> None:
        self.listener = listener
        self.stopped = Latch()
        self._queue: deque[tuple[contextvars.Context, LeaseEvent]] = deque()
        self._woken = Latch()
        self._stopping = False
        self._warned = False
        self._pid = os.getpid()
        if under_gevent():
            # The locks and sockets of a listener belong to the hub.
            sys.modules["gevent"].spawn(self._serve)
        else:
            start_thread("fencepost-listener", self._serve)

    def begin(self, domain: str) -> Reporter | None:
        """Skips a whole acquire if the queue is full, so that each reported grant still gets its end."""
        if len(self._queue) < _MAX_BACKLOG:
            return Reporter(self, domain)
        if not self._warned:
            self._warned = True
            log(logging.WARNING, "The listener is %d events behind, and misses acquires. Make it faster.", _MAX_BACKLOG)
        return None

    def post(self, context: contextvars.Context, event: LeaseEvent) -> None:
        self._queue.append((context, event))
        self._woken.set()

    def stop(self) -> None:
        """Ends the thread after the end of the last lease, which another thread may still be about to post."""
        self._stopping = True
        self._woken.set()

    def _serve(self) -> None:
        held = 0
        # A greenlet survives a fork, but its events belong to the parent.
        while self._pid == os.getpid():
            self._woken = Latch()
            stopping = self._stopping
            if self._queue:
                context, event = self._queue.popleft()
                held += (event.type == "acquired") - (event.type in ("released", "lost"))
                # Under gevent, Ctrl-C may arrive here, and must reach the program.
                with _logging(Exception if under_gevent() else BaseException):
                    context.run(self.listener.on_event, event)
            elif stopping and held == 0:
                self.stopped.set()
                return
            else:
                self._woken.wait(_IDLE_WAIT)


class Reporter:
    """Makes the events of one acquire. Only a client with a listener creates one."""

    def __init__(self, dispatcher: Dispatcher, domain: str) -> None:
        self._dispatcher = dispatcher
        self._context = contextvars.copy_context()
        self._since = _clock.now()
        self._first = LeaseEvent("not_acquired", domain, None, None, 0, 0)
        self._error: Exception | None = None

    def acquired(self, lease: LeaseInfo) -> None:
        self._first = replace(self._event("acquired", None), domain=lease.domain, lease=lease)
        self._dispatcher.post(self._context, self._first)

    def failed(self, error: BaseException) -> None:
        reason = "cancelled" if isinstance(error, asyncio.CancelledError | ClosedError) else "error"
        if isinstance(error, NotGrantedError):
            reason = error.reason
        elif reason == "error" and isinstance(error, Exception):
            self._error = error
        self.post("not_acquired", reason)

    def work_ended(self, error: BaseException | None) -> None:
        """Keeps the error for the end of the lease. A cancellation, an interrupt or an exit is no `Exception`."""
        self._error = error if isinstance(error, Exception) and not isinstance(error, AbortedError) else None

    def post(self, kind: EventType, reason: str | None = None) -> None:
        self._dispatcher.post(self._context, self._event(kind, reason))

    def rejected(self, reason: str) -> None:
        """Bypasses the queue, because a guard may use a lease after the close of its client."""
        with _logging(Exception):
            self._dispatcher.listener.on_event(self._event("rejected", reason))

    @contextlib.contextmanager
    def around_work(self, domains: Collection[str]) -> Iterator[None]:
        """`domains` are those of the work's leases. The loss of one has its own event, and is no error of the work."""
        self._error = None
        entered = contextlib.ExitStack()
        with _logging(Exception):
            entered.enter_context(self._dispatcher.listener.around_work(self._first))
        try:
            yield
        except Exception as error:
            if not (isinstance(error, LeaseLostError) and error.domain in domains):
                self.work_ended(error)
            raise
        finally:
            with _logging(Exception):
                entered.close()

    def _event(self, kind: EventType, reason: str | None) -> LeaseEvent:
        duration, error = 0.0, None
        if kind not in ("rejected", "lost_before_release"):
            duration = _clock.now() - self._since
            self._since += duration
            error, self._error = self._error, None
        return replace(self._first, type=kind, reason=reason, duration=duration, time=_clock.unix_time(), error=error)


@contextlib.contextmanager
def _logging(caught: type[BaseException]) -> Iterator[None]:
    try:
        yield
    except caught:
        logging.getLogger("fencepost").warning("The listener failed.", exc_info=True)
