"""Reads the leases of a group. It runs on the engine."""

import re

from .._elect import persist
from .._observe import Position, list_page
from .._views import LeaseInfo, lease_info
from .shards import shard_number
from .worker import Worker

_SHARD_COUNT = re.compile(r"[1-9][0-9]{0,2}|1000")


async def list_leases(worker: Worker, prefix: str) -> tuple[list[LeaseInfo], Position]:
    """Returns the leases under a prefix, and the position from which to watch them."""
    pages = [await persist(list_page(worker.engine, prefix, None).work, worker.report)]
    while pages[-1].next_page_token:
        pages.append(await persist(list_page(worker.engine, prefix, pages[-1]).work, worker.report))
    return [lease_info(domain.lease) for page in pages for domain in page.domains], Position.after(pages[0].header)


async def list_group(worker: Worker, prefix: str) -> tuple[list[LeaseInfo], Position]:
    """Like `list_leases`, but only with member leases and shard leases."""
    leases, position = await list_leases(worker, prefix)
    return [lease for lease in leases if shard_count(worker, lease)], position


def shard_count(worker: Worker, lease: LeaseInfo) -> int | None:
    """Returns the `shards` of the lease's worker, or None if the lease only shares a prefix with the group."""
    worker_id, label = lease.metadata.get("member"), lease.metadata.get("shards", "")
    if worker_id is None or not _SHARD_COUNT.fullmatch(label):
        return None
    is_shard = lease.domain.partition("#")[0] == worker.shard_request.domain and shard_number(lease) < int(label)
    return int(label) if is_shard or lease.domain == worker.members_prefix + worker_id else None
