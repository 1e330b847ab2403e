"""Makes the liveness checks that the connection policy asks for, and moves the calls and watches that it names."""

import asyncio
import contextlib
from collections.abc import Callable
from typing import Any

from google.protobuf.message import Message

from . import _times
from ._connection_policy import ConnectionPolicy
from ._endpoints import Endpoint
from ._errors import FencepostError
from .v1 import lease_pb2 as pb


class Liveness:
    """Only the engine's thread uses this class."""

    def __init__(
        self, endpoints: list[Endpoint], policy: ConnectionPolicy, learn: Callable[[Endpoint, pb.ResponseHeader], None]
    ) -> None:
        self._endpoints = endpoints
        self._policy = policy
        self._learn = learn
        self._waiting: list[dict[object, Message]] = [{} for _ in endpoints]
        """The requests of each endpoint's calls and watches."""
        self._ticker: asyncio.Task[None] | None = None
        self._checks: dict[int, asyncio.Task[None]] = {}
        """Keeps the last check of each endpoint from being collected."""

    def track(self, endpoint: Endpoint, request: Message) -> Callable[[], None]:
        """Registers a call or watch, until the returned function is called."""
        key, requests = object(), self._waiting[endpoint.at]
        requests[key] = request
        if self._policy.began_waiting(endpoint.at):
            self._ticker = asyncio.create_task(self._run())

        def untrack() -> None:
            del requests[key]
            self._policy.ended_waiting(endpoint.at)

        return untrack

    def heard(self, endpoint: Endpoint, header: pb.ResponseHeader) -> None:
        if self._policy.heard(endpoint.at, node=header.node_id, leader=header.leader_id, pace_ms=header.pace_ms):
            self._ticker = asyncio.create_task(self._run())

    def spread(self) -> float:
        """Returns the seconds over which the clients of a node spread their reconnections, or 0 if they are few."""
        return self._policy.spread_ms() / 1000

    async def _run(self) -> None:
        await asyncio.sleep(_times.MIN_PACE)
        while (checks := self._policy.tick()) is not None:
            for at, quiet in checks:
                domain = _readable_domain(next(iter(self._waiting[quiet].values())))
                self._checks[at] = asyncio.create_task(self._check(self._endpoints[at], domain))
            await asyncio.sleep(_times.MIN_PACE)
        self._ticker = None

    async def _check(self, endpoint: Endpoint, domain: str) -> None:
        """A local Verify is the cheapest call with a header."""
        request = pb.VerifyRequest(lease=pb.LeaseRef(domain=domain, token=1), freshness=pb.FRESHNESS_LOCAL)
        leader = ""
        try:
            with contextlib.suppress(FencepostError):
                header = await endpoint.check(request, _times.LIVENESS_CHECK)
                # A node without a leader must not erase the known leader.
                if header is not None and header.leader_id:
                    self._learn(endpoint, header)
                    leader = header.leader_id
        finally:
            moves = self._policy.checked(endpoint.at, leader)
        for at in moves:
            self._endpoints[at].move_calls()


def _readable_domain(request: Any) -> str:
    """Returns a domain that every role for `request` may read."""
    if isinstance(request, pb.RenewRequest):
        request = request.leases[0]
    elif isinstance(request, pb.ReleaseRequest | pb.VerifyRequest):
        request = request.lease
    subject: str = request.prefix if isinstance(request, pb.ListRequest | pb.WatchRequest) else request.domain
    name = subject.partition("#")[0]
    return f"{name}x" if not name or name.endswith("/") else name
