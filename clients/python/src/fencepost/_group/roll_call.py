"""Keeps a crash loop from filling a group with dead workers. It runs on the engine.

Newcomers share a lease, and release it whenever a worker asks for it. A dead newcomer cannot, so its next start waits.
"""

import asyncio
import contextlib
import math

from .._errors import FencepostError, NotGrantedError
from .._observe import Position, Watch
from .._options import lease_request
from .._views import Observation, QueueChanged
from ..v1 import lease_pb2 as pb
from .listing import list_group
from .worker import Worker

# All times are in seconds.
_CALL = 1.0
# The shortest time between two responses. A dead waiter stays in the queue for a while, and would cause a spin.
_RESPONSE_GAP = 0.1


async def call_roll(worker: Worker, workers: int) -> None:
    """Waits until all newcomers have proved to be alive, for at most one period."""
    request = lease_request(worker.newcomers_name, {**worker.terms, "wait": _CALL})
    # A deploy must not drain the group while its replacements wait.
    too_few = max(1, workers - 2)
    # The roll call must never keep a worker out. The join reports an error that lasts.
    with contextlib.suppress(FencepostError):
        for _ in range(math.ceil(worker.period / _CALL)):
            if workers <= too_few:
                return
            with contextlib.suppress(NotGrantedError):
                worker.discard(await worker.engine.hold(request))
                return
            workers = len((await list_group(worker, worker.members_prefix))[0])


async def attend(worker: Worker) -> None:
    """Responds to roll calls until the task is cancelled."""
    engine, name = worker.engine, worker.newcomers_name
    request = lease_request(name, {**worker.terms, "shared": True, "wait": worker.period})

    def is_quiet(seen: Observation) -> bool:
        return not any(isinstance(change, QueueChanged) and change.domain == name for change in seen.changes)

    # The group also works without this lease, which an old cluster or a quota may deny.
    with contextlib.suppress(FencepostError):
        while True:
            holding = await engine.hold(request)
            try:
                await asyncio.sleep(_RESPONSE_GAP)
                reply = await engine.transport.call(pb.GetRequest(domain=name), pb.GetResponse, engine.call_timeout)
                if reply.response.domain.queue_length == 0:
                    await Watch(engine, name, Position.after(reply.response.header), is_quiet).run()
            finally:
                worker.discard(holding)
