"""The holder's handles of a lease."""

import asyncio
import contextlib
import math
import threading
from collections.abc import Callable, Iterable, Iterator
from datetime import timedelta
from types import TracebackType
from typing import NoReturn

from . import _clock
from ._engine import Engine
from ._errors import ClosedError, LeaseLostError, UnreachableError
from ._gevent import under_gevent
from ._holding import Holding, State, Work
from ._threads import on_this_loop
from ._work import check_work, start_task


class BaseLease:
    """A lease that the client renews in the background until it is released or lost. A lost lease stays lost.

    Let the resource check `token` with every protected operation, for example through `fenced`. The other members only
    avoid wasted work, because the process may be paused right after it checks them.
    """

    def __init__(self, engine: Engine, holding: Holding) -> None:
        self._engine = engine
        self._holding = holding
        self._loss_at_release: LeaseLostError | None = None

    @property
    def domain(self) -> str:
        """The leased domain. For a semaphore it is the slot, such as `gpu#2`."""
        return self._holding.info.domain

    @property
    def token(self) -> int:
        """The fencing token. It never changes, and is higher than that of every earlier lease on the domain.

        Shared leases that overlap have the same token.
        """
        return self._holding.info.token

    @property
    def ttl(self) -> float:
        """The TTL in seconds."""
        return self._holding.info.ttl

    @property
    def holder(self) -> str:
        """The name that operators see on this lease."""
        return self._holding.info.holder

    @property
    def cluster(self) -> str:
        """The name of the cluster that granted the lease."""
        return self._holding.cluster

    @property
    def issuer(self) -> str:
        """The source of the token as guards store it: `fencepost:` followed by the cluster's name."""
        return f"fencepost:{self._holding.cluster}"

    @property
    def incarnation(self) -> str:
        """The cluster's incarnation, which is new at each bootstrap."""
        return self._holding.incarnation

    @property
    def state(self) -> State:
        """Reads the clock and returns `held`, `lost` or `released`. In a forked child it is `lost`."""
        return self._holding.state()

    def is_held(self) -> bool:
        """Reads the clock and returns whether the state is `held`. Unlike `check`, it ignores a jeopardy."""
        return self.remaining() > 0

    def in_jeopardy(self) -> bool:
        """Reads the clocks and returns whether the lease is held, but its safe deadline is unreliable.

        A pause or a clock jump of over a third of the TTL starts a jeopardy, and so does a broken lifeline under
        `crash_grace`. Suspend the work until a renewal or the loss ends it. `state` stays `held`, because programs take
        any other state as final.
        """
        return self._holding.in_jeopardy()

    def remaining(self) -> float:
        """Returns the seconds until the safe deadline, assuming no further renewal, or 0 if the lease has ended."""
        return self._holding.remaining()

    def progress(self) -> None:
        """Restarts the `progress_timeout`, from any thread. It has no effect without it, or once it has passed."""
        self._holding.progress()

    def report_failure(self, error: Exception) -> None:
        """Marks the work as failed, so that the history does not show it as a success. Call it before the release.

        A `with` block, `elect`, `group` and `schedule` notice an exception themselves, but `release` cannot. The
        listener gets `error`, and the cluster never does.
        """
        self._holding.reported_failure = error
        if reporter := self._holding.reporter:
            reporter.work_ended(error)

    def check(self) -> None:
        """Raises `LeaseLostError` unless the lease is surely held.

        After a pause or a clock jump, the error has the reason `jeopardy` until a renewal succeeds. A broken lifeline
        alone causes no error, or else every crash of a node would end the work of healthy holders.
        """
        doubts_clocks = self._holding.doubts_clocks()
        if error := self._holding.error():
            raise error
        if doubts_clocks:
            detail = "It may have expired during a pause or a clock jump, and no renewal has confirmed it since."
            raise LeaseLostError(self.domain, self.token, "jeopardy", detail)

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.domain} token={self.token} {self.state}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("A lease belongs to one process and cannot be pickled. Acquire a lease in the other process.")

    def _waits(self, timeout: float | timedelta | None) -> Iterator[float]:
        """Splits a wait at the safe deadline, so that it ends even if the engine has stalled."""
        if isinstance(timeout, timedelta):
            timeout = timeout.total_seconds()
        ends_at = _clock.monotonic() + (math.inf if timeout is None else timeout)
        while remaining := self.remaining():
            yield min(remaining, max(ends_at - _clock.monotonic(), 0))
            if _clock.monotonic() >= ends_at:
                return

    def _begin_work(self, owner: object) -> None:
        """The work lasts until the release."""
        if self._holding.work is None:
            self._holding.work = Work(owner)

    def _loss(self) -> LeaseLostError | None:
        return self._holding.error() if self.state == "lost" else self._loss_at_release

    def _end_work(self, error: BaseException | None) -> None:
        self._holding.record_work(error)
        if reporter := self._holding.reporter:
            reporter.work_ended(self._holding.reported_failure if error is None else error)

    def _was_deposed(self, error: Exception) -> bool:
        """Whether an election continues after `error`. A child that was forked during a term does not campaign."""
        # A short pause must not end an election that a longer one would continue.
        was_in_jeopardy = isinstance(error, LeaseLostError) and error.reason == "jeopardy"
        return (was_in_jeopardy or self._loss() is not None) and not self._holding.inherited

    def _raise_if_interrupted(self) -> None:
        if error := self._loss():
            raise error
        self._raise_if_closed()

    def _raise_if_closed(self) -> None:
        if self._holding.closed:
            raise ClosedError


