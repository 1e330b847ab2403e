"""Keeps a crash loop from filling a group with dead workers. It runs on the engine.

A newcomer holds a presence mark, and replaces it whenever a worker calls the roll. A dead newcomer cannot, so its next
start waits.
"""

import asyncio
import contextlib
import uuid

from .. import _times
from .._errors import FencepostError
from .._holding import Holding
from .._observe import Position, Watch
from .._views import Granted, Observation
from .listing import list_group, list_leases
from .worker import Worker

# Under a full quota no worker can call, so only a replacement of its own tells a newcomer to make room.
_MARKS_PER_PERIOD = 3


async def call_roll(worker: Worker, workers: int) -> None:
    """Waits until all newcomers have proved to be alive, for at most one period."""
    # A deploy must not drain the group while its replacements wait.
    too_few = max(1, workers - 2)
    if workers <= too_few:
        return
    # The roll call must never keep a worker out. The join reports an error that lasts.
    with contextlib.suppress(FencepostError):
        call = await worker.hold_optional(worker.calling_prefix + worker.id)
        worker.discard(call)
        waited = 0.0
        while waited < worker.period:
            marks, _ = await list_leases(worker, worker.present_prefix)
            if not any(mark.token < call.info.token and "member" in mark.metadata for mark in marks):
                return
            if len((await list_group(worker, worker.members_prefix))[0]) <= too_few:
                return
            poll = min(waited + _times.MIN_ROLL_CALL_POLL, _times.MAX_ROLL_CALL_POLL, worker.period - waited)
            await asyncio.sleep(poll)
            waited += poll


async def attend(worker: Worker) -> None:
    """Responds to roll calls until the task is cancelled."""
    mark: Holding | None = None
    # The group also works without a mark, which a quota may deny.
    with contextlib.suppress(FencepostError):
        try:
            while True:
                # The marks overlap, so a crash at any moment leaves one behind.
                previous = mark
                mark = await worker.hold_optional(f"{worker.present_prefix}{uuid.uuid4()}")
                worker.discard(previous)
                await asyncio.sleep(_times.ROLL_CALL_GAP)
                await _until_due(worker, mark)
        finally:
            worker.discard(mark)


async def _until_due(worker: Worker, mark: Holding) -> None:
    """Waits for a roll call, or until the mark is old."""
    watch = Watch(worker.engine, worker.calling_prefix, Position(mark.info.token + 1), _has_no_call)
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(worker.period / _MARKS_PER_PERIOD):
            await watch.run()


def _has_no_call(seen: Observation) -> bool:
    return not any(isinstance(change, Granted) for change in seen.changes)
