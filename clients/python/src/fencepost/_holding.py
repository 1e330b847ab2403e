"""The state of one granted lease: held, then lost or released. Both APIs share it, and any thread may use it."""

import contextlib
import logging
import math
import os
from collections.abc import Callable, Iterator, Sequence
from typing import Literal

from . import _clock, _times
from ._errors import AbortedError, ClosedError, FencepostError, LeaseLostError
from ._listener import Reporter
from ._threads import Latch, is_logged, log
from ._views import lease_info, reason_of, ref_of
from .v1 import lease_pb2 as pb

State = Literal["held", "lost", "released"]


# The end of a lease is its reason, an explanation, and perhaps who ended it.
_RELEASED = ("released", "")
_CLOSED = ("released", "The client was closed.")
_FORKED = ("forked", "It belongs to the parent process. Acquire a new lease in this one.")
_HUNG = ("no_progress", "Its work did not call progress() within progress_timeout.")

NO_SCOPE = contextlib.nullcontext()


class Work:
    """The program's code that runs under a lease. The close of the client waits for it."""

    def __init__(self, owner: object = None, stop: Callable[[], object] | None = None) -> None:
        self.owner = owner
        """The task, or the id of the thread, in which the work runs."""
        self.stop = stop
        """Tells work to stop that does not watch its lease. The engine's thread calls it."""
        self.ended = Latch()


