"""The asyncio API."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import TYPE_CHECKING, TypeVar

from ._base_client import BaseClient
from ._errors import LeaseLostError, NotGrantedError, StaleTokenError
from ._lease import AsyncLease
from ._options import AcquireOptions, LeaseOptions, campaign_request, lease_request
from ._views import DomainInfo, LeaseInfo
from ._work import check_work, checked_decorator, run_work_async

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")


class AsyncClient(BaseClient):
    """The asyncio form of `Client`, with the same arguments and errors. It is not bound to one event loop."""

    @checked_decorator
    @contextlib.asynccontextmanager
    async def lease(self, domain: str, **options: Unpack[AcquireOptions]) -> AsyncIterator[AsyncLease]:
        """Works like `Client.lease`, for an `async with` block or an async function. A loss cancels neither."""
        async with await self.acquire(domain, **options) as lease:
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

    async def elect(
        self, domain: str, lead: Callable[[AsyncLease], Awaitable[T]], **options: Unpack[LeaseOptions]
    ) -> T:
        """Works like `Client.elect`, but cancels `lead` when the lease is lost or the client is closed.

        The next campaign starts only after `lead` has ended.
        """
        check_work(lead, awaited=True)
        wanted = campaign_request(domain, options)
        while True:
            engine = self._engine()
            lease = AsyncLease(engine, await engine.run_async(engine.campaign(wanted)))
            try:
                async with lease:
                    return await self._lead_while_held(lease, lead)
            except (LeaseLostError, StaleTokenError):
                lease._raise_if_closed()
                if not lease._was_deposed():
                    raise

    async def observe_leader(self, domain: str) -> AsyncIterator[LeaseInfo | None]:
        """Works like `Client.observe_leader`, for `async for`."""
        leader = (await self.get(domain)).lease
        while True:
            yield leader
            engine = self._engine()
            leader = await engine.run_async(engine.next_leader(domain, leader))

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
        if engine := self._mark_closed():
            for duration in engine.close():
                await engine.closed.wait_async(duration)

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def _lead_while_held(self, lease: AsyncLease, lead: Callable[[AsyncLease], Awaitable[T]]) -> T:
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
            lease.check()
        return leading.result()
