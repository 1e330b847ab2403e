"""Keeps a client's lifeline open while a lease needs it. docs/other-languages.md states the rules for all clients."""

import asyncio
import contextlib
import hashlib
import itertools
import logging
import math
import random
import uuid
from collections.abc import Iterator

from . import _clock, _times
from ._holding import Holding
from ._renewer import Renewer
from ._retry import Transport
from ._threads import log, on_this_loop, resolve, urgent_context
from .v1 import lease_pb2 as pb

# These get the pause of an old node. A cluster below version 7 responds with the second.
_LASTING_REJECTIONS = ("QUOTA_EXCEEDED", "INVALID_REQUEST")


class Lifeline:
    """Only the engine's thread uses it. Its task is no job, so a close cancels it only after the releases."""

    _tried: asyncio.Future[None]

    def __init__(self, transport: Transport, renewer: Renewer) -> None:
        self.id = ""
        self._transport = transport
        self._renewer = renewer
        self._graces: dict[Holding, float] = {}
        self._acquires = 0
        self._has_warned = False
        self._task: asyncio.Task[None] | None = None
        self._linger: asyncio.TimerHandle | None = None

    @contextlib.contextmanager
    def acquiring(self) -> Iterator[None]:
        """Starts the lifeline if necessary, and keeps it during the block."""
        if self._task is None:
            self.id, self._tried = str(uuid.uuid4()), asyncio.get_running_loop().create_future()
            self._task = urgent_context().run(asyncio.create_task, self._keep_open())
        self._acquires += 1
        self._linger_if_unused()
        try:
            yield
        finally:
            self._acquires -= 1
            self._linger_if_unused()

    async def await_first_attempt(self, limit: float) -> None:
        await asyncio.wait([self._tried], timeout=min(limit, _times.LIFELINE_START))

    def add(self, holding: Holding, grace: float) -> None:
        """Keeps the lifeline until the lease ends."""

        def remove() -> None:
            del self._graces[holding]
            self._linger_if_unused()

        self._graces[holding] = grace
        self._linger_if_unused()
        holding.listen(on_this_loop(remove))

    def warn_of_old_node(self) -> None:
        self._warn_once("A node does not support crash_grace, so the lease relies on its TTL. Upgrade all nodes.")

    def _linger_if_unused(self) -> None:
        if self._linger:
            self._linger.cancel()
        if self._task and not self._acquires and not self._graces:
            self._linger = self._task.get_loop().call_later(_times.LIFELINE_LINGER, self._stop, self._task)

    def _stop(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        self._task = None

    async def _keep_open(self) -> None:
        endpoints = self._transport.rotation_from_follower()
        route = hashlib.sha256(",".join(sorted(each.address for each in endpoints)).encode()).hexdigest()
        request = pb.LifelineRequest(id=self.id, route=route)
        last_confirmed = 0
        broken_at = math.inf
        backoff = _times.LIFELINE_BACKOFF
        pace = 0.0

        def confirm(header: pb.ResponseHeader) -> None:
            nonlocal last_confirmed, broken_at, backoff, pace
            if _clock.now() - broken_at > _times.LIFELINE_HARMLESS:
                self._renewer.renew_now(self._graces)
            last_confirmed = request.number
            broken_at = math.inf
            backoff = _times.LIFELINE_BACKOFF
            pace = header.pace_ms / 1000
            request.resumed = False
            resolve(self._tried, None)

        for endpoint in itertools.cycle(endpoints):
            request.number += 1
            started_at = _clock.now()
            failure = await endpoint.lifeline(request, confirm)
            resolve(self._tried, None)
            jitter = random.uniform(0.5, 1)
            spread = max(pace - _times.MIN_PACE, self._transport.liveness.spread())
            was_confirmed = last_confirmed == request.number
            was_rejected = failure.reason != ""
            failed_slowly = not was_confirmed and _clock.now() - started_at >= _times.LIFELINE_SLOW
            if was_rejected or failed_slowly:
                is_final = was_rejected and failure.retry_delay is None
                if is_final or failure.reason == "QUOTA_EXCEEDED":
                    cause = f"{endpoint.address}: {failure.details} ({failure.reason})"
                    self._warn_once("The lifeline was rejected, so the lease relies on its TTL: %s", cause)
                delay = backoff * jitter + spread * random.random()
                backoff = min(2 * backoff, _times.MAX_LIFELINE_BACKOFF)
                if failure.reason in _LASTING_REJECTIONS:
                    delay = _times.LIFELINE_REJECTED * (jitter + 0.25)
            elif failure.status == "UNIMPLEMENTED" and not last_confirmed:
                self.warn_of_old_node()
                delay = _times.LIFELINE_REJECTED * (jitter + 0.25)
            else:
                request.resumed, delay = last_confirmed > 0, _times.LIFELINE_BACKOFF * jitter
                if was_confirmed:
                    broken_at, delay = _clock.now(), 0
                    self._save_leases()
                # The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
                delay = random.uniform(delay, min(delay + spread, self._half_grace()))
            await asyncio.sleep(delay)

    def _save_leases(self) -> None:
        """A renewal acquits the client even if no lifeline can be opened, and otherwise reveals the loss."""
        for holding in self._graces:
            holding.doubt()
        if self._graces:
            delay = random.uniform(_times.LIFELINE_SETTLE, _times.LIFELINE_HARMLESS)
            asyncio.get_running_loop().call_later(delay, self._renewer.renew_now, self._graces)
            log(logging.WARNING, "The lifeline broke, so the leases with crash_grace are in jeopardy until renewed.")

    def _half_grace(self) -> float:
        return min(self._graces.values(), default=math.inf) / 2

    def _warn_once(self, message: str, *arguments: object) -> None:
        if not self._has_warned:
            self._has_warned = True
            log(logging.WARNING, message, *arguments)