class Lease(BaseLease):
    """A lease of a `Client`. A `with` block releases it.

    The block raises `LeaseLostError` if the lease was lost before that, or `ClosedError` if `close` has released it.
    """

    def release(self) -> None:
        """Ends the lease, so that the next waiter gets the domain at once. It has no effect on an ended lease.

        It waits for up to `call_timeout`, and raises no error of the cluster, because an unreleased lease expires.
        """
        release_all([self])

    def wait_ended(self, timeout: float | timedelta | None = None) -> bool:
        """Blocks until the lease is lost or released, or for `timeout` seconds. Returns whether it has ended."""
        for duration in self._waits(timeout):
            self._holding.ended.wait(duration)
        return self.remaining() == 0

    def on_lost(self, callback: Callable[[LeaseLostError], object]) -> None:
        """Calls `callback` in a new thread when the lease is lost, or now if it is lost. A release is not a loss."""
        check_work(callback, awaited=False)

        def on_end() -> None:
            if self.state == "lost":
                threading.Thread(target=callback, args=(self._loss(),), name="fencepost-lost", daemon=True).start()

        def await_end() -> None:
            self.wait_ended()
            # A greenlet survives a fork.
            if not self._holding.inherited:
                on_end()

        if under_gevent() and self.remaining() > 0:
            # The new thread is a greenlet, which the engine's native thread cannot start.
            threading.Thread(target=await_end, daemon=True).start()
        else:
            self._holding.listen(on_end)

    def __enter__(self) -> Lease:
        self._begin_work(threading.get_ident())
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._end_work(error)
        self.release()
        if error is None:
            self._raise_if_interrupted()


class AsyncLease(BaseLease):
    """A lease of an `AsyncClient`. `async with` releases it, and raises the same errors as a block on a `Lease`."""

    async def release(self) -> None:
        """Works like `Lease.release`. The release continues if the task is cancelled."""
        await release_all_async([self])

    async def wait_ended(self, timeout: float | timedelta | None = None) -> bool:
        """Waits until the lease is lost or released, or for `timeout` seconds. Returns whether it has ended."""
        for duration in self._waits(timeout):
            await self._holding.ended.wait_async(duration)
        return self.remaining() == 0

    def on_lost(self, callback: Callable[[LeaseLostError], object]) -> None:
        """Calls `callback` on the running event loop when the lease is lost, but not at a release. It may be async."""
        check_work(callback, awaited=True)

        def on_end() -> None:
            if self.state == "lost" and (error := self._loss()) and asyncio.iscoroutine(result := callback(error)):
                start_task(result)

        self._listen(on_end)

    async def __aenter__(self) -> AsyncLease:
        self._begin_work(asyncio.current_task())
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self._end_work(error)
        await self.release()
        if error is None:
            self._raise_if_interrupted()

    def _listen(self, on_end: Callable[[], object]) -> None:
        self._holding.listen(on_this_loop(on_end))


def release_all(leases: Iterable[Lease]) -> None:
    """Releases leases of one client together. One after another, a slow release could make the next count as lost."""
    if ending := [each for each in leases if each._holding.mark_released()]:
        with contextlib.suppress(ClosedError):
            _record_losses(ending, ending[0]._engine.release_and_wait([each._holding for each in ending]))


async def release_all_async(leases: Iterable[AsyncLease]) -> None:
    if ending := [each for each in leases if each._holding.mark_released()]:
        engine = ending[0]._engine
        with contextlib.suppress(ClosedError, UnreachableError):
            _record_losses(ending, await engine.run_async(engine.release([each._holding for each in ending])))


def _record_losses(leases: Iterable[BaseLease], losses: list[LeaseLostError | None]) -> None:
    # A wait that was given up has no results.
    for lease, loss in zip(leases, losses, strict=False):
        lease._loss_at_release = loss
