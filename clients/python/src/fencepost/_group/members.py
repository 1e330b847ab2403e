"""A worker's life from the join to the leave, and its share of the shards. It runs on the engine."""

import asyncio
import math
import re
from collections.abc import Coroutine, Iterable
from typing import Any

from .._elect import RETRY_PAUSE, campaign, persist
from .._errors import FencepostError, InvalidOptionsError
from .._observe import Position, Watch, list_page
from .._retry import pause
from .._threads import on_this_loop
from .._views import Ended, Granted, LeaseInfo, Observation, lease_info
from .shards import Shards, shard_number, this_task
from .worker import Worker

_SHARD_COUNT = re.compile(r"[1-9][0-9]{0,2}|1000")


async def take_part(worker: Worker) -> None:
    """Returns after the leave. After the loss of its member lease, the worker joins again as the youngest member."""
    await _run_step(worker, _check_before_join(worker))
    while not worker.leaving:
        shards = Shards(worker)
        await _run_step(worker, _serve(worker, shards))
        await shards.ended()
    await worker.engine.await_cleanups()


async def _run_step(worker: Worker, work: Coroutine[Any, Any, None]) -> None:
    worker.step = step = worker.engine.spawn(work)
    if worker.leaving:
        step.cancel()
    await asyncio.wait([step])
    if not step.cancelled() and (error := step.exception()):
        worker.leave(error)


async def _check_before_join(worker: Worker) -> None:
    """A misconfigured worker must not join even briefly, because a correct one that starts meanwhile would give way."""
    members, _ = await _list(worker, worker.members_prefix)
    _check_agreement(worker, members)


async def _serve(worker: Worker, shards: Shards) -> None:
    """Holds a member lease and its share, until a leave or the loss of that lease cancels the task."""
    member = await campaign(worker.engine, worker.member_request, worker.report)
    member.listen(on_this_loop(this_task().cancel))
    share = Share(worker, member.info.token, shards)
    try:
        members, position = await _list(worker, worker.members_prefix)
        held, _ = await _list(worker, worker.shard_request.domain)
        _check_agreement(worker, [*(each for each in members if each.token < member.info.token), *held])
        share.join(members, held)
        while True:
            try:
                await Watch(worker.engine, worker.members_prefix, position, share.observe).run()
            except FencepostError as error:
                # Even a denial is not final, because the watch may have outlived a rotated bearer token.
                worker.report(error)
            await pause(RETRY_PAUSE)
            members, position = await _list(worker, worker.members_prefix)
            share.replace(members)
    finally:
        share.close()
        # The member lease ends while the work stops. The others then already wait when each shard is released.
        if member.mark_released():
            worker.engine.start_release(member)


async def _list(worker: Worker, prefix: str) -> tuple[list[LeaseInfo], Position]:
    """Returns the group's leases under a prefix, and the position from which to watch them."""
    pages = [await persist(list_page(worker.engine, prefix, None).work, worker.report)]
    while pages[-1].next_page_token:
        pages.append(await persist(list_page(worker.engine, prefix, pages[-1]).work, worker.report))
    leases = (lease_info(domain.lease) for page in pages for domain in page.domains)
    return [lease for lease in leases if _shard_count(worker, lease)], Position.after(pages[0].header)


def _shard_count(worker: Worker, lease: LeaseInfo) -> int | None:
    """Returns the `shards` of the lease's worker, or None if the lease only shares a prefix with the group."""
    member, label = lease.metadata.get("member"), lease.metadata.get("shards", "")
    if member is None or not _SHARD_COUNT.fullmatch(label):
        return None
    is_shard = lease.domain.partition("#")[0] == worker.shard_request.domain and shard_number(lease) < int(label)
    return int(label) if is_shard or lease.domain == worker.members_prefix + member else None


def _check_agreement(worker: Worker, leases: Iterable[LeaseInfo]) -> None:
    """With two numbers of shards, a key would belong to two shards at once."""
    for lease in leases:
        if (theirs := _shard_count(worker, lease)) != worker.shards:
            raise InvalidOptionsError(
                f"group {worker.name}: this worker has shards={worker.shards}, but the worker {lease.holder!r} has "
                f"{theirs}. Use {theirs}, or stop all workers before you change the number."
            )


class Share:
    """Decides how many shards a member holds. The oldest keep the remainder, so none moves between two that stay."""

    def __init__(self, worker: Worker, token: int, shards: Shards) -> None:
        self._worker = worker
        self._token = token
        self._shards = shards
        self._members: dict[str, int] = {}
        """The token of each member lease."""
        self._size = 0
        """The number of workers that the shards are divided by. It follows the members after the rebalance delay."""
        self._delay: asyncio.TimerHandle | None = None

    def join(self, members: list[LeaseInfo], held: list[LeaseInfo]) -> None:
        """`held` are the shard leases. They show the size that the older members use."""
        self._size = sum(map(self._counts, members))
        if owners := {lease.metadata["member"] for lease in held}:
            self._size = min(self._size, math.ceil(self._worker.shards * len(owners) / len(held)))
        self.replace(members)

    def replace(self, members: list[LeaseInfo]) -> None:
        self._members = {lease.domain: lease.token for lease in members if self._counts(lease)}
        self._update()

    def observe(self, seen: Observation) -> bool:
        for change in seen.changes:
            if isinstance(change, Granted) and self._counts(change.lease):
                self._members[change.domain] = change.lease.token
            elif isinstance(change, Ended):
                self._members.pop(change.domain, None)
        self._update()
        return True

    def close(self) -> None:
        self._members = {}
        self._rebalance()

    def _counts(self, lease: LeaseInfo) -> bool:
        return _shard_count(self._worker, lease) == self._worker.shards

    def _update(self) -> None:
        if self._worker.rebalance_delay == 0 or len(self._members) == self._size:
            self._rebalance()
            return
        # A further change does not restart the delay. A worker in a crash loop would otherwise postpone it for ever.
        if self._delay is None:
            self._delay = asyncio.get_running_loop().call_later(self._worker.rebalance_delay, self._rebalance)
        self._shards.resize(self._share())

    def _rebalance(self) -> None:
        if self._delay is not None:
            self._delay.cancel()
        self._delay, self._size = None, len(self._members)
        self._shards.resize(self._share())

    def _share(self) -> int:
        if self._token not in self._members.values():
            return 0
        rank = sum(token < self._token for token in self._members.values())
        # An additional worker already waits for its later share, because the others' delay may end before its own.
        divisor = self._size if rank < self._size else len(self._members)
        return max(0, math.ceil((self._worker.shards - rank) / divisor))
