"""The operations of a client, as coroutines on an event loop with its own thread. Both APIs submit work to it.

The thread keeps the renewals going while the program blocks, and gives the safety rules one implementation.
"""

import asyncio
import contextlib
import logging
import os
import socket
import threading
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator
from typing import Any

from . import _clock, _times
from ._aborts import POLL_INTERVAL, Abort, AbortWatcher, caller_must_poll
from ._acquire import Acquisition
from ._errors import AbortedError, ClosedError, FencepostError, InvalidOptionsError, LeaseLostError, UnreachableError
from ._gevent import native
from ._grpc.tls import public_roots
from ._holding import Holding, Work
from ._lifeline import Lifeline
from ._listener import Dispatcher, LeaseListener
from ._options import LeaseRequest, valid_domain
from ._poller import Poller
from ._renewer import Renewer
from ._retry import Transport
from ._settings import Settings
from ._threads import Latch, Loop, log, resolve, start_thread
from ._views import DomainInfo, domain_info, reason_of
from ._warnings import Warn
from .v1 import lease_pb2 as pb

# A caller that need not poll wakes only to notice a stall, this many times within its limit. Thousands may wait.
_STALL_CHECKS = 4


class Job[T]:
    """An operation that a caller waits for. `undo` gets a result that arrives after the caller has left."""

    def __init__(self, work: Callable[[], Awaitable[T]], undo: Callable[[T], object] | None = None) -> None:
        self.work = work
        self.undo = undo
        self.task: asyncio.Future[T] | None = None
        self.done = Latch()
        self.abort: Abort | None = None

    def result(self) -> T:
        if self.task is None or self.task.cancelled():
            raise ClosedError
        return self.task.result()


