"""Renews all leases of a client in batches, and notices their deadlines even while a call hangs."""

import asyncio
import math
import random
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass
from typing import Any

from . import _clock, _times
from ._errors import ClusterError, FencepostError, UnexpectedResponseError
from ._holding import Holding
from ._retry import Transport
from ._threads import urgent_context
from .v1 import lease_pb2 as pb

_MAX_BATCH = 1_000
# Leases that are due within this fraction of their TTL join the same call.
_BATCH_WINDOW = 1 / 24
# Up to this many denied leases are split again at each retry, because the role for some may have returned.
_MAX_SPLIT_AGAIN = 32
# An overdue renewal stays open until it has taken at least this many times as long.
_LATE_FACTOR = 5


@dataclass
class _Entry:
    holding: Holding
    due_at: float
    """Infinite while a renewal is in flight and not overdue."""
    failures: int = 0
    denied: bool = False


class Renewer:
    """Only the engine's thread uses the renewer."""

    def __init__(self, transport: Transport, spawn: Callable[[Coroutine[Any, Any, None]], object]) -> None:
        self._transport = transport
        self._spawn = spawn
        self._entries: dict[Holding, _Entry] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._timer_due_at = math.inf
        self._last_took = 0.0

    def is_empty(self) -> bool:
        return not self._entries

    def holdings(self) -> list[Holding]:
        return list(self._entries)

    def add(self, holding: Holding, sent_at: float) -> None:
        self._entries[holding] = entry = _Entry(holding, _due_after(sent_at, holding, random.random()))
        self._schedule([entry])

    def remove(self, holding: Holding) -> None:
        self._entries.pop(holding, None)

    def expect_progress(self, holding: Holding, timeout: float) -> None:
        """Starts the progress timeout, unless it is 0."""
        if timeout:
            holding.expect_progress(timeout)
            self._schedule([self._entries[holding]])

    def renew_now(self, holdings: Iterable[Holding]) -> None:
        """Renews at once, even if a renewal is in flight."""
        for entry in filter(None, map(self._entries.get, holdings)):
            entry.due_at = -math.inf
        if self._timer is not None:
            self._timer.cancel()
        self._wake()

    def _wake(self) -> None:
        self._timer, self._timer_due_at = None, math.inf
        now, skew = _clock.now(), _clock.skew()
        held = [entry for entry in list(self._entries.values()) if entry.holding.remaining() > 0]
        for entry in held:
            if entry.holding.check_clocks(now, skew) and entry.due_at < math.inf:
                entry.due_at = now
        due = [
            entry
            for entry in held
            if entry.due_at <= now + (0 if entry.failures else entry.holding.info.ttl * _BATCH_WINDOW)
        ]
        # A node denies a whole call for one lease, so denied leases never share a call with the others.
        for denied in (False, True):
            group = [entry for entry in due if entry.denied == denied]
            for start in range(0, len(group), _MAX_BATCH):
                self._send(group[start : start + _MAX_BATCH])
        self._schedule(held)

    def _send(self, batch: list[_Entry]) -> None:
        for entry in batch:
            entry.due_at = math.inf
        self._spawn(self._renew(batch))

    async def _renew(self, batch: list[_Entry]) -> None:
        request = pb.RenewRequest(leases=[entry.holding.ref for entry in batch])
        ttl, late = min(entry.holding.info.ttl for entry in batch), False

        def retry(error: FencepostError) -> None:
            nonlocal late
            if not late:
                late = True
                self._on_error(batch, error)

        # The attempt allows for the duration of the last one, so that a slow cluster gets no extra calls.
        usual = self._transport.overdue_after(usual=_clock.attempt_timeout(ttl), ttl=ttl)
        due = max(usual, min(1.5 * self._last_took, ttl / 3))
        timeout = max(_LATE_FACTOR * due, min(ttl / 2, _times.LATE_RENEWAL))
        try:
            reply = await self._transport.renew(request, due, timeout, retry)
        except FencepostError as error:
            retry(error)
            return
        self._last_took = _clock.now() - reply.sent_at
        results = reply.response.results
        if len(results) != len(batch) or not all(result.WhichOneof("outcome") for result in results):
            retry(UnexpectedResponseError("The response to a renewal lacks a result for some leases."))
            return
        jitter, skew = random.random(), _clock.skew()
        for entry, result in zip(batch, results, strict=True):
            if result.HasField("live"):
                certain = entry.holding.confirm(reply.sent_at, skew)
                # A retry in flight sets the next time itself.
                if not late or entry.due_at < math.inf:
                    entry.due_at = _due_after(reply.sent_at, entry.holding, jitter) if certain else reply.sent_at
                entry.failures, entry.denied = 0, False
            else:
                entry.holding.mark_ended(result.ended)
        self._schedule(batch)

    def _on_error(self, batch: list[_Entry], error: FencepostError) -> None:
        denied = isinstance(error, ClusterError) and error.code == "PERMISSION_DENIED"
        if denied and len(batch) > 1 and (len(batch) <= _MAX_SPLIT_AGAIN or not all(each.denied for each in batch)):
            # Repeated halving finds the denied leases. Roles go by prefix, so sorting keeps those together.
            batch.sort(key=lambda entry: entry.holding.info.domain)
            self._send(batch[: len(batch) // 2])
            self._send(batch[len(batch) // 2 :])
            return
        now, jitter = _clock.now(), random.uniform(0.5, 1)
        for entry in batch:
            entry.holding.renewal_error = error
            entry.denied = entry.denied or denied
            doublings = min(entry.failures - 1, 10)
            backoff = min(_times.RENEW_BACKOFF * 2**doublings, _times.MAX_RENEW_BACKOFF) if entry.failures else 0
            entry.due_at = now + backoff * jitter
            entry.failures += 1
        self._schedule(batch)

    def _schedule(self, entries: Iterable[_Entry]) -> None:
        """Sets the timer to the next renewal or deadline of `entries`, unless it is set to an earlier time."""
        now = _clock.now()
        due_at = math.inf
        for entry in entries:
            if left := entry.holding.remaining():
                due_at = min(due_at, entry.due_at, entry.holding.hangs_at, now + left, now + _times.CLOCK_CHECK)
        if due_at < self._timer_due_at:
            if self._timer is not None:
                self._timer.cancel()
            self._timer = asyncio.get_running_loop().call_later(due_at - now, self._wake, context=urgent_context())
            self._timer_due_at = due_at


def _due_after(sent_at: float, holding: Holding, jitter: float) -> float:
    """A renewal starts up to 15 % before TTL/3, so that clients do not renew in step. A batch shares its jitter."""
    return sent_at + holding.info.ttl / 3 * (1 - 0.15 * jitter)
