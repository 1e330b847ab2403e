"""Scheduled jobs. The cluster decides when a run is due, so a replica only waits for a run, does it, and reports."""

import asyncio
import contextlib
import logging
import traceback
from collections.abc import Iterator

from . import _clock, _times
from ._elect import campaign
from ._engine import Engine, Job
from ._errors import ClosedError, InvalidOptionsError, LeaseLostError
from ._holding import Holding, Work
from ._lease import BaseLease
from ._options import LeaseRequest, OnJobError
from ._threads import Latch, log
from ._views import Run, run_of
from ._warnings import WaitWarnings
from ._work import check_work, run_callback


class Replica:
    """One call of `schedule`. The close of the client stops it, and waits for the end of its `with` block."""

    def __init__(self, engine: Engine, wanted: LeaseRequest, on_error: OnJobError | None, owner: object) -> None:
        if on_error is not None:
            check_work(on_error, awaited=False)
        self._engine = engine
        self._wanted = wanted
        self._on_error = on_error
        self._warn = WaitWarnings(wanted.domain).warn
        self._work = Work(owner, self._stop_waiting)
        self._waiting: Job[Holding] | None = None

    def __enter__(self) -> Replica:
        self._engine.schedules.add(self._work)
        return self

    def __exit__(self, *exception: object) -> None:
        self._engine.schedules.discard(self._work)
        self._work.ended.set()

    def next_run(self) -> Job[Holding]:
        """Waits for the lease of a run. It ends with `ClosedError` once the close of the client has begun."""

        async def wait() -> Holding:
            if self._engine.schedules_stopped:
                raise ClosedError
            return await campaign(self._engine, self._wanted, self._warn)

        self._waiting = Job(wait, lambda holding: self._engine.give_back(self._wanted, holding))
        return self._waiting

    @contextlib.contextmanager
    def attempt(self, lease: BaseLease) -> Iterator[Run]:
        """Surrounds the job, and records its outcome for the release. Only an error of the job is not raised."""
        holding = lease._holding
        run = run_of(holding.run)
        lease._begin_work(self._work.owner)
        try:
            yield run
            if lease.state == "released" and not holding.closed:
                raise InvalidOptionsError("The job has released its own lease. Leave the release to schedule().")
        except Exception as error:
            lease._end_work(error)
            was_stopped = lease.state == "lost" or holding.closed
            if not (was_stopped and isinstance(error, LeaseLostError | ClosedError)):
                lease.report_failure(error)
                self._report(error, run)
        except BaseException as interruption:
            lease._end_work(interruption)
            raise
        else:
            # A job whose lease has ended may have returned early.
            holding.run_succeeded = lease.state == "held"

    def _report(self, error: Exception, run: Run) -> None:
        if self._on_error is not None:
            run_callback(self._on_error, error, run)
            return
        log(
            logging.WARNING,
            "Attempt %d of %s at the run of %s has failed, and the run will be repeated:\n%s",
            run.attempt,
            self._wanted.domain,
            run.due_at.isoformat(),
            "".join(traceback.format_exception(error)).rstrip(),
        )

    def _stop_waiting(self) -> None:
        if self._waiting is not None and self._waiting.task is not None:
            self._waiting.task.cancel()


def postpone_close(engine: Engine | None, caller: object) -> bool:
    """Stops the schedules and returns true if `caller` is inside `schedule`, which then closes the client at its end.

    A signal handler interrupts the job of its thread. It cannot wait for that job, and must not release its lease.
    """
    if engine is None or all(call.owner != caller for call in engine.schedules.copy()):
        return False
    engine.postponed_close = caller
    _stop_waits(engine)
    return True


def _stop_waits(engine: Engine) -> set[Work]:
    engine.schedules_stopped = True
    calls = engine.schedules.copy()
    with contextlib.suppress(ClosedError):
        for call in calls:
            if call.stop is not None:
                engine.post(call.stop)
    return calls


def stop_schedules(engine: Engine | None, caller: object) -> Iterator[tuple[Latch, float]]:
    """Ends all waits for a run. Yields the end of each call of `schedule`, with the seconds left to wait for it.

    The call that `caller` owns is left out, because it cannot continue before the close has returned.
    """
    if engine is None:
        return
    calls = _stop_waits(engine)
    ends_at = _clock.monotonic() + _times.CLOSE_JOB
    for call in calls:
        if call.owner != caller:
            yield call.ended, max(ends_at - _clock.monotonic(), 0)


@contextlib.contextmanager
def exact_cancellation() -> Iterator[None]:
    """Makes a block raise `CancelledError` if and only if its task was cancelled.

    A job that suppresses its cancellation has not succeeded. A job that merely awaited a cancelled future has failed,
    and must not end its schedule in silence.
    """
    task = asyncio.current_task()
    earlier = task.cancelling() if task else 0

    def was_cancelled() -> bool:
        return task is not None and task.cancelling() > earlier

    try:
        yield
    except asyncio.CancelledError as error:
        if was_cancelled():
            raise
        raise RuntimeError("The job has raised CancelledError, although its task was not cancelled.") from error
    except Exception as error:
        if was_cancelled():
            raise asyncio.CancelledError from error
        raise
    if was_cancelled():
        raise asyncio.CancelledError