class Engine:
    """Any thread may create, run and post jobs. Only jobs use `transport` and the methods from `hold` on.

    No wait relies on the engine's thread to end it. That thread may need a lock, such as that of a log handler, which
    the code under a signal handler holds, or which a fork has copied in its locked state.
    """

    def __init__(self, settings: Settings, listener: LeaseListener | None) -> None:
        if settings.tls and settings.tls.ca_file is None:
            public_roots()
        self.closed = Latch()
        self.call_timeout = settings.call_timeout
        self._holder = settings.holder or f"{socket.gethostname()[:200]}/pid-{os.getpid()}"
        self.transport = Transport(settings)
        self.schedules: set[Work] = set()
        """The calls of `schedule`. A close stops them and waits for their jobs, before it ends anything else."""
        self.schedules_stopped = False
        self.postponed_close: object = None
        self._tasks: set[asyncio.Future[Any]] = set()
        self._cleanups: set[asyncio.Future[Any]] = set()
        self._flushes: set[asyncio.Future[None]] = set()
        """These futures are resolved when no cleanup is left."""
        self._cleaned = 0
        """Counts the releases and withdrawals that the cluster has confirmed."""
        self._renewer = Renewer(self.transport, self.spawn)
        self._lifeline = Lifeline(self.transport, self._renewer)
        self._aborts = AbortWatcher()
        self._loop = Loop(Poller())
        self._lock = native("_thread", "RLock")()
        self._pid = os.getpid()
        self._closing = False
        self._closer: object = None
        self._dropped = False
        self._dispatcher: Dispatcher | None = None
        try:
            if listener is not None:
                self._dispatcher = Dispatcher(listener)
            start_thread("fencepost", self._serve)
        except RuntimeError:
            if self._dispatcher:
                self._dispatcher.stop()
            self._loop.close()
            self._loop.poller.close()
            raise

    def run[T](self, job: Job[T], abort: threading.Event | None = None) -> T:
        """Blocks until the job ends. `abort`, or an interrupt such as Ctrl-C, abandons it."""
        if abort is not None and abort.is_set():
            raise AbortedError
        woken = Latch()
        job.done.listen(woken.set)
        step = self.prepare_wait(job, abort, woken.set)
        try:
            self.post(self.start, job)
            for duration in self.while_running(step):
                # The program may have cleared the event again since the watcher saw it.
                was_aborted = woken.wait(duration) and not job.done.is_set
                if was_aborted or (abort is not None and abort.is_set()):
                    raise AbortedError
                if job.done.is_set:
                    break
        except BaseException:
            self._abandon(job)
            # The process may exit next, so the withdrawal is sent first.
            self.flush()
            raise
        return job.result()

    async def run_async[T](self, job: Job[T]) -> T:
        """Waits for the job on the caller's event loop. A cancellation, or the close of that loop, abandons it."""
        loop = asyncio.get_running_loop()
        # A task of a closed loop never resumes. This callback is the first, so the task cannot have the result yet.
        job.done.listen(lambda: self._abandon(job) if loop.is_closed() else None)
        self.post(self.start, job)
        try:
            for duration in self.while_running(self.task_step()):
                if await job.done.wait_async(duration):
                    break
        except BaseException:
            self._abandon(job)
            raise
        return job.result()

    def release_and_wait(self, holdings: list[Holding]) -> list[LeaseLostError | None]:
        """Runs the job of `release`, and blocks for a limited time. An interrupt does not stop the Release."""
        job = self.release(holdings)
        self.post(self.start, job)
        # The garbage collector may end a generator's `with` block on the engine's thread, which cannot wait for itself.
        if asyncio._get_running_loop() is self._loop:
            return []
        return job.result() if job.done.wait(self._stall_limit()) else []

    def flush(self) -> None:
        """Waits briefly for the releases and withdrawals in flight."""
        job = Job(self.await_cleanups)
        try:
            self.post(self.start, job)
        except ClosedError:
            return
        job.done.wait(_times.CLOSE_CLEANUP)

    def close(self, caller: object = None) -> Iterator[float]:
        """Ends all operations, releases all leases, and stops the thread. Returns the steps of a wait for `closed`.

        The work that `caller` owns is not awaited, because it cannot continue before the close has returned.
        """
        with self._lock:
            if not self._closing:
                self._closing, self._closer = True, caller
                self._loop.post(self._loop.stop)
        return self._while_cleaning(_times.CLOSE_WORK + _times.CLOSE_CLEANUP)

    def close_when_idle(self) -> None:
        """Closes after the last lease has ended. A finalizer may call this method, because it takes no lock."""
        self._dropped = True
        self._loop.post(self._close_if_unused)

    def acquire(self, wanted: LeaseRequest) -> Job[Holding]:
        return Job(lambda: self.hold(wanted), lambda holding: self.give_back(wanted, holding))

    def release(self, holdings: list[Holding]) -> Job[list[LeaseLostError | None]]:
        """Sends the Releases of leases that are marked as released. Each result is a loss that a response reveals."""

        def send() -> asyncio.Future[list[LeaseLostError | None]]:
            def report() -> None:
                timer.cancel()
                resolve(results, [each.result() if each.done() and not each.cancelled() else None for each in sending])

            def on_done(task: asyncio.Task[LeaseLostError | None]) -> None:
                pending.remove(task)
                if not pending:
                    report()

            # Each Release has its own task, so neither a timeout nor a cancellation stops it.
            sending = [self.start_release(each) for each in holdings]
            pending, results = set(sending), self._loop.create_future()
            timer = self._loop.call_later(self.call_timeout, report)
            for each in sending:
                each.add_done_callback(on_done)
            return results

        return Job(send)

    def get(self, domain: str) -> Job[DomainInfo]:
        request = pb.GetRequest(domain=valid_domain(domain))

        async def get() -> DomainInfo:
            reply = await self.transport.call(request, pb.GetResponse, self.call_timeout)
            return domain_info(reply.response.domain)

        return Job(get)

    def verify(self, domain: str, token: int) -> Job[bool]:
        if type(token) is not int or not 0 < token < 2**53:
            raise InvalidOptionsError(f"token must be an integer from 1 to 2^53 - 1, not {token!r}.")
        request = pb.VerifyRequest(lease=pb.LeaseRef(domain=valid_domain(domain), token=token))

        async def verify() -> bool:
            reply = await self.transport.call(request, pb.VerifyResponse, self.call_timeout)
            return reply.response.HasField("current")

        return Job(verify)

    def task_step(self) -> float:
        """Returns how many seconds a waiting task may sleep."""
        return self._stall_limit() / _STALL_CHECKS

    def prepare_wait[T](self, job: Job[T], abort: threading.Event | None, wake: Callable[[], object]) -> float:
        """Returns how many seconds the calling thread may sleep. If that is long, `wake` reports an abort sooner."""
        if caller_must_poll(abort):
            return POLL_INTERVAL
        if abort is not None:
            job.abort = Abort(abort, wake)
        return self.task_step()

    def while_running(self, interval: float) -> Iterator[float]:
        """Yields the steps of a wait. It counts steps instead of time, so a pause of the whole process is no stall."""
        stalled, limit, is_first = 0.0, self._stall_limit(), True
        # A caller with short steps lets an idle engine sleep for this long, which does not count as a stall.
        rest = max(self.task_step() - interval, 0)
        while stalled < rest + limit:
            turns, started_at = self._loop.turns, self._loop.time()
            # Most waits end in their first step, and a second wake-up would cost them a switch of threads.
            if not is_first and stalled >= rest:
                self._loop.wake()
            is_first = False
            yield interval
            # A test's event loop may skip time.
            waited = min(interval, self._loop.time() - started_at)
            stalled = stalled + waited if turns == self._loop.turns else 0
        raise UnreachableError(
            f"The client's thread has not run for {limit:g} s. Check that no handler of the logger `fencepost` blocks."
        )

    def post(self, action: Callable[..., object], *arguments: object) -> None:
        if self._pid != os.getpid():
            raise ClosedError
        with self._lock:
            if self._closing:
                raise ClosedError
            self._loop.post(action, *arguments)
            # A signal handler on this thread may have closed the client since the check.
            if self._loop.is_closed():
                raise ClosedError

    async def hold(self, wanted: LeaseRequest, warn: Warn | None = None) -> Holding:
        """Acquires a lease and starts its renewals. `warn` gets the errors after which the wait continues."""
        skew = _clock.skew()
        reporter = self._dispatcher.begin(wanted.domain) if self._dispatcher else None
        acquisition = Acquisition(
            self.transport, self._lifeline, wanted, self._holder, self.call_timeout, self._withdraw, warn
        )
        try:
            grant = await acquisition.run()
        except (Exception, asyncio.CancelledError) as error:
            if reporter:
                reporter.failed(error)
            raise
        holding = Holding(grant.response, grant.sent_at, skew, reporter)
        if reporter:
            reporter.acquired(holding.info)

        def on_end() -> None:
            if holding.state() == "lost":
                with contextlib.suppress(ClosedError):
                    self.post(on_loss)

        def on_loss() -> None:
            self._renewer.remove(holding)
            error = holding.error()
            # The last renewal may have succeeded without a response, so a release spares the next holder the wait. A
            # lease with a cool-down must expire instead, because only an expiry starts the cool-down.
            if error is not None and error.reason in ("deadline", "no_progress") and wanted.cool_down == 0:
                self.start_release(holding)
            self._close_if_unused()

        self._renewer.add(holding, grant.sent_at)
        self.expect_progress(holding, wanted.progress_timeout)
        if wanted.crash_grace:
            self._lifeline.add(holding, wanted.crash_grace)
        holding.listen(on_end)
        return holding

    def expect_progress(self, holding: Holding, timeout: float) -> None:
        self._renewer.expect_progress(holding, timeout)

    def give_back(self, wanted: LeaseRequest, holding: Holding) -> None:
        """Ends a lease that the caller never got. Unlike a release, a withdrawal starts no minimum hold."""
        holding.mark_released()
        self._renewer.remove(holding)
        self._withdraw(wanted.domain, holding.request_id)

    def _withdraw(self, domain: str, request_id: str) -> None:
        async def withdraw() -> None:
            request = pb.WithdrawRequest(domain=domain, request_id=request_id)
            with contextlib.suppress(FencepostError):
                await self.transport.call(request, pb.WithdrawResponse, _times.WITHDRAW)
                self._cleaned += 1

        self._spawn(withdraw(), self._cleanups)

    def start_release(self, holding: Holding) -> asyncio.Task[LeaseLostError | None]:
        async def release() -> LeaseLostError | None:
            info = holding.info
            # After one TTL the lease has expired anyway.
            with contextlib.suppress(FencepostError):
                reply = await self.transport.call(holding.release_request(), pb.ReleaseResponse, info.ttl)
                self._cleaned += 1
                ended = reply.response.ended
                # A TTL's expiry is no loss here, because the work ended before the safe deadline.
                if ended.reason == pb.END_REASON_FORCE_RELEASED or ended.by == "lifeline":
                    loss = LeaseLostError(info.domain, info.token, reason_of(ended), ended.note, ended.by)
                    if holding.state() == "released":
                        if holding.reporter:
                            holding.reporter.post("lost_before_release", loss.reason)
                        log(logging.WARNING, "%s", loss)
                    return loss
            return None

        self._renewer.remove(holding)
        return self._spawn(release(), self._cleanups)

    def _stall_limit(self) -> float:
        return self.call_timeout + 2 * _times.CLOSE_CLEANUP

    def _close_if_unused(self) -> None:
        if self._dropped and not self._tasks and not self._cleanups and self._renewer.is_empty():
            self.close()

    def spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task that a close cancels."""
        return self._spawn(work, self._tasks)

    def _spawn[T](self, work: Coroutine[Any, Any, T], group: set[asyncio.Future[Any]]) -> asyncio.Task[T]:
        task = self._loop.create_task(work)
        group.add(task)
        task.add_done_callback(self._forget)
        return task

    def _forget(self, task: asyncio.Future[Any]) -> None:
        self._tasks.discard(task)
        self._cleanups.discard(task)
        while self._flushes and not self._cleanups:
            resolve(self._flushes.pop(), None)
        self._close_if_unused()

    def start[T](self, job: Job[T]) -> None:
        def report(task: asyncio.Future[T]) -> None:
            self._forget(task)
            # asyncio would log the error of an abandoned job as never retrieved.
            if not task.cancelled():
                task.exception()
            job.done.set()

        job.task = asyncio.ensure_future(job.work(), loop=self._loop)
        self._tasks.add(job.task)
        job.task.add_done_callback(report)
        if job.abort is not None:
            self._aborts.watch(job.task, job.abort)

    def _abandon[T](self, job: Job[T]) -> None:
        def abandon() -> None:
            task = job.task
            if task is None:
                return
            if task.cancel():
                # The task starts its withdrawal when it handles the cancellation, so `flush` must wait for that too.
                self._cleanups.add(task)
            elif job.undo is not None and not task.cancelled() and task.exception() is None:
                job.undo(task.result())

        # A close ends every operation and every lease itself.
        with contextlib.suppress(ClosedError):
            self.post(abandon)

    async def await_cleanups(self) -> None:
        if self._cleanups:
            flushed = self._loop.create_future()
            self._flushes.add(flushed)
            await asyncio.wait([flushed], timeout=_times.CLOSE_CLEANUP)
            self._flushes.discard(flushed)

    def _while_cleaning(self, interval: float) -> Iterator[float]:
        """Yields the steps of a close's wait, until the cluster has confirmed no cleanup during a whole step."""
        cleaned = -1
        while cleaned != self._cleaned and not self.closed.is_set:
            cleaned = self._cleaned
            yield interval

    def _serve(self) -> None:
        self._loop.run_forever()
        try:
            self._loop.run_until_complete(self._shut_down())
            self.transport.close()
            self._loop.close()
        finally:
            self._loop.poller.close()
            self.closed.set()

    async def _shut_down(self) -> None:
        await _cancel_all(self._tasks)
        holdings = list(self._renewer.holdings())
        for holding in holdings:
            holding.mark_closed()
        await asyncio.gather(*[self._release_after_work(each) for each in holdings if each.state() == "released"])
        for _ in self._while_cleaning(_times.CLOSE_CLEANUP):
            await self.await_cleanups()
        await _cancel_all(asyncio.all_tasks() - {asyncio.current_task()})
        if self._dispatcher:
            # The program may shut its exporters down next.
            self._dispatcher.stop()
            await self._dispatcher.stopped.wait_async(_times.CLOSE_CLEANUP)

    async def _release_after_work(self, holding: Holding) -> None:
        work = holding.work if holding.closed else None
        if work is not None and work.stop is not None:
            work.stop()
        if work is not None and (work.owner is None or work.owner != self._closer):
            await work.ended.wait_async(_times.CLOSE_WORK)
        release = self.start_release(holding)
        if work is not None and not work.ended.is_set:
            # The release goes first, because the code under a signal handler may hold the lock of a log handler.
            await asyncio.wait([release], timeout=_times.CLOSE_CLEANUP / 2)
            log(
                logging.WARNING,
                "The work under the lease on %s still runs after the close of the client, and the lease is released. "
                "Make the work end with its lease, or close the client after the work.",
                holding.info.domain,
            )


async def _cancel_all(tasks: Iterable[asyncio.Future[Any]]) -> None:
    await asyncio.gather(*[task for task in tasks if task.cancel()], return_exceptions=True)
