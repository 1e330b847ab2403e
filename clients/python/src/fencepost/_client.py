"""The synchronous API."""

import contextlib
import threading
from collections.abc import Callable, Generator, Iterable, Iterator
from typing import Unpack

from ._base_client import BaseClient
from ._elect import campaign_job, next_leader
from ._errors import AbortedError, ClosedError, LeaseLostError, NotGrantedError, StaleTokenError, WorkTimeoutError
from ._group.runners import ThreadRunner
from ._holding import recording_work
from ._lease import Lease, release_all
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
from ._schedule import Replica, postpone_close, stop_schedules
from ._several import acquire_all
from ._views import DomainInfo, DomainSummary, LeaseInfo, Observation, Run, domain_summary
from ._work import check_work, checked_decorator, run_work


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

        As a decorator, it holds a lease during each call. It rejects async functions and generator functions.
        """
        with self.acquire(domain, abort=abort, **options) as lease, self._around_work([lease]):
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

    @checked_decorator
    @contextlib.contextmanager
    def leases(
        self, domains: Iterable[str], *, abort: threading.Event | None = None, **options: Unpack[AcquireAllOptions]
    ) -> Iterator[tuple[Lease, ...]]:
        """Works like `lease`, for the leases of `acquire_all`."""
        leases = self.acquire_all(domains, abort=abort, **options)
        try:
            for lease in leases:
                lease._begin_work(threading.get_ident())
            with recording_work([lease._holding for lease in leases]), self._around_work(leases):
                yield leases
        finally:
            release_all(leases)
        for lease in leases:
            lease._raise_if_interrupted()

    def acquire_all(
        self, domains: Iterable[str], *, abort: threading.Event | None = None, **options: Unpack[AcquireAllOptions]
    ) -> tuple[Lease, ...]:
        """Returns a lease for each domain, in the given order. The caller must release each one.

        It takes the domains in byte order, so such calls cannot deadlock. After an error it holds none. It raises the
        errors of `acquire`, or `LeaseLostError` if one lease is lost during the wait for another.
        """
        engine = self._engine()
        return tuple(Lease(engine, each) for each in engine.run(acquire_all(engine, domains, options), abort))

    def elect[T](
        self,
        domain: str,
        lead: Callable[[Lease], T],
        *,
        abort: threading.Event | None = None,
        **options: Unpack[LeaseOptions],
    ) -> T:
        """Waits for the lease without a time limit, calls `lead` with it, releases it and returns the result.

        When the lease is lost, `lead` must return, or raise `LeaseLostError`, `StaleTokenError` or `WorkTimeoutError`.
        The client then campaigns again, as it does after the error of `check` in jeopardy. Any other exception ends the
        election. `abort` ends a campaign with `AbortedError`, and `close` ends a campaign or a term with `ClosedError`.
        """
        check_work(lead, awaited=False)
        wanted = campaign_request(domain, options)
        while True:
            engine = self._engine()
            lease = Lease(engine, engine.run(campaign_job(engine, wanted), abort))
            try:
                with lease, self._around_work([lease]):
                    return run_work(lead, lease)
            except (LeaseLostError, StaleTokenError, WorkTimeoutError) as error:
                lease._raise_if_closed()
                if not lease._was_deposed(error):
                    raise

    def schedule(
        self,
        domain: str,
        job: Callable[[Lease, Run], object],
        *,
        abort: threading.Event | None = None,
        **options: Unpack[ScheduleOptions],
    ) -> None:
        """Calls `job(lease, run)` in this thread whenever a run is due, in one of the processes that make this call.

        A run counts as done when `job` returns. After an exception, a crash or a lost lease, the cluster grants the
        same run again, so `job` must be safe to repeat for one `run.due_at`. Missed runs follow in order, and runs
        never overlap. A previous attempt in a paused process may still be running, and only a guard stops its writes.
        `ScheduleOptions` describes the options. See docs/guides/schedules.md.

        The call returns after `abort` or `close`, once a running job has ended. An interrupt, such as Ctrl-C, ends the
        job and is raised. A schedule that the cluster rejects raises `ClusterError` with the code `INVALID_REQUEST`.
        """
        check_work(job, awaited=False)
        wanted = schedule_request(domain, options)
        engine = self._engine()
        try:
            with Replica(engine, wanted, options.get("on_error"), threading.get_ident()) as replica:
                while True:
                    try:
                        lease = Lease(engine, engine.run(replica.next_run(), abort))
                    except AbortedError, ClosedError:
                        return
                    try:
                        with replica.attempt(lease) as run, self._around_work([lease]):
                            run_work(job, lease, run)
                    finally:
                        lease.release()
        finally:
            if engine.postponed_close == threading.get_ident():
                self.close()

    def group(
        self,
        name: str,
        work: Callable[[int, Lease, threading.Event], object],
        *,
        shards: int,
        abort: threading.Event | None = None,
        **options: Unpack[GroupOptions],
    ) -> None:
        """Joins a group, and calls `work(shard, lease, stop)` in a new thread for each shard that this worker gets.

        The work must return once `stop` is set. Work that raises starts again after a pause. The name is a domain of
        up to 210 bytes, and `shards` is from 1 to 1 000. Another number than the group's raises `InvalidOptionsError`.

        After `abort` the worker stops its work, releases its shards and returns. An interrupt, such as Ctrl-C, is
        raised after the same steps. `close` also stops the work, and ends this call with `ClosedError`.
        """
        check_work(work, awaited=False)
        ThreadRunner(self._engine(), name, shards, options, work).run(abort)

    def list(self, prefix: str = "") -> Iterator[DomainSummary]:
        """Yields the domains under a prefix that are held, in cool-down or have waiters, in byte order.

        Each page of up to 1 000 domains is a linearizable read. The pages do not form one snapshot.
        """
        page = None
        while page is None or page.next_page_token:
            engine = self._engine()
            page = engine.run(list_page(engine, prefix, page))
            yield from map(domain_summary, page.domains)

    def observe(
        self, prefix: str = "", *, from_revision: int = 0, abort: threading.Event | None = None
    ) -> Generator[Observation]:
        """Yields the changes under a prefix, each once and in order, until `abort` is set or the generator is closed.

        The watch starts at `from_revision`, or by default with its first item. It resumes on any node, and fails after
        none has served it for `call_timeout`. It raises `CompactedError` if no node retains the next changes.
        """
        with contextlib.closing(Observer(prefix, from_revision)) as observer, contextlib.suppress(AbortedError):
            while True:
                engine = self._engine()
                yield from engine.run(observer.read(engine), abort)

    def observe_leader(self, domain: str) -> Iterator[LeaseInfo | None]:
        """Yields the domain's lease, or None if it has none: first the current one, then after each change.

        A lease that begins and ends between two items is skipped.
        """
        leader = self.get(domain).lease
        while True:
            yield leader
            engine = self._engine()
            leader = engine.run(next_leader(engine, domain, leader))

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

        Before that, it stops all schedules, and waits up to a minute for their running jobs. In a thread that is
        inside `schedule`, such as in a signal handler, it returns at once, and that call closes the client at its end.

        The leases then count as ended. Blocks, leaders and the work of groups have two seconds to end before their
        release is sent. Work that still runs, such as the caller's own, causes a warning.

        It waits for the releases in steps of two seconds, and gives up after a step in which none has succeeded.
        """
        if postpone_close(self._started_engine(), threading.get_ident()):
            return
        try:
            for ended, duration in stop_schedules(self._started_engine(), threading.get_ident()):
                ended.wait(duration)
        finally:
            if engine := self._mark_closed():
                for duration in engine.close(threading.get_ident()):
                    engine.closed.wait(duration)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
