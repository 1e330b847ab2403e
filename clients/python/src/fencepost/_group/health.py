"""Makes a worker whose work keeps failing give way, but only to a worker that does better. It runs on the engine."""

import asyncio
import math

from .. import _clock
from .._errors import FencepostError
from .._holding import Holding
from .listing import list_group, list_leases
from .shards import Shards
from .worker import Worker

_CHECKS_PER_PERIOD = 3
# The first and the longest rest, in periods.
_MIN_REST = 8
_MAX_REST = 64


class Health:
    """The rests of one worker. They outlast its member leases."""

    def __init__(self, worker: Worker) -> None:
        self._worker = worker
        self._prefix = f"{worker.name}/failing/"
        self.must_rest = False
        self._rest_periods = _MIN_REST
        self._rest_end = -math.inf
        """The planned end of the last rest. An early return does not allow an early next rest."""

    async def watch(self, shards: Shards) -> None:
        """Returns when the worker must give way."""
        worker, alone_since = self._worker, math.inf
        mark: Holding | None = None
        try:
            while not self.must_rest:
                await asyncio.sleep(worker.period / _CHECKS_PER_PERIOD)
                failed_at = shards.failed_at()
                # In an outage for all, a shard with nothing to write must not make its worker look healthy.
                if not shards.is_any_failing():
                    worker.discard(mark)
                elif not (mark and mark.remaining()):
                    mark = await self._try_hold(self._prefix)
                else:
                    # A mark that fills the quota would keep a healthy replacement out.
                    probe = await self._try_hold(f"{worker.name}/probe/")
                    worker.discard(probe or mark)
                is_alone = failed_at > -math.inf and mark and mark.remaining() and await self._has_healthy_worker()
                alone_since = min(alone_since, _clock.now()) if is_alone else math.inf
                # Only new failures count. After a common outage, this worker may merely be the last to try again.
                self.must_rest = failed_at > max(alone_since + worker.period, self._rest_end)
        finally:
            worker.discard(mark)

    async def rest(self) -> None:
        """Stays out of the group until the rest is over, or no healthy worker is left."""
        worker = self._worker
        is_relapse = _clock.now() < self._rest_end + worker.rebalance_delay + _MAX_REST * worker.period
        self._rest_periods = min(2 * self._rest_periods, _MAX_REST) if is_relapse else _MIN_REST
        rest = worker.rebalance_delay + self._rest_periods * worker.period
        self._rest_end = _clock.now() + rest
        worker.warn(f"The work keeps failing on all shards of this worker, so it gives way for up to {rest:g} s.")
        while self.must_rest:
            await asyncio.sleep(worker.period / _CHECKS_PER_PERIOD)
            self.must_rest = _clock.now() < self._rest_end and await self._has_healthy_worker()

    async def _try_hold(self, prefix: str) -> Holding | None:
        try:
            return await self._worker.hold_optional(prefix + self._worker.id)
        except FencepostError:
            # The next check tries again, and the other calls of the worker report an outage.
            return None

    async def _has_healthy_worker(self) -> bool:
        try:
            marks, _ = await list_leases(self._worker, self._prefix)
            workers, _ = await list_group(self._worker, self._worker.members_prefix)
        except FencepostError:
            # In doubt, a worker belongs in its group.
            return False
        failing = {mark.metadata.get("member") for mark in marks}
        return any(member_lease.metadata["member"] not in failing for member_lease in workers)
