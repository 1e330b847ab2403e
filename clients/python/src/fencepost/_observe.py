"""Lists domains, and joins successive watches at any nodes into one stream that has each change once and in order."""

import asyncio
import contextlib
import functools
import itertools
from collections.abc import Callable
from typing import NamedTuple

from . import _clock, _times
from ._endpoints import Endpoint
from ._engine import Engine, Job
from ._errors import ClosedError, CompactedError, FencepostError, UnexpectedResponseError
from ._options import integer, valid_prefix
from ._retry import pause, spread
from ._views import Change, Observation, change_of
from .v1 import lease_pb2 as pb

_PAGE_SIZE = 1_000
# Unread messages would delay the connection's renewals. So the watch of a slow reader ends at this many unread changes
# and items, and resumes when the reader has taken them.
_MAX_UNREAD = 10_000


def list_page(engine: Engine, prefix: str, previous: pb.ListResponse | None) -> Job[pb.ListResponse]:
    after = previous.next_page_token if previous else ""
    request = pb.ListRequest(prefix=valid_prefix(prefix), page_size=_PAGE_SIZE, page_token=after)

    async def read() -> pb.ListResponse:
        return (await engine.transport.call(request, pb.ListResponse, engine.call_timeout)).response

    return Job(read)


class Position(NamedTuple):
    revision: int
    """The first revision that is not complete, or 0 for the present."""
    incarnation: str = ""

    @staticmethod
    def after(header: pb.ResponseHeader) -> Position:
        return Position(header.revision + 1, header.incarnation)


class Watch:
    """Calls `deliver` with complete revisions until it returns False. Only the engine's thread uses a watch."""

    def __init__(self, engine: Engine, prefix: str, start: Position, deliver: Callable[[Observation], bool]) -> None:
        self.position = start
        self._engine = engine
        self._prefix = prefix
        self._deliver = deliver
        self._endpoints = engine.transport.rotation()
        self._parts: list[Change] = []
        """The changes so far of a revision that spans several messages."""
        self._errors: dict[Endpoint, FencepostError] = {}
        """The latest error of each endpoint since the last valid message."""

    async def run(self) -> None:
        failures, failing_since = 0, 0.0
        for endpoint in itertools.cycle(self._endpoints):
            self._parts = []
            request = pb.WatchRequest(prefix=self._prefix, start_revision=self.position.revision)
            untrack = self._engine.transport.liveness.track(endpoint, request)
            try:
                await endpoint.watch(request, functools.partial(self._receive, endpoint))
                return
            except FencepostError as error:
                if not self._errors:
                    failures, failing_since = 0, _clock.now()
                failures += 1
                error.outcome = "not-done"
                self._errors[endpoint] = error
                self._raise_if_hopeless(error, _clock.now() - failing_since)
            finally:
                untrack()
            if failures == 1:
                # All watches of a node end together. Most of the call timeout is left for the attempts.
                fleet_spread = self._engine.transport.liveness.spread()
                await spread(min(fleet_spread, _times.MAX_WATCH_SPREAD, self._engine.call_timeout / 4))
            failed_rounds = failures // len(self._endpoints)
            await pause(min(_times.WATCH_PAUSE * 2 ** min(failed_rounds, 10), _times.MAX_WATCH_PAUSE))

    def _raise_if_hopeless(self, error: FencepostError, failing_for: float) -> None:
        # Every endpoint is tried first. A restarted node may have lost changes that another node still retains.
        if len(self._errors) == len(self._endpoints):
            if gaps := [each for each in self._errors.values() if isinstance(each, CompactedError)]:
                raise min(gaps, key=lambda gap: gap.oldest_revision)
            if not any(each.retryable for each in self._errors.values()):
                raise error
        may_pass = error.retryable or isinstance(error, CompactedError | UnexpectedResponseError)
        if not may_pass or failing_for >= self._engine.call_timeout:
            raise error

    def _receive(self, endpoint: Endpoint, message: pb.WatchResponse) -> bool:
        self._validate(endpoint, message)
        self._errors.clear()
        if message.WhichOneof("body") is None:
            return True
        revision = message.header.revision
        known = [*self._parts, *filter(None, map(change_of, message.events.events))]
        complete = tuple(change for change in known if change.revision <= revision)
        self._parts, self.position = known[len(complete) :], Position.after(message.header)
        return self._deliver(Observation(revision, complete))

    def _validate(self, endpoint: Endpoint, message: pb.WatchResponse) -> None:
        header, wanted = message.header, self.position.revision
        self._engine.transport.learn(endpoint, header)
        # A new incarnation has no record of how the old leases ended.
        if self.position.incarnation not in ("", header.incarnation):
            raise CompactedError(wanted, header.revision + 1, "the cluster was bootstrapped again")
        if message.HasField("compacted"):
            raise CompactedError(wanted, message.compacted.oldest_revision, "they are too old")
        revisions = [wanted, *(event.revision for event in message.events.events)]
        if revisions != sorted(revisions) or header.revision < wanted - 1:
            raise UnexpectedResponseError(f"{endpoint.address} reported changes out of order.")


class Observer:
    """Reads a watch for one caller. In a forked child it resumes after the last read, on the child's engine."""

    def __init__(self, prefix: str, from_revision: int) -> None:
        self._prefix = valid_prefix(prefix)
        self._position = Position(integer("from_revision", from_revision, 0, 2**53 - 1))
        self._buffer: _Buffer | None = None
        self._engine: Engine | None = None

    def read(self, engine: Engine) -> Job[list[Observation]]:
        """Waits for at least one item."""
        if engine is not self._engine:
            self._engine, self._buffer = engine, None

        async def read() -> list[Observation]:
            self._buffer = self._buffer or _Buffer(engine, self._prefix, self._position)
            items = await self._buffer.take()
            self._position = self._buffer.watch.position
            return items

        return Job(read)

    def close(self) -> None:
        if self._engine is not None:
            with contextlib.suppress(ClosedError):
                self._engine.post(lambda: self._buffer and self._buffer.reader.cancel())


class _Buffer:
    """Keeps a watch running between the reads of its caller."""

    def __init__(self, engine: Engine, prefix: str, start: Position) -> None:
        self._items: list[Observation] = []
        self._unread = 0
        self._error: Exception | None = None
        self._filled, self._emptied = asyncio.Event(), asyncio.Event()
        self.watch = Watch(engine, prefix, start, self._add)
        self.reader = engine.spawn(self._read())

    async def take(self) -> list[Observation]:
        while not self._items:
            if self._error is not None:
                raise self._error
            self._filled.clear()
            await self._filled.wait()
        items, self._items, self._unread = self._items, [], 0
        self._emptied.set()
        return items

    async def _read(self) -> None:
        try:
            while True:
                await self.watch.run()
                self._emptied.clear()
                await self._emptied.wait()
        except Exception as error:
            self._error = error
            self._filled.set()

    def _add(self, item: Observation) -> bool:
        self._items.append(item)
        self._unread += 1 + len(item.changes)
        self._filled.set()
        return self._unread < _MAX_UNREAD
