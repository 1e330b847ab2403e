"""Moves the calls and watches of an endpoint that is frozen or partitioned.

Silence is only a suspicion: nothing moves until another endpoint proves to be better. Time is counted in ticks, so a
pause of the client is not a silence. The nodes set the pace of the checks, because only they know how many clients
they have. docs/other-languages.md states the rule for all clients.
"""

import asyncio
import contextlib
import math
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.message import Message

from . import _times
from ._endpoints import Endpoint
from ._errors import FencepostError
from .v1 import lease_pb2 as pb

_TICK = _times.MIN_PACE
# After this many quiet ticks, and at least one pace, the endpoint is checked. Each further pace checks the next one.
_CHECK_TICKS = 2
# After this many times as long, an endpoint that responds promptly is better even if it names the same leader.
_SILENT_FACTOR = 3
# Each tick that the other endpoint took adds this many, because the client's own link may be slow.
_SLOW_FACTOR = 4
# From this pace on, a client makes no checks, which would be no faster than its timeouts. It also stays at a
# follower, because a fleet that followed each new leader would flood it with handshakes.
_CROWDED_PACE = 8


@dataclass
class _Health:
    open: dict[object, Message] = field(default_factory=dict)
    quiet: int = 0
    """The ticks with open calls since the endpoint last named a leader."""
    turn: int = 0
    """The index of the endpoint that this one's silence checks next."""
    leader: str = ""
    check: asyncio.Task[None] | None = None


class Liveness:
    """Only the engine's thread uses this class."""

    def __init__(self, endpoints: list[Endpoint], learn: Callable[[Endpoint, pb.ResponseHeader], None]) -> None:
        self._health = {endpoint: _Health() for endpoint in endpoints}
        self._learn = learn
        self._ticks = 0
        self._pace = 1
        """The ticks between two checks."""
        self._ticker: asyncio.Task[None] | None = None

    def track(self, endpoint: Endpoint, request: Message) -> Callable[[], object]:
        """Registers a call or watch, until the returned function is called."""
        key, requests = object(), self._health[endpoint].open
        requests[key] = request
        self._start_if_needed()
        return lambda: requests.pop(key)

    def heard(self, endpoint: Endpoint, header: pb.ResponseHeader) -> None:
        if header.leader_id:
            health = self._health[endpoint]
            health.quiet, health.leader = 0, header.leader_id
            # The pace falls gradually, because a node that has few clients may be about to get all of them.
            self._pace = math.ceil(max(header.pace_ms / 1000 / _TICK, self._pace / 2))
            self._start_if_needed()

    def spread(self) -> float:
        """Returns the seconds over which the clients of a node spread their reconnections, or 0 if they are few."""
        return (self._pace - 1) * _TICK

    def is_crowded(self) -> bool:
        return self._pace >= _CROWDED_PACE

    def _check_ticks(self) -> int:
        return max(_CHECK_TICKS, self._pace)

    def _needs_ticks(self) -> bool:
        if len(self._health) == 1 or self.is_crowded():
            return False
        return any(health.open for health in self._health.values())

    def _start_if_needed(self) -> None:
        if self._ticker is None and self._needs_ticks():
            self._ticker = asyncio.create_task(self._run())

    async def _run(self) -> None:
        await asyncio.sleep(_TICK)
        while self._needs_ticks():
            self._tick()
            await asyncio.sleep(_TICK)
        self._ticker = None
        for health in self._health.values():
            health.quiet = 0

    def _tick(self) -> None:
        self._ticks += 1
        everyone = list(self._health.items())
        for index, (_, health) in enumerate(everyone):
            quiet = health.quiet = health.quiet + 1 if health.open else 0
            overdue = quiet - self._check_ticks()
            is_due = overdue >= 0 and overdue % self._pace == 0
            if not is_due:
                continue
            if not overdue:
                health.turn = index
            for _attempt in range(len(everyone) if overdue else 1):
                endpoint, each = everyone[health.turn]
                health.turn = (health.turn + 1) % len(everyone)
                if each.check is None or each.check.done():
                    domain = _readable_domain(next(iter(health.open.values())))
                    each.check = asyncio.create_task(self._check(endpoint, domain))
                    break

    async def _check(self, endpoint: Endpoint, domain: str) -> None:
        """A local Verify is the cheapest call with a header."""
        request = pb.VerifyRequest(lease=pb.LeaseRef(domain=domain, token=1), freshness=pb.FRESHNESS_LOCAL)
        sent_at = self._ticks
        with contextlib.suppress(FencepostError):
            header = await endpoint.check(request, _times.LIVENESS_CHECK)
            # A node without a leader must not erase the known leader.
            if header is not None and header.leader_id:
                self._learn(endpoint, header)
                self._move_suspects(header.leader_id, self._ticks - sent_at)

    def _move_suspects(self, leader: str, took: int) -> None:
        ticks = self._check_ticks()
        for endpoint, health in self._health.items():
            outdated = health.leader and leader not in (health.leader, endpoint.node)
            limit = ticks + 1 if outdated else _SILENT_FACTOR * ticks + _SLOW_FACTOR * took
            if health.quiet >= limit:
                health.quiet = 0
                endpoint.move_calls()


def _readable_domain(request: Any) -> str:
    """Returns a domain that every role for `request` may read."""
    if isinstance(request, pb.RenewRequest):
        request = request.leases[0]
    elif isinstance(request, pb.ReleaseRequest | pb.VerifyRequest):
        request = request.lease
    subject: str = request.prefix if isinstance(request, pb.ListRequest | pb.WatchRequest) else request.domain
    name = subject.partition("#")[0]
    return f"{name}x" if not name or name.endswith("/") else name
