"""The asyncio API."""

import asyncio
import contextlib
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Iterable
from typing import Unpack

from ._base_client import BaseClient
from ._cancel import cancelled_on_loss
from ._elect import campaign_job, next_leader
from ._errors import ClosedError, LeaseLostError, NotGrantedError, StaleTokenError, WorkTimeoutError
from ._group.runners import TaskRunner
from ._holding import recording_work
from ._lease import AsyncLease, release_all_async
from ._observe import Observer, list_page
from ._options import (
    AcquireAllOptions,
    AcquireOptions,
    GroupOptions,
    LeaseOptions,
    ScheduleOptions,
    campaign_request,
    lease_request,
    schedule_request,
)
from ._schedule import Replica, exact_cancellation, stop_schedules
from ._several import acquire_all
from ._views import DomainInfo, DomainSummary, LeaseInfo, Observation, Run, domain_summary
from ._work import check_work, checked_decorator, run_work_async


class AsyncClient(BaseClient):
    """The asyncio form of `Client`, with the same arguments and errors. It is not bound to one event loop."""

    @checked_decorator
    @contextlib.asynccontextmanager
    async def lease(
        self, domain: str, *, cancel_on_loss: bool = False, **options: Unpack[AcquireOptions]
    ) -> AsyncIterator[AsyncLease]:
        """Works like `Client.lease`, for an `async with` block or an async function.

        With `cancel_on_loss`, a loss or a close cancels the block, which ends with `LeaseLostError` or `ClosedError`.
        """
        async with await self.acquire(domain, **options) as lease:
            with self._around_work([lease]), cancelled_on_loss([lease] if cancel_on_loss else []):
                yield lease

    async def acquire(self, domain: str, **options: Unpack[AcquireOptions]) -> AsyncLease:
        """Works like `Client.acquire`. A cancellation withdraws the request, even if it has just been granted."""
        engine = self._engine()
        return AsyncLease(engine, await engine.run_async(engine.acquire(lease_request(domain, options))))

    async def try_acquire(self, domain: str, **options: Unpack[AcquireOptions]) -> AsyncLease | None:
        """Works like `Client.try_acquire`."""
        try:
            return await self.acquire(domain, **options)
        except NotGrantedError as error:
            if not error.retryable:
                raise
            return None

    @checked_decorator
    @contextlib.asynccontextmanager
    async def leases(
        self, domains: Iterable[str], *, cancel_on_loss: bool = False, **options: Unpack[AcquireAllOptions]
    ) -> AsyncIterator[tuple[AsyncLease, ...]]:
        """Works like `lease`, for the leases of `acquire_all`."""
        leases = await self.acquire_all(domains, **options)
        try:
            for lease in leases:
                lease._begin_work(asyncio.current_task())
            with (
                recording_work([lease._holding for lease in leases]),
                self._around_work(leases),
                cancelled_on_loss(leases if cancel_on_loss else []),
            ):
                yield leases
        finally:
            await release_all_async(leases)
        for lease in leases:
            lease._raise_if_interrupted()

    async def acquire_all(self, domains: Iterable[str], **options: Unpack[AcquireAllOptions]) -> tuple[AsyncLease, ...]:
        """Works like `Client.acquire_all`. A cancellation gives up all domains."""
        engine = self._engine()
        return tuple(AsyncLease(engine, each) for each in await engine.run_async(acquire_all(engine, domains, options)))

    async def elect[T](
        self, domain: str, lead: Callable[[AsyncLease], Awaitable[T]], **options: Unpack[LeaseOptions]
    ) -> T:
        """Works like `Client.elect`, but cancels `lead` when the lease is lost or the client is closed.

        The next campaign starts only after `lead` has ended.
        """
        check_work(lead, awaited=True)
        wanted = campaign_request(domain, options)
        while True:
            engine = self._engine()
            lease = AsyncLease(engine, await engine.run_async(campaign_job(engine, wanted)))
            try:
                async with lease:
                    with self._around_work([lease]):
                        return await self._lead_while_held(lease, lead)
            except (LeaseLostError, StaleTokenError, WorkTimeoutError) as error:
                lease._raise_if_closed()
                if not lease._was_deposed(error):
                    raise

    async def schedule(
        self, domain: str, job: Callable[[AsyncLease, Run], Awaitable[object]], **options: Unpack[ScheduleOptions]
    ) -> None:
        """Works like `Client.schedule`, but awaits `job` in this task, and cancels it when its lease is lost.

        To shut down, close the client. The close waits for a running job, and this call then returns. Cancelling this
        call also cancels a running job, whose run is then repeated.
        """
        check_work(job, awaited=True)
        wanted = schedule_request(domain, options)
        engine = self._engine()
        with Replica(engine, wanted, options.get("on_error"), asyncio.current_task()) as replica:
            while True:
                try:
                    lease = AsyncLease(engine, await engine.run_async(replica.next_run()))
                except ClosedError:
                    return
                try:
                    with (
                        replica.attempt(lease) as run,
                        self._around_work([lease]),
                        exact_cancellation(),
                        cancelled_on_loss([lease]),
                    ):
                        await run_work_async(job, lease, run)
                finally:
                    await lease.release()

    async def group(
        self,
        name: str,
        work: Callable[[int, AsyncLease], Awaitable[object]],
        *,
        shards: int,
        **options: Unpack[GroupOptions],
    ) -> None:
        """Works like `Client.group`, but runs `work(shard, lease)` as a task, and cancels that task to stop it.

        Cancel this call to leave the group. The cancellation is raised after the shards are released.
        """
        check_work(work, awaited=True)
        await TaskRunner(self._engine(), name, shards, options, work).run()

    async def list(self, prefix: str = "") -> AsyncIterator[DomainSummary]:
        """Works like `Client.list`, for `async for`."""
        page = None
        while page is None or page.next_page_token:
            engine = self._engine()
            page = await engine.run_async(list_page(engine, prefix, page))
            for domain in page.domains:
                yield domain_summary(domain)

    async def observe(self, prefix: str = "", *, from_revision: int = 0) -> AsyncGenerator[Observation]:
        """Works like `Client.observe`, for `async for`. A cancellation ends the watch."""
        with contextlib.closing(Observer(prefix, from_revision)) as observer:
            while True:
                engine = self._engine()
                for observation in await engine.run_async(observer.read(engine)):
                    yield observation

    async def observe_leader(self, domain: str) -> AsyncIterator[LeaseInfo | None]:
        """Works like `Client.observe_leader`, for `async for`."""
        leader = (await self.get(domain)).lease
        while True:
            yield leader
            engine = self._engine()
            leader = await engine.run_async(next_leader(engine, domain, leader))

    async def get(self, domain: str) -> DomainInfo:
        """Works like `Client.get`."""
        engine = self._engine()
        return await engine.run_async(engine.get(domain))

    async def verify(self, domain: str, token: int) -> bool:
        """Works like `Client.verify`."""
        engine = self._engine()
        return await engine.run_async(engine.verify(domain, token))

    async def close(self) -> None:
        """Works like `Client.close`."""
        try:
            for ended, duration in stop_schedules(self._started_engine(), asyncio.current_task()):
                await ended.wait_async(duration)
        finally:
            if engine := self._mark_closed():
                for duration in engine.close(asyncio.current_task()):
                    await engine.closed.wait_async(duration)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def _lead_while_held[T](self, lease: AsyncLease, lead: Callable[[AsyncLease], Awaitable[T]]) -> T:
        leading: asyncio.Task[T] = asyncio.create_task(run_work_async(lead, lease))

        def stop() -> None:
            if self._closed or lease.state == "lost":
                leading.cancel()

        lease._listen(stop)
        cancellation: asyncio.CancelledError | None = None
        # The lease is released next, so even a cancelled election waits until the work has ended.
        while not leading.done():
            try:
                await asyncio.wait([leading])
            except asyncio.CancelledError as error:
                cancellation = error
                leading.cancel()
        if cancellation is not None:
            raise cancellation
        if leading.cancelled():
            self._raise_if_closed()
            if lease.state != "held":
                lease.check()
        return leading.result()
