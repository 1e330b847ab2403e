"""The attempts of one lifeline id.

The leader takes the close of the highest number that it knows for a death, and it may know an attempt that has had no
message. So a timer only opens attempts, and only a message closes those before it.
"""

import asyncio
import hashlib
import itertools
import logging
import math
import random
import uuid
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from . import _clock, _times
from ._endpoints import Endpoint
from ._grpc.call import Failure
from ._holding import Holding
from ._renewer import Renewer
from ._retry import Transport
from ._threads import log, resolve
from .v1 import lease_pb2 as pb

# Enough to get past three silent nodes. At this limit, the next attempt waits for the end of another.
_MAX_OPEN_ATTEMPTS = 4
# After a long wait for the GIL, timers run before the loop sees what has arrived meanwhile. It gets this many seconds.
_LAST_LOOK = 0.05
# These get a long pause. A cluster below version 7 responds with the second.
_LASTING_REJECTIONS = ("QUOTA_EXCEEDED", "INVALID_REQUEST")
_UNCONFIRMED = (
    "No node has confirmed the lifeline, so a lease with crash_grace may rely on its TTL. "
    "Check that the nodes are reachable, and that no proxy buffers responses."
)


@dataclass(eq=False)
class _Attempt:
    number: int
    endpoint: Endpoint
    started_at: float
    is_confirmed: bool = False
    is_draining: bool = False


