"""Acquires several domains, all or none."""

import asyncio
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from . import _clock
from ._engine import Engine, Job
from ._errors import FencepostError, InvalidOptionsError
from ._holding import Holding
from ._options import AcquireAllOptions, lease_request, reject_unknown
from ._threads import on_this_loop


def acquire_all(engine: Engine, domains: Iterable[str], options: Mapping[str, Any]) -> Job[list[Holding]]:
    if isinstance(domains, str) or not isinstance(domains, Iterable):
        raise InvalidOptionsError(f"The domains must be a list of strings, not {domains!r:.300}.")
    # After a failure, a minimum hold would keep the earlier domains closed although no work ran.
    reject_unknown(options, AcquireAllOptions.__optional_keys__)
    asked = [lease_request(domain, options) for domain in domains]
    requests = {wanted.domain: wanted for wanted in asked}
    held: dict[str, Holding] = {}

    def interrupt() -> None:
        if job.task is not None and held:
            job.task.cancel()

    def give_back() -> None:
        while held:
            domain, holding = held.popitem()
            engine.give_back(requests[domain], holding)

    async def take_in_order() -> None:
        started_at = _clock.now()
        try:
            # Every client takes the domains in byte order, so no two can wait for each other.
            for domain, wanted in sorted(requests.items()):
                left = max(wanted.wait - (_clock.now() - started_at), 0.001)
                held[domain] = await engine.hold(replace(wanted, wait=min(wanted.wait, left), progress_timeout=0))
                held[domain].listen(on_this_loop(interrupt))
        finally:
            # A loss cancels the pending acquire, and is the real cause.
            for holding in held.values():
                if loss := holding.error():
                    # The caller has never seen that lease, so no work has run under it.
                    loss.outcome = "not-done"
                    raise loss from None

    async def run() -> list[Holding]:
        try:
            await take_in_order()
        except (Exception, asyncio.CancelledError) as error:
            give_back()
            # The caller's next attempt must not meet the leases of this one.
            if isinstance(error, FencepostError):
                await engine.await_cleanups()
            raise
        # The caller cannot report progress before it has the leases.
        for domain, holding in held.items():
            engine.expect_progress(holding, requests[domain].progress_timeout)
        return [held[wanted.domain] for wanted in asked]

    job = Job(run, lambda _: give_back())
    return job
