"""A worker's life from the join to the leave, and its target number of shards. It runs on the engine."""

import asyncio
import math
from collections import Counter
from collections.abc import Coroutine, Iterable
from typing import Any

from .. import _times
from .._elect import campaign, persist
from .._errors import FencepostError, InvalidOptionsError
from .._observe import Watch
from .._retry import pause
from .._threads import on_this_loop
from .._views import Ended, Granted, LeaseInfo, Observation
from .health import Health
from .listing import list_group, shard_count
from .roll_call import attend, call_roll
from .shards import MAX_WAITING, Shards, this_task
from .worker import Worker


async def take_part(worker: Worker) -> None:
    """Returns after the leave. After a lost member lease or a rest, the worker joins again as the youngest worker."""
    await _run_step(worker, _prepare_join(worker))
    attending, health = worker.engine.spawn(attend(worker)), Health(worker)
    timer = asyncio.get_running_loop().call_later(worker.period, attending.cancel)
    while not worker.leaving:
        shards = Shards(worker)
        await _run_step(worker, _serve(worker, health, shards))
        await shards.ended()
        if health.must_rest:
            await _run_step(worker, health.rest())
    timer.cancel()
    attending.cancel()
    await asyncio.wait([attending])
    await worker.engine.await_cleanups()


async def _run_step(worker: Worker, work: Coroutine[Any, Any, None]) -> None:
    worker.step = step = worker.engine.spawn(work)
    if worker.leaving:
        step.cancel()
    await asyncio.wait([step])
    if not step.cancelled() and (error := step.exception()):
        worker.leave(error)


async def _prepare_join(worker: Worker) -> None:
    """A misconfigured worker must not join even briefly, because a correct one that starts meanwhile would give way."""
    workers, _ = await list_group(worker, worker.members_prefix)
    _check_agreement(worker, workers)
    await call_roll(worker, len(workers))


async def _serve(worker: Worker, health: Health, shards: Shards) -> None:
    """Holds a member lease and its shards, until a leave, a rest or the loss of that lease cancels the task."""
    member_lease = await campaign(worker.engine, worker.member_request, worker.report)
    member_lease.listen(on_this_loop(this_task().cancel))
    serving, watching = this_task(), worker.engine.spawn(health.watch(shards))
    watching.add_done_callback(lambda _: serving.cancel())
    target = TargetShards(worker, member_lease.info.token, shards)
    try:
        workers, position = await list_group(worker, worker.members_prefix)
        held, _ = await list_group(worker, worker.shard_request.domain)
        _check_agreement(worker, [*(each for each in workers if each.token < member_lease.info.token), *held])
        read = worker.engine.get(worker.shard_request.domain).work
        target.join(workers, held, (await persist(read, worker.report)).queue_length if worker.rebalance_delay else 0)
        while True:
            try:
                await Watch(worker.engine, worker.members_prefix, position, target.observe).run()
            except FencepostError as error:
                # Even a denial is not final, because the watch may have outlived a rotated bearer token.
                worker.report(error)
            await pause(_times.CAMPAIGN_PAUSE)
            workers, position = await list_group(worker, worker.members_prefix)
            target.replace(workers)
    finally:
        watching.cancel()
        target.close()
        # The member lease ends while the work stops. The others then already wait when each shard is released.
        worker.discard(member_lease)


def _check_agreement(worker: Worker, leases: Iterable[LeaseInfo]) -> None:
    """With two numbers of shards, a key would belong to two shards at once."""
    for lease in leases:
        if (theirs := shard_count(worker, lease)) != worker.shards:
            raise InvalidOptionsError(
                f"group {worker.name}: this worker has shards={worker.shards}, but the worker {lease.holder!r} has "
                f"{theirs}. Use {theirs}, or stop all workers before you change the number."
            )


class TargetShards:
    """Decides how many shards a worker holds. The oldest keep the remainder, so none moves between two that stay."""

    def __init__(self, worker: Worker, token: int, shards: Shards) -> None:
        self._worker = worker
        self._token = token
        self._shards = shards
        self._workers: dict[str, int] = {}
        """The token of each member lease."""
        self._tokens: list[int] = []
        """The workers at the last update, oldest first."""
        self._size = 0
        """The number of workers that the shards are divided by. It follows the workers after the rebalance delay."""
        self._delay: asyncio.TimerHandle | None = None

    def join(self, workers: list[LeaseInfo], held: list[LeaseInfo], queued: int) -> None:
        """The shard leases and the queued acquires show the size that the older workers use."""
        self._size = sum(map(self._counts, workers))
        if owners := Counter(lease.metadata["member"] for lease in held):
            self._size = min(self._size, math.ceil(self._worker.shards * len(owners) / len(held)))
        shards, older = self._worker.shards, sum(each.token < self._token for each in workers)
        if owners and queued and older:
            # The surplus workers of a deploy may own some shards already. Each adds about one target to the queue.
            surplus = math.ceil(queued / min(MAX_WAITING, max(1, shards // older)))
            self._size = min(self._size, max(older - surplus, math.ceil(shards / (max(owners.values()) + 1))))
        self.replace(workers)

    def replace(self, workers: list[LeaseInfo]) -> None:
        self._workers = {lease.domain: lease.token for lease in workers if self._counts(lease)}
        self._update()

    def observe(self, seen: Observation) -> bool:
        for change in seen.changes:
            if isinstance(change, Granted) and self._counts(change.lease):
                self._workers[change.domain] = change.lease.token
            elif isinstance(change, Ended):
                self._workers.pop(change.domain, None)
        self._update()
        return True

    def close(self) -> None:
        self._workers = {}
        self._rebalance()

    def _counts(self, lease: LeaseInfo) -> bool:
        return shard_count(self._worker, lease) == self._worker.shards

    def _update(self) -> None:
        before, self._tokens = self._tokens, sorted(self._workers.values())
        # A deploy with a surge is making progress, so its surplus must not become the size.
        if self._delay and len(self._tokens) > self._size and set(before[: self._size]) - set(self._tokens):
            self._delay.cancel()
            self._delay = None
        if self._worker.rebalance_delay == 0 or len(self._workers) == self._size:
            self._rebalance()
            return
        # No other change restarts the delay. A worker in a crash loop would otherwise postpone it for ever.
        if self._delay is None:
            self._delay = asyncio.get_running_loop().call_later(self._worker.rebalance_delay, self._rebalance)
        self._shards.resize(self._target())

    def _rebalance(self) -> None:
        if self._delay is not None:
            self._delay.cancel()
        self._delay, self._size = None, len(self._workers)
        self._shards.resize(self._target())

    def _target(self) -> int:
        if self._token not in self._workers.values():
            return 0
        rank = sum(token < self._token for token in self._workers.values())
        # An additional worker already waits for its later target, because the others' delay may end before its own.
        divisor = self._size if rank < self._size else len(self._workers)
        return max(0, math.ceil((self._worker.shards - rank) / divisor))