class Attempts:
    """One timer leads to the next attempt, and only the newest attempt sets it."""

    def __init__(
        self, transport: Transport, renewer: Renewer, graces: dict[Holding, float], warn: Callable[[str], None]
    ) -> None:
        self._loop = asyncio.get_running_loop()
        self.id = str(uuid.uuid4())
        self.tried: asyncio.Future[None] = self._loop.create_future()
        """Resolves when the first attempt has an outcome."""
        self._transport = transport
        self._renewer = renewer
        self._graces = graces
        self._warn = warn
        endpoints = transport.rotation_from_follower()
        self._endpoints = itertools.cycle(endpoints)
        self._route = hashlib.sha256(",".join(sorted(each.address for each in endpoints)).encode()).hexdigest()
        self._started_at = _clock.now()
        self._readers: dict[_Attempt, asyncio.Task[None]] = {}
        self._newest = 0
        self._resumed = False
        self._was_ever_confirmed = False
        self._waits_for_room = False
        self._broken_at = math.inf
        self._backoff = _times.LIFELINE_BACKOFF
        self._pace = 0.0
        self._timer: asyncio.TimerHandle | None = None

    async def run(self) -> None:
        """Makes attempts until it is cancelled."""
        try:
            self._open_next()
            await self._loop.create_future()
        finally:
            if self._timer:
                self._timer.cancel()
            self._close_before(math.inf)

    def _open_next(self) -> None:
        is_late = _clock.now() - self._started_at >= _times.LIFELINE_UNCONFIRMED
        self._waits_for_room = len(self._readers) >= _MAX_OPEN_ATTEMPTS
        if self._waits_for_room or (is_late and not self._was_ever_confirmed):
            self._warn(_UNCONFIRMED)
        if self._waits_for_room:
            return
        self._newest += 1
        attempt = _Attempt(self._newest, next(self._endpoints), _clock.now())
        self._readers[attempt] = asyncio.create_task(self._read(attempt))
        self._expect_message(attempt, _times.LIFELINE_OPEN)

    async def _read(self, attempt: _Attempt) -> None:
        def receive(header: pb.ResponseHeader) -> None:
            self._on_message(attempt, header)
            self._use_room()

        request = pb.LifelineRequest(id=self.id, number=attempt.number, route=self._route, resumed=self._resumed)
        failure = await attempt.endpoint.lifeline(request, receive, partial(self._on_draining, attempt))
        if self._readers.pop(attempt, None):
            self._on_end(attempt, failure)
            self._use_room()

    def _use_room(self) -> None:
        if self._waits_for_room:
            self._open_next()

    def _close_before(self, number: float) -> None:
        for attempt in [each for each in self._readers if each.number < number]:
            self._readers.pop(attempt).cancel()

    def _on_message(self, attempt: _Attempt, header: pb.ResponseHeader) -> None:
        attempt.is_confirmed = True
        self._pace = header.pace_ms / 1000
        resolve(self.tried, None)
        self._close_before(attempt.number)
        # A proxy that buffers delivers a message only when a later attempt has ended the stream.
        if attempt.number < self._newest:
            return
        if _clock.now() - self._broken_at > _times.LIFELINE_HARMLESS:
            self._renewer.renew_now(self._graces)
        self._resumed = False
        self._was_ever_confirmed = True
        self._broken_at = math.inf
        if not attempt.is_draining:
            self._backoff = _times.LIFELINE_BACKOFF
            self._expect_message(attempt, _times.LIFELINE_SILENCE)

    def _expect_message(self, attempt: _Attempt, limit: float) -> None:
        on_silence = partial(self._on_silence, attempt)
        self._schedule(limit, lambda: self._schedule(_LAST_LOOK, on_silence))

    def _on_silence(self, attempt: _Attempt) -> None:
        resolve(self.tried, None)
        # A proxy may have closed the node's side of a silent stream.
        if attempt.is_confirmed:
            self._note_break()
        self._replace(attempt)

    def _on_draining(self, attempt: _Attempt) -> None:
        if attempt.number == self._newest and not attempt.is_draining:
            attempt.is_draining = True
            self._replace(attempt)

    def _replace(self, attempt: _Attempt) -> None:
        """The backoff spares an overloaded node, and a proxy that sends GOAWAY after every request."""
        if attempt.is_confirmed:
            self._resume(0)
        else:
            self._back_off()

    def _on_end(self, attempt: _Attempt, failure: Failure) -> None:
        resolve(self.tried, None)
        # A node does not report a stream that it has ended itself.
        was_rejected = failure.reason != ""
        if attempt.is_confirmed and not was_rejected:
            self._note_break()
        if attempt.number < self._newest:
            return

        was_slow = not attempt.is_confirmed and _clock.now() - attempt.started_at >= _times.LIFELINE_SLOW
        is_not_forwarded = failure.status == "UNIMPLEMENTED" and not was_rejected and not self._was_ever_confirmed
        is_permanent = was_rejected and failure.retry_delay is None
        if is_not_forwarded or is_permanent or failure.reason == "QUOTA_EXCEEDED":
            cause = f"{attempt.endpoint.address}: {failure.details} ({failure.reason or failure.status})"
            self._warn(f"The lifeline was rejected, so the lease relies on its TTL: {cause}")

        if is_not_forwarded or failure.reason in _LASTING_REJECTIONS:
            self._schedule(_times.LIFELINE_REJECTED * random.uniform(0.75, 1.25), self._open_next)
        elif was_rejected or was_slow:
            self._back_off()
        else:
            self._resume(0 if attempt.is_confirmed else _times.LIFELINE_BACKOFF * random.uniform(0.5, 1))

    def _back_off(self) -> None:
        self._schedule(self._backoff * random.uniform(0.5, 1) + self._spread() * random.random(), self._open_next)
        self._backoff = min(2 * self._backoff, _times.MAX_LIFELINE_BACKOFF)

    def _resume(self, pause: float) -> None:
        self._resumed = self._was_ever_confirmed
        half_grace = min(self._graces.values(), default=math.inf) / 2
        # The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
        self._schedule(random.uniform(pause, min(pause + self._spread(), half_grace)), self._open_next)

    def _note_break(self) -> None:
        """A renewal acquits the client even if no lifeline can be opened, and otherwise reveals the loss."""
        self._broken_at = min(self._broken_at, _clock.now())
        for holding in self._graces:
            holding.doubt()
        if self._graces:
            delay = random.uniform(_times.LIFELINE_SETTLE, _times.LIFELINE_HARMLESS)
            self._loop.call_later(delay, self._renewer.renew_now, self._graces)
            log(logging.WARNING, "The lifeline broke, so the leases with crash_grace are in jeopardy until renewed.")

    def _schedule(self, delay: float, step: Callable[[], None]) -> None:
        if self._timer:
            self._timer.cancel()
        self._waits_for_room = False
        self._timer = self._loop.call_later(delay, step)

    def _spread(self) -> float:
        return max(self._pace - _times.MIN_PACE, self._transport.liveness.spread())
