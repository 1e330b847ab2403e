"""Cancels an `async with` block that has lost a lease, in the way of `asyncio.timeout`."""

import asyncio
import contextlib
import functools
import sys
from collections.abc import Iterator, Sequence

from ._lease import AsyncLease


@contextlib.contextmanager
def cancelled_on_loss(leases: Sequence[AsyncLease]) -> Iterator[None]:
    """Replaces its own cancellation with the lease's error. From Python 3.11, any other one takes precedence."""
    task = asyncio.current_task()
    if task is None or not leases:
        yield
        return
    earlier, inside = _cancellations(task), True
    causes: list[AsyncLease] = []

    def on_end(lease: AsyncLease) -> None:
        if inside and not causes and (lease.state == "lost" or lease._holding.closed):
            causes.append(lease)
            task.cancel()

    for lease in leases:
        lease._listen(functools.partial(on_end, lease))
    try:
        yield
    except asyncio.CancelledError:
        if causes and _cancellations(task) <= earlier + 1:
            causes[0]._raise_if_interrupted()
        raise
    finally:
        inside = False
        if sys.version_info >= (3, 11) and causes:
            task.uncancel()


def _cancellations(task: asyncio.Task[object]) -> int:
    if sys.version_info >= (3, 11):
        return task.cancelling()
    return 0
