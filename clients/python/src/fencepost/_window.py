"""Paces a burst of calls."""

import asyncio
from collections import OrderedDict

from ._threads import resolve


class Window:
    """Admits a limited number of callers at a time, in order. Only the engine's thread uses a window.

    `asyncio.Semaphore` has no timeout, and takes quadratic time to cancel many waiters.
    """

    def __init__(self, size: int) -> None:
        self._size = size
        self._inside: set[object] = set()
        self._waiting: OrderedDict[object, asyncio.Future[None]] = OrderedDict()

    async def enter(self, timeout: float) -> object:
        """Returns a ticket for `leave`. After `timeout` seconds the caller proceeds without a place."""
        ticket = object()
        if len(self._inside) < self._size:
            self._inside.add(ticket)
            return ticket
        loop = asyncio.get_running_loop()
        self._waiting[ticket] = admitted = loop.create_future()
        timer = loop.call_later(timeout, resolve, admitted, None)
        try:
            await admitted
        except asyncio.CancelledError:
            self.leave(ticket)
            raise
        finally:
            timer.cancel()
            self._waiting.pop(ticket, None)
        return ticket

    def leave(self, ticket: object) -> None:
        """Frees the ticket's place, if it still has one."""
        self._inside.discard(ticket)
        while self._waiting and len(self._inside) < self._size:
            ticket, admitted = self._waiting.popitem(last=False)
            if not admitted.done():
                self._inside.add(ticket)
                admitted.set_result(None)
