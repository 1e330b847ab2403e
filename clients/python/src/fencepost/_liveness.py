"""Moves the calls and watches of an endpoint that is frozen or partitioned.

Silence is only a suspicion: nothing moves until another endpoint proves to be better. Time is counted in ticks, so a
pause of the client is not a silence. docs/other-languages.md states the rule for all clients.
"""

import asyncio
import contextlib
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from google.protobuf.message import Message

from ._endpoints import Endpoint
from ._errors import FencepostError
from .v1 import lease_pb2 as pb

_TICK = 0.25
_CHECK_TIMEOUT = 4.0
# After this many quiet ticks, the endpoint is checked.
_CHECK_TICKS = 2
# After this many, the other endpoints are checked too.
_SUSPECT_TICKS = 3
# After this many, an endpoint that responds promptly is better even if it names the same leader.
_SILENT_TICKS = 6
# Each tick that the other endpoint took adds this many, because the client's own link may be slow.
_SLOW_FACTOR = 4
# After this many quiet ticks, only every fourth tick checks, so that a long outage stays cheap.
_OUTAGE_TICKS = 20


@dataclass
class _Health:
    open: dict[object, Message] = field(default_factory=dict)
    quiet: int = 0
    """The ticks with open calls since the endpoint last named a leader."""
    leader: str = ""
    check: asyncio.Task[None] | None = None


class Liveness:
    """Only the engine's thread uses this class."""

    def __init__(self, endpoints: list[Endpoint], learn: Callable[[Endpoint, pb.ResponseHeader], None]) -> None:
        self._health = {endpoint: _Health() for endpoint in endpoints}
        self._learn = learn
        self._ticks = 0
        self._ticker: asyncio.Task[None] | None = None

    def track(self, endpoint: Endpoint, request: Message) -> Callable[[], object]:
        """Registers a call or watch, until the returned function is called."""
        key, requests = object(), self._health[endpoint].open
        requests[key] = request
        if self._ticker is None and len(self._health) > 1:
            self._ticker = asyncio.create_task(self._run())
        return lambda: requests.pop(key)

    def heard(self, endpoint: Endpoint, leader: str) -> None:
        if leader:
            health = self._health[endpoint]
            health.quiet, health.leader = 0, leader

    async def _run(self) -> None:
        while self._ticker:
            await asyncio.sleep(_TICK)
            self._tick()

    def _tick(self) -> None:
        self._ticks += 1
        for health in self._health.values():
            quiet = health.quiet = health.quiet + 1 if health.open else 0
            if quiet < _CHECK_TICKS or (quiet > _OUTAGE_TICKS and quiet % 4):
                continue
            domain = _readable_domain(next(iter(health.open.values())))
            for endpoint, each in self._health.items():
                if (each is health or quiet >= _SUSPECT_TICKS) and (each.check is None or each.check.done()):
                    each.check = asyncio.create_task(self._check(endpoint, domain))
        if not any(health.open for health in self._health.values()):
            self._ticker = None

    async def _check(self, endpoint: Endpoint, domain: str) -> None:
        """A local Verify is the cheapest call with a header."""
        request = pb.VerifyRequest(lease=pb.LeaseRef(domain=domain, token=1), freshness=pb.FRESHNESS_LOCAL)
        sent_at = self._ticks
        with contextlib.suppress(FencepostError):
            header = await endpoint.check(request, _CHECK_TIMEOUT)
            # A node without a leader must not erase the known leader.
            if header is not None and header.leader_id:
                self._learn(endpoint, header)
                self._move_suspects(header.leader_id, self._ticks - sent_at)

    def _move_suspects(self, leader: str, took: int) -> None:
        for endpoint, health in self._health.items():
            outdated = health.leader and leader not in (health.leader, endpoint.node)
            if health.quiet >= (_SUSPECT_TICKS if outdated else _SILENT_TICKS + _SLOW_FACTOR * took):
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
