"""Keeps a client's lifeline open while a lease needs it. docs/internals/client-protocol.md states the rules."""

import asyncio
import contextlib
import logging
from collections.abc import Iterator

from . import _times
from ._holding import Holding
from ._lifeline_attempts import Attempts
from ._renewer import Renewer
from ._retry import Transport
from ._threads import log, on_this_loop, urgent_context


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
            attempts = Attempts(self._transport, self._renewer, self._graces, self._warn_once)
            self.id, self._tried = attempts.id, attempts.tried
            self._task = urgent_context().run(asyncio.create_task, attempts.run())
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

    def _linger_if_unused(self) -> None:
        if self._linger:
            self._linger.cancel()
        if self._task and not self._acquires and not self._graces:
            self._linger = self._task.get_loop().call_later(_times.LIFELINE_LINGER, self._stop, self._task)

    def _stop(self, task: asyncio.Task[None]) -> None:
        task.cancel()
        self._task = None

    def _warn_once(self, message: str) -> None:
        if not self._has_warned:
            self._has_warned = True
            log(logging.WARNING, "%s", message)
