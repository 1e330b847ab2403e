"""Acquires, runs and releases the shards under one member lease. It runs on the engine."""

import asyncio
import math
import random
from typing import Any

from .. import _clock, _times
from .._elect import campaign
from .._errors import AbortedError, InvalidOptionsError, LeaseLostError, NotGrantedError
from .._holding import Holding
from .._retry import pause
from .._threads import on_this_loop, resolve
from .._views import LeaseInfo
from .worker import Worker

# The limit of open acquires. Without it, the first of many starting workers would ask for every shard at once.
MAX_WAITING = 16
_RETURNED_EARLY = (
    "The work returned before its stop signal, so its shard stays with this worker and is idle. "
    "Make the work run until that signal."
)

type Failures = dict[int, tuple[float, float]]
"""For each shard, when its last failed run started, and until when it counts as failing."""

type Claim = asyncio.Future[Any]
"""The task of an open acquire, or a future for a held shard. A cancellation gives either up."""


def shard_number(lease: LeaseInfo) -> int:
    """The only shard of a group has no slot number."""
    return int(lease.domain.partition("#")[2] or 0)


def this_task() -> asyncio.Task[Any]:
    task = asyncio.current_task()
    assert task is not None
    return task


class Shards:
    """Keeps as many claims as the target. Only the close of the client cancels the task of a held shard."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker
        self._target = 0
        # These dicts keep the oldest claim first. A held claim has its shard.
        self._waiting: dict[Claim, None] = {}
        self._held: dict[Claim, int] = {}
        self._failures: Failures = {}
        self._hang_backoffs: dict[int, float] = {}
        self._unfinished: set[asyncio.Task[None]] = set()
        self._latest: dict[int, asyncio.Task[None]] = {}
        """The last task that got each shard."""

    def resize(self, target: int) -> None:
        """Sets the number of shards to hold. Open acquires are given up first, and then the newest shards."""
        self._target = target
        for claim in [*self._held, *self._waiting][target:]:
            self._drop(claim)
        self._fill()

    async def ended(self) -> None:
        """Waits until all shards are released. The target must be 0."""
        if self._unfinished:
            await asyncio.wait(self._unfinished)

    def failed_at(self) -> float:
        """Returns a time since which the work has started and failed on every shard, or -inf unless all are failing."""
        return min(self._failed_run_starts(), default=-math.inf)

    def is_any_failing(self) -> bool:
        return any(start > -math.inf for start in self._failed_run_starts())

    def _failed_run_starts(self) -> list[float]:
        runs = (self._failures.get(shard, (0, -math.inf)) for shard in self._held.values())
        return [start if _clock.now() < until else -math.inf for start, until in runs]

    def _drop(self, claim: Claim) -> None:
        claim.cancel()
        self._waiting.pop(claim, None)
        self._held.pop(claim, None)
        self._fill()

    def _fill(self) -> None:
        while len(self._waiting) < min(MAX_WAITING, self._target - len(self._held)):
            task = self._worker.engine.spawn(self._claim())
            self._waiting[task] = None
            self._unfinished.add(task)
            task.add_done_callback(self._unfinished.discard)

    async def _claim(self) -> None:
        worker = self._worker
        try:
            while True:
                holding = await campaign(worker.engine, worker.shard_request, worker.report)
                if shard_number(holding.info) < worker.shards:
                    break
                # A semaphore that an operator has grown has slots that are not shards. The lowest free slot is granted
                # first, so a later attempt gets a shard once one is free.
                await self._release(holding)
                await pause(_times.CAMPAIGN_PAUSE)
            await self._hold(holding)
        except Exception as error:
            resized = isinstance(error, NotGrantedError) and error.reason == "slots_differ"
            worker.leave(_resized(worker) if resized else error)

    async def _hold(self, holding: Holding) -> None:
        loop, shard = asyncio.get_running_loop(), shard_number(holding.info)
        claim, stop, started_at = loop.create_future(), loop.create_future(), _clock.now()
        claim.add_done_callback(lambda _: stop.cancel())
        retry_at = started_at
        holding.expect_progress(math.inf)
        del self._waiting[this_task()]
        self._held[claim] = shard
        self._fill()

        def on_end() -> None:
            nonlocal retry_at
            if holding.hung and (error := holding.error()):
                # The claim outlasts its lease, so that the shard counts as failing and is not taken again at once.
                retry_at = self._record_hang(shard, started_at)
                stop.cancel()
                self._worker.report(error, shard)
                return
            # Work may release its own lease. The pause keeps such work from spinning.
            loop.call_later(0 if holding.state() == "lost" else _times.CAMPAIGN_PAUSE, self._drop, claim)

        holding.listen(on_this_loop(on_end))
        # A lost shard may come back while its earlier work is still stopping.
        earlier, self._latest[shard] = self._latest.get(shard), this_task()
        if earlier is not None:
            await asyncio.wait([earlier])
        await _run_work(self._worker, shard, holding, stop, self._failures)
        if holding.hung:
            loop.call_later(retry_at - _clock.now(), self._drop, claim)
        await self._release(holding)

    def _record_hang(self, shard: int, started_at: float) -> float:
        """Counts a progress timeout as a failure. Returns the time for the next acquire."""
        now, timeout = _clock.now(), self._worker.shard_request.progress_timeout
        has_worked = now - started_at - timeout >= _times.MAX_SHARD_BACKOFF
        backoff = _times.SHARD_BACKOFF if has_worked else self._hang_backoffs.get(shard, _times.SHARD_BACKOFF)
        self._hang_backoffs[shard] = min(2 * backoff, _times.MAX_SHARD_BACKOFF)
        # The next run cannot prove to be healthy before its own timeout.
        self._failures[shard] = started_at, now + self._worker.stop_timeout + backoff + timeout + _times.SHARD_RECOVERY
        return now + backoff * random.uniform(0.5, 1)

    async def _release(self, holding: Holding) -> None:
        if holding.mark_released():
            await self._worker.engine.release([holding]).work()


async def _run_work(worker: Worker, shard: int, holding: Holding, stop: Claim, failures: Failures) -> None:
    """Returns once the shard must go, and the work has ended or has exceeded the stop timeout."""
    backoff, returned = _times.SHARD_BACKOFF, None
    while not stop.done() and holding.remaining():
        started_at, returned = _clock.now(), _start_work(worker, shard, holding, stop)
        await asyncio.wait([returned, stop], return_when=asyncio.FIRST_COMPLETED)
        if holding.hung:
            break
        if stop.done() or returned.result():
            failures.pop(shard, None)
            break
        if _clock.now() - started_at >= _times.MAX_SHARD_BACKOFF:
            backoff = _times.SHARD_BACKOFF
        failures[shard] = started_at, _clock.now() + backoff + _times.SHARD_RECOVERY
        await asyncio.wait([stop], timeout=backoff * random.uniform(0.5, 1))
        backoff = min(2 * backoff, _times.MAX_SHARD_BACKOFF)
    await asyncio.wait([stop])
    if returned is None:
        return
    worker.tell(lambda: worker.stop_work(holding))
    await asyncio.wait([returned], timeout=worker.stop_timeout)
    if not returned.done():
        problem = f"The work still runs {worker.stop_timeout:g} s after its stop signal, and its shard is released."
        worker.report(TimeoutError(f"{problem} Make the work end at that signal, or raise stop_timeout."), shard)


def _start_work(worker: Worker, shard: int, holding: Holding, stop: Claim) -> asyncio.Future[bool]:
    """The future tells whether the work has returned rather than raised."""
    returned: asyncio.Future[bool] = asyncio.get_running_loop().create_future()

    def must_stop() -> bool:
        aborted = worker.abort is not None and worker.abort.is_set()
        return stop.done() or worker.leaving or aborted or not holding.remaining()

    @on_this_loop
    def done(error: BaseException | None) -> None:
        holding.expect_progress(math.inf)
        obeyed = must_stop() and isinstance(error, asyncio.CancelledError | AbortedError | LeaseLostError)
        if error is not None and not obeyed:
            worker.report(error, shard)
        if error is None and not must_stop():
            worker.warn(_RETURNED_EARLY)
        resolve(returned, error is None)

    worker.engine.expect_progress(holding, worker.shard_request.progress_timeout)
    worker.tell(lambda: done(None) if must_stop() else worker.start_work(shard, holding, done))
    return returned


def _resized(worker: Worker) -> InvalidOptionsError:
    return InvalidOptionsError(
        f"group {worker.name}: this worker has shards={worker.shards}, but the group was created with another number. "
        "Use the number that `fencepost semaphore list` shows, or stop all workers and run "
        f"`fencepost semaphore delete {worker.shard_request.domain}`."
    )
