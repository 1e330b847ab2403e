"""Cancels an `async with` block that has lost a lease, in the way of `asyncio.timeout`."""

import asyncio
import contextlib
import functools
from collections.abc import Iterator, Sequence

from ._lease import AsyncLease


@contextlib.contextmanager
def cancelled_on_loss(leases: Sequence[AsyncLease]) -> Iterator[None]:
    """Replaces its own cancellation with the lease's error. Any other one takes precedence."""
    task = asyncio.current_task()
    if task is None or not leases:
        yield
        return
    earlier, inside = task.cancelling(), True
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
        if causes and task.cancelling() <= earlier + 1:
            causes[0]._raise_if_interrupted()
        raise
    finally:
        inside = False
        if causes:
            task.uncancel()
