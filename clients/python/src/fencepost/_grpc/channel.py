"""Gives the calls to one endpoint a connection. Only a call causes a connection attempt, so an idle fleet is quiet."""

import asyncio
import math
import random
from collections import OrderedDict
from collections.abc import Callable
from typing import cast

from .. import _times
from .._threads import Loop
from .call import CANCELLED, Call, Cause, Failure, Receive
from .connection import Connection
from .link import Address, Target, failure_of
from .resolver import Found, Resolver, in_turn

# All times are in seconds. The next address of a name is tried after this time, while earlier attempts continue.
_STAGGER = 0.25
# After all addresses have failed, calls fail at once for about this long. Each further failure doubles the time.
_BACKOFF = 1.0
_MAX_BACKOFF = 8.0


class Channel:
    """Only the engine's thread uses a channel."""

    def __init__(self, target: Target, resolver: Resolver, is_crowded: Callable[[], bool] = lambda: False) -> None:
        self._loop = cast(Loop, asyncio.get_running_loop())
        self._target = target
        self._resolver = resolver
        self._is_crowded = is_crowded
        self._waiting: OrderedDict[Call, None] = OrderedDict()
        """The calls that wait for a connection, or for room under its limit of streams. Renewals come first."""
        self._current: Connection | None = None
        self._established: set[Connection] = set()
        """The current connection, and those that finish their calls after a GOAWAY."""
        self._dialing = False
        self._attempts: set[Connection] = set()
        self._untried: list[Address] = []
        self._stagger: asyncio.TimerHandle | None = None
        self._problems: list[Failure] = []
        self._failure = CANCELLED
        self._fails_until = -math.inf
        self._backoff = _BACKOFF

    def start(
        self,
        method: str,
        token: str | None,
        receive: Receive,
        request: bytes | None = None,
        timeout: float | None = None,
    ) -> Call:
        """Starts a call. Without `request`, the caller writes a stream of requests. `receive` runs in later turns."""
        call = Call(self._loop, method, token, receive, request, timeout)
        call.on_change = self._on_call_change
        self._waiting[call] = None
        self._waiting.move_to_end(call, last=not call.may_renew)
        self._dispatch()
        return call

    def is_connecting(self) -> bool:
        return self._dialing

    def close(self) -> None:
        """Closes the connections and cancels their calls."""
        self._give_up(CANCELLED, math.inf)
        for connection in self._established:
            connection.close(CANCELLED)

    def _on_call_change(self, call: Call) -> None:
        if call.ended:
            del self._waiting[call]

    def _dispatch(self) -> None:
        while self._waiting and self._current and self._current.has_room(next(iter(self._waiting)).may_renew):
            self._current.start(self._waiting.popitem(last=False)[0])
        if self._current and self._current.failure:
            self._current = None
        if not self._waiting or self._current or self._dialing:
            return
        if self._loop.time() < self._fails_until:
            for call in list(self._waiting):
                call.end(self._failure)
        else:
            self._dialing, self._problems = True, []
            self._resolver.look_up(self._target, self._on_addresses)

    def _on_addresses(self, found: Found) -> None:
        if not self._dialing:
            return
        if isinstance(found, Failure):
            self._problems.append(found)
        else:
            self._untried = in_turn(found, self._target.turn)
        self._try_next()

    def _try_next(self) -> None:
        if self._stagger:
            self._stagger.cancel()
        while self._untried:
            try:
                self._attempts.add(Connection(self._loop, self._target, self._untried.pop(0), self._on_change))
            except (OSError, ValueError) as error:
                self._problems.append(failure_of(error))
            else:
                self._stagger = self._loop.call_later(_STAGGER, self._on_slow_attempt)
                return
        if not self._attempts:
            self._give_up(_combined(self._problems), self._backoff * random.uniform(0.8, 1.2))
            self._backoff = min(2 * self._backoff, _MAX_BACKOFF)

    def _on_slow_attempt(self) -> None:
        """In a large fleet, a host that has accepted the connection is probably busy with other handshakes."""
        if self._is_crowded() and any(attempt.is_accepted() for attempt in self._attempts):
            self._stagger = self._loop.call_later(_times.CROWDED_SILENCE, self._try_next)
        else:
            self._try_next()

    def _on_change(self, connection: Connection) -> None:
        if connection in self._attempts:
            self._attempts.remove(connection)
            if connection.failure:
                self._problems.append(connection.failure)
                self._try_next()
            else:
                self._stop_dialing()
                self._current, self._backoff = connection, _BACKOFF
                self._established.add(connection)
        elif connection.closed:
            self._established.discard(connection)
        self._dispatch()

    def _give_up(self, failure: Failure, duration: float) -> None:
        self._stop_dialing()
        self._current, self._failure, self._fails_until = None, failure, self._loop.time() + duration
        self._dispatch()

    def _stop_dialing(self) -> None:
        self._dialing, self._untried = False, []
        if self._stagger:
            self._stagger.cancel()
        while self._attempts:
            self._attempts.pop().close(CANCELLED)


def _combined(problems: list[Failure]) -> Failure:
    causes = Cause.OTHER
    for problem in problems:
        causes |= problem.causes
    distinct = dict.fromkeys(problem.details for problem in problems)
    return Failure("UNAVAILABLE", f"failed to connect: {'; '.join(distinct)}", causes=causes)
