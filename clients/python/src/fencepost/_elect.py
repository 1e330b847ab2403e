"""Campaigns for a lease, and waits for another leader."""

import asyncio
import logging
from collections.abc import Awaitable, Callable

from . import _times
from ._engine import Engine, Job
from ._errors import FencepostError
from ._holding import Holding
from ._observe import Position, Watch
from ._options import LeaseRequest
from ._retry import pause
from ._threads import log, on_this_loop
from ._views import LeaseInfo, Observation, QueueChanged, optional_lease_info
from ._warnings import WaitWarnings, Warn
from .v1 import lease_pb2 as pb

# The leader is read again after this many seconds, because a hung node looks like an idle one.
_WATCH = 5.0
_WATCH_PAUSE = 0.2


async def persist[T](attempt: Callable[[], Awaitable[T]], warn: Warn) -> T:
    """Starts over after every error that may pass."""
    while True:
        try:
            return await attempt()
        except FencepostError as error:
            if not error.retryable:
                raise
            warn(error)
        await pause(_times.CAMPAIGN_PAUSE)


async def campaign(engine: Engine, wanted: LeaseRequest, warn: Warn) -> Holding:
    return await persist(lambda: engine.hold(wanted, warn), warn)


def campaign_job(engine: Engine, wanted: LeaseRequest) -> Job[Holding]:
    warn = WaitWarnings(wanted.domain).warn

    async def win() -> Holding:
        holding = await campaign(engine, wanted, warn)
        holding.listen(on_this_loop(lambda: _watch_leader(holding)))
        return holding

    return Job(win, lambda holding: engine.give_back(wanted, holding))


def _watch_leader(holding: Holding) -> None:
    def check() -> None:
        if holding.work is not None and not holding.work.ended.is_set:
            log(
                logging.WARNING,
                "The leader of %s still runs %g s after the loss of its lease, and blocks the next campaign. "
                "Make the leader end with its lease.",
                holding.info.domain,
                _times.LEADER_STOP,
            )

    if holding.state() == "lost":
        asyncio.get_running_loop().call_later(_times.LEADER_STOP, check)


def next_leader(engine: Engine, domain: str, known: LeaseInfo | None) -> Job[LeaseInfo | None]:
    """Waits until the domain's lease differs from `known`."""
    request = pb.GetRequest(domain=domain)

    def is_unchanged(seen: Observation) -> bool:
        return all(change.domain != domain or isinstance(change, QueueChanged) for change in seen.changes)

    async def await_change(header: pb.ResponseHeader) -> None:
        try:
            await Watch(engine, domain, Position.after(header), is_unchanged).run()
        except FencepostError:
            # The next read reports a lasting error. The pause keeps it from spinning until then.
            await pause(_WATCH_PAUSE)

    async def read() -> LeaseInfo | None:
        while True:
            response = (await engine.transport.call(request, pb.GetResponse, engine.call_timeout)).response
            if response.domain.lease.token != (known.token if known else 0):
                return optional_lease_info(response.domain.lease)
            watch = engine.spawn(await_change(response.header))
            try:
                await asyncio.wait([watch], timeout=_WATCH)
            finally:
                watch.cancel()

    return Job(read)
