"""The synchronous API."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, TypeVar

from ._base_client import BaseClient
from ._errors import LeaseLostError, NotGrantedError, StaleTokenError
from ._lease import Lease
from ._options import AcquireOptions, LeaseOptions, campaign_request, lease_request
from ._views import DomainInfo, LeaseInfo
from ._work import check_work, checked_decorator, run_work

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")


class Client(BaseClient):
    """A client of one cluster. Threads may share it, and a forked child may use it for leases of its own.

    Every method can raise `InvalidOptionsError`, `ClosedError`, `UnreachableError`, `UnexpectedResponseError` or
    `ClusterError`.
    """

    @checked_decorator
    @contextlib.contextmanager
    def lease(
        self, domain: str, *, abort: threading.Event | None = None, **options: Unpack[AcquireOptions]
    ) -> Iterator[Lease]:
        """Holds a lease for a `with` block. `AcquireOptions` describes the options.

        Raises `NotGrantedError` before the block, or `LeaseLostError` after a block that outlasted its lease. If
        `close` released the lease during the block, the block ends with `ClosedError`.

        As a decorator, it holds a lease during each call. It rejects async functions and generators.
        """
        with self.acquire(domain, abort=abort, **options) as lease:
            yield lease

    def acquire(self, domain: str, *, abort: threading.Event | None = None, **options: Unpack[AcquireOptions]) -> Lease:
        """Returns a lease that the caller must release, or raises `NotGrantedError`.

        It takes at most `wait` + `call_timeout`. An interrupt, such as Ctrl-C, withdraws the request. So does
        setting `abort` from another thread or a signal handler, which raises `AbortedError`.
        """
        engine = self._engine()
        return Lease(engine, engine.run(engine.acquire(lease_request(domain, options)), abort))

    def try_acquire(
        self, domain: str, *, abort: threading.Event | None = None, **options: Unpack[AcquireOptions]
    ) -> Lease | None:
        """Works like `acquire`, but returns None if the domain is unavailable. A wrong `slots` still raises."""
        try:
            return self.acquire(domain, abort=abort, **options)
        except NotGrantedError as error:
            if not error.retryable:
                raise
            return None

    def elect(
        self,
        domain: str,
        lead: Callable[[Lease], T],
        *,
        abort: threading.Event | None = None,
        **options: Unpack[LeaseOptions],
    ) -> T:
        """Waits for the lease without a time limit, calls `lead` with it, releases it and returns the result.

        When the lease is lost, `lead` must return, or raise `LeaseLostError` or `StaleTokenError`. The client then
        campaigns again. Any other exception ends the election. `abort` ends a campaign with `AbortedError`, and
        `close` ends a campaign or a term with `ClosedError`.
        """
        check_work(lead, awaited=False)
        wanted = campaign_request(domain, options)
        while True:
            engine = self._engine()
            lease = Lease(engine, engine.run(engine.campaign(wanted), abort))
            try:
                with lease:
                    return run_work(lead, lease)
            except (LeaseLostError, StaleTokenError):
                lease._raise_if_closed()
                if not lease._was_deposed():
                    raise

    def observe_leader(self, domain: str) -> Iterator[LeaseInfo | None]:
        """Yields the domain's lease, or None if it has none: first the current one, then after each change.

        A lease that begins and ends between two items is skipped.
        """
        leader = self.get(domain).lease
        while True:
            yield leader
            engine = self._engine()
            leader = engine.run(engine.next_leader(domain, leader))

    def get(self, domain: str) -> DomainInfo:
        """Reads the lease and the queue length of a domain. The read is linearizable."""
        engine = self._engine()
        return engine.run(engine.get(domain))

    def verify(self, domain: str, token: int) -> bool:
        """Returns whether a token is current. This is not a guard, because the result may be out of date at once."""
        engine = self._engine()
        return engine.run(engine.verify(domain, token))

    def close(self) -> None:
        """Ends open calls with `ClosedError`, and releases all leases.

        It waits for the releases in steps of two seconds, and gives up after a step in which none has succeeded.
        """
        if engine := self._mark_closed():
            for duration in engine.close():
                engine.closed.wait(duration)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
