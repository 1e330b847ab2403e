"""The caller's side of a worker, which runs the work in threads or in tasks."""

import asyncio
import contextlib
import contextvars
import os
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from .._engine import Engine, Job
from .._errors import ClosedError, UnreachableError
from .._gevent import under_gevent
from .._holding import Holding, Work, recording_work
from .._lease import AsyncLease, Lease
from .._threads import Latch
from .._work import run_work, run_work_async, start_task
from .lifecycle import take_part
from .worker import Done, Worker


class _Runner[Handle](Worker):
    def __init__(
        self, engine: Engine, name: str, shards: int, options: Mapping[str, Any], work: Callable[..., object]
    ) -> None:
        super().__init__(engine, name, shards, options)
        self._work = work
        self._running: dict[Holding, Handle] = {}
        """The means to stop the work under each lease."""
        self._pid = os.getpid()
        self._job = Job(lambda: take_part(self))
        self._job.done.listen(lambda: self._woken.set())

    def _waits(self, step: float) -> Iterator[float]:
        """Runs the engine's orders until the worker has left. Yields the steps of a wait for `_woken` between them."""
        # An interrupt may have prevented the start in an earlier call.
        self.engine.post(lambda: None if self._job.task else self.engine.start(self._job))
        for duration in self.engine.while_running(step):
            # A greenlet survives a fork, but its shards belong to the parent.
            if self._pid != os.getpid():
                raise ClosedError
            self._woken = Latch()
            has_left = self._job.done.is_set
            while self._orders:
                try:
                    self._orders.popleft()()
                except Exception as error:
                    self.failure = self.failure or error
                    self._start_leave()
            if has_left:
                return
            yield duration

    def _start_leave(self) -> None:
        """Stops the work without the engine, which may be closed or stalled."""
        self.leaving = True
        with contextlib.suppress(ClosedError):
            self.engine.post(self.leave)
        for holding in list(self._running):
            self.stop_work(holding)

    def _raise_failure(self) -> None:
        if self.failure is not None:
            raise self.failure
        # A program may close its client while the worker is already leaving.
        if not self.leaving:
            self._job.result()


class ThreadRunner(_Runner[threading.Event]):
    def run(self, abort: threading.Event | None) -> None:
        self.abort = abort
        self.leaving = abort is not None and abort.is_set()
        step = self.engine.prepare_wait(self._job, abort, lambda: self._woken.set())
        try:
            for duration in self._waits(step):
                self._woken.wait(duration)
                if abort is not None and abort.is_set() and not self.leaving:
                    self._start_leave()
            self._raise_failure()
        except BaseException as error:
            self._start_leave()
            # The process may exit next, so the work gets its time to stop. A second interrupt ends this wait.
            if not isinstance(error, UnreachableError):
                with contextlib.suppress(ClosedError, UnreachableError):
                    for duration in self._waits(step):
                        self._woken.wait(duration)
            raise

    def start_work(self, shard: int, holding: Holding, done: Done) -> None:
        stop, context = self._running.setdefault(holding, threading.Event()), contextvars.copy_context()
        # A signal handler that closes the client blocks this thread. Only a greenlet may set an event of gevent.
        holding.work = work = Work(stop=None if under_gevent() else stop.set)

        def run_in_scope() -> None:
            with recording_work([holding]), holding.around_work():
                run_work(self._work, shard, Lease(self.engine, holding), stop)

        def run() -> None:
            try:
                context.run(run_in_scope)
            except BaseException as error:
                done(error)
            else:
                done(None)
            finally:
                work.ended.set()

        if under_gevent():
            # A patched `Thread` that survives a fork fails when it ends in the child.
            sys.modules["gevent"].spawn(run)
        else:
            threading.Thread(target=run, name=f"fencepost-shard-{shard}", daemon=True).start()

    def stop_work(self, holding: Holding) -> None:
        # The event is forgotten last, so that the leave after an interrupt still finds it.
        if stop := self._running.get(holding):
            stop.set()
            del self._running[holding]


class TaskRunner(_Runner[asyncio.Task[object]]):
    async def run(self) -> None:
        try:
            for duration in self._waits(self.engine.task_step()):
                try:
                    await self._woken.wait_async(duration)
                except asyncio.CancelledError as cancellation:
                    # A second cancellation ends the wait for the leave.
                    if isinstance(self.failure, asyncio.CancelledError):
                        raise
                    self.failure = cancellation
                    self._start_leave()
            self._raise_failure()
        finally:
            self._start_leave()

    def start_work(self, shard: int, holding: Holding, done: Done) -> None:
        async def run_in_scope() -> None:
            with recording_work([holding]), holding.around_work():
                await run_work_async(self._work, shard, AsyncLease(self.engine, holding))

        self._running[holding] = task = start_task(run_in_scope())
        holding.work = work = Work(task)
        task.add_done_callback(lambda _: work.ended.set())
        task.add_done_callback(lambda _: done(asyncio.CancelledError() if task.cancelled() else task.exception()))

    def stop_work(self, holding: Holding) -> None:
        if (task := self._running.pop(holding, None)) and not task.get_loop().is_closed():
            task.cancel()