class Holding:
    """Every query reads the clock, so the result does not depend on the renewer having run.

    The class uses no lock. A signal handler may interrupt any method and then wait for the engine's thread, which would
    wait for that lock. Each change that threads race for is a single, atomic dict operation instead.
    """

    def __init__(self, grant: pb.AcquireResponse, sent_at: float, skew: float, reporter: Reporter | None) -> None:
        self.reporter = reporter
        self.info = lease_info(grant.granted)
        self.ref = ref_of(grant.granted)
        self.run: pb.Run = grant.granted.run
        self.cluster: str = grant.header.cluster
        self.incarnation: str = grant.header.incarnation
        self.request_id: str = grant.request_id
        self.renewal_error: FencepostError | None = None
        """The latest error since the last successful renewal."""
        self._pid = os.getpid()
        self._deadline = _clock.safe_deadline(sent_at, self.info.ttl)
        self._progress_timeout = math.inf
        self.hangs_at = math.inf
        """When the progress timeout passes."""
        self._checked_at, self._skew = sent_at, skew
        # The starts of the two kinds of jeopardy.
        self._jumped_at: float | None = None
        self._lifeline_broke_at: float | None = None
        self._outcome: dict[str, list[tuple[str, ...]]] = {}
        self.ended = Latch()
        self.work: Work | None = None
        self._work_failed = False
        self.reported_failure: Exception | None = None
        self.run_succeeded = False
        """Whether the job of a schedule has returned while the lease was held."""
        self.has_written = False
        """Whether a write under this lease may have committed."""

    @property
    def _end(self) -> tuple[str, ...] | None:
        claim = self._outcome.get("end")
        return claim[0] if claim else None

    @property
    def inherited(self) -> bool:
        """Whether a fork has copied the lease into this process."""
        return self._pid != os.getpid()

    @property
    def closed(self) -> bool:
        """Whether the close of the client has ended the lease."""
        return self._end is _CLOSED

    @property
    def hung(self) -> bool:
        """Whether the progress timeout has ended the lease."""
        return self._end is _HUNG

    def expect_progress(self, timeout: float) -> None:
        """Restarts the progress timeout, or suspends it with infinity."""
        self._progress_timeout = timeout
        self.progress()

    def progress(self) -> None:
        if (now := _clock.now()) < self.hangs_at:
            self.hangs_at = now + self._progress_timeout

    def remaining(self) -> float:
        """Returns the seconds until the safe deadline, or 0 if the lease has ended."""
        if self.inherited:
            return 0
        # The clock is read first. After a pause between the two readings, an old deadline would cause a false loss.
        now = _clock.now()
        left = self._deadline - now
        if self._end is not None:
            return 0
        if now >= self.hangs_at:
            self._finish(_HUNG)
            return 0
        if left > 0:
            return left
        error = self.renewal_error
        self._finish(("deadline", f"The last renewal failed: {error}" if error else "No renewal succeeded in time."))
        return 0

    def state(self) -> State:
        if self.remaining() > 0:
            return "held"
        return "released" if (self._end is _RELEASED or self.closed) and not self.inherited else "lost"

    def error(self) -> LeaseLostError | None:
        """Returns why the lease has ended, or None while it is held."""
        self.remaining()
        end = _FORKED if self.inherited else self._end
        return None if end is None else LeaseLostError(self.info.domain, self.info.token, *end)

    def in_jeopardy(self) -> bool:
        return (self.doubts_clocks() or self._lifeline_broke_at is not None) and self.remaining() > 0

    def doubts_clocks(self) -> bool:
        """Whether a pause or a clock jump has made the safe deadline unreliable."""
        # `check_clocks` records a jeopardy before it forgets the cause, so the cause is read first.
        return self._clocks_jumped(_clock.now(), _clock.skew()) or self._jumped_at is not None

    def doubt(self) -> None:
        """Starts the jeopardy of a broken lifeline, which the next renewal ends."""
        self._lifeline_broke_at = _clock.now()

    def check_clocks(self, now: float, skew: float) -> bool:
        """Returns whether a jeopardy begins. Only the renewer calls this method."""
        if jumped := self._clocks_jumped(now, skew):
            self._jumped_at = now
            self._skew = skew
            log(logging.WARNING, "The lease on %s is in jeopardy after a pause or a clock jump.", self.info.domain)
        self._checked_at = now
        return jumped

    def confirm(self, sent_at: float, skew: float) -> bool:
        """Moves the deadline, and returns False if the lease is lost or still in jeopardy.

        A response that arrives after the deadline does not revive the lease.
        """
        if (now := _clock.now()) >= self._deadline:
            return False
        self._deadline = max(self._deadline, _clock.safe_deadline(sent_at, self.info.ttl))
        self.renewal_error = None
        self.check_clocks(now, skew)
        # A renewal from before the jeopardy says nothing about the time that the clock may have missed.
        if self._jumped_at is not None and sent_at < self._jumped_at:
            return False
        self._jumped_at, self._skew = None, skew
        if self._lifeline_broke_at is not None and sent_at < self._lifeline_broke_at:
            return False
        self._lifeline_broke_at = None
        return True

    def mark_ended(self, ended: pb.Ended) -> None:
        """Records that the cluster has ended the lease."""
        self._finish((reason_of(ended), ended.note, ended.by))

    def mark_released(self) -> bool:
        """Returns False if the lease had already ended. The caller must then send no Release."""
        released = self.remaining() > 0 and self._finish(_RELEASED)
        if self.work is not None and not self.inherited:
            self.work.ended.set()
        return released

    def mark_closed(self) -> None:
        """Records that the client releases the lease, although its holder may still be working."""
        if self.remaining() > 0:
            self._finish(_CLOSED)

    def listen(self, listener: Callable[[], object]) -> None:
        """Calls `listener` once when the lease ends, on any thread, or now if it has ended. It must not block."""
        if self.remaining() == 0:
            listener()
        else:
            self.ended.listen(listener)

    def around_work(self, *domains: str) -> contextlib.AbstractContextManager[None]:
        """Returns the listener's context for the program's work under this lease, and under those on `domains`."""
        return self.reporter.around_work(domains) if self.reporter else NO_SCOPE

    def record_work(self, error: BaseException | None) -> None:
        """Records whether the work's last run has failed. Work that was told to stop has not."""
        # The failed call may have had no effect, but a caller who repeats the work would repeat its earlier writes.
        if self.has_written and isinstance(error, FencepostError):
            error.outcome = "unknown"
        if isinstance(error, SystemExit):
            self._work_failed = error.code not in (None, 0)
            return
        obeyed_close = self.closed and isinstance(error, LeaseLostError | ClosedError)
        self._work_failed = isinstance(error, Exception) and not isinstance(error, AbortedError) and not obeyed_close

    def release_request(self) -> pb.ReleaseRequest:
        """Returns the Release of the ended lease, with the outcome of its work."""
        request = pb.ReleaseRequest(lease=self.ref)
        if self.hung:
            request.outcome = pb.WORK_OUTCOME_NO_PROGRESS
        elif self.state() == "lost":
            request.outcome = pb.WORK_OUTCOME_ABANDONED
        elif self._work_failed or self.reported_failure is not None:
            request.outcome = pb.WORK_OUTCOME_FAILED
        elif self.run_succeeded:
            request.outcome = pb.WORK_OUTCOME_SUCCEEDED
        return request

    def _clocks_jumped(self, now: float, skew: float) -> bool:
        paused = now - self._checked_at - _times.CLOCK_CHECK
        return max(paused, abs(skew - self._skew)) > self.info.ttl / 3

    def _finish(self, end: tuple[str, ...]) -> bool:
        # Two callers may pass the same constant, so the dict records the first caller's own wrapper.
        claim = [end]
        if self._outcome.setdefault("end", claim) is not claim:
            return False
        self.ended.set()
        if self.reporter and (end is _RELEASED or end is _CLOSED):
            self.reporter.post("released")
        elif self.reporter:
            self.reporter.post("lost", end[0])
        level = logging.DEBUG if self.state() == "released" else logging.WARNING
        if is_logged(level):
            log(level, "%s", self.error())
        return True


@contextlib.contextmanager
def recording_work(holdings: Sequence[Holding]) -> Iterator[None]:
    """Records the end of one run of the work under `holdings`, for their releases."""
    for holding in holdings:
        holding.reported_failure = None
        holding.record_work(None)
    try:
        yield
    except BaseException as error:
        for holding in holdings:
            holding.record_work(error)
        raise
