"""Runs a guard's transactions inside one that a test or a migration tool owns."""

from collections.abc import Coroutine, Sequence
from typing import Any, NamedTuple

from .driver import Driver, Values


class Boundaries(NamedTuple):
    begin: Sequence[str]
    commit: Sequence[str]
    rollback: Sequence[str]


_RELEASE = "release savepoint fencepost_call"
SAVEPOINT = Boundaries(["savepoint fencepost_call"], [_RELEASE], ["rollback to savepoint fencepost_call", _RELEASE])
TRANSACTION = Boundaries(["begin"], ["commit"], ["rollback"])
NO_BOUNDARIES = Boundaries([], [], [])


class Joined(Driver):
    """Sends its boundaries as statements, so the library's record of the caller's transaction stays as it is."""

    def __init__(self, inner: Driver, boundaries: Boundaries = SAVEPOINT) -> None:
        super().__init__(inner.db)
        self.mysql, self.asynchronous, self.in_test = inner.mysql, inner.asynchronous, inner.in_test
        self._inner = inner
        self._boundaries = boundaries
        self._begun = False

    @property
    def is_nested(self) -> bool:
        """Whether `commit` leaves the caller's transaction open."""
        return self._boundaries is not TRANSACTION

    async def run[T](self, steps: Coroutine[Any, Any, T]) -> T:
        return await self._inner.run(steps)

    async def take(self) -> None:
        return

    async def begin(self) -> None:
        await self._send(self._boundaries.begin)
        self._begun = True

    async def query(self, sql: str, *values: object) -> list[Any]:
        return await self._inner.query(sql, *values)

    async def execute(self, sql: str, values: Values) -> int:
        return await self._inner.execute(sql, values)

    async def commit(self) -> None:
        await self._send(self._boundaries.commit)
        self._begun = False

    async def rollback(self) -> None:
        if self._begun:
            self._begun = False
            await self._send(self._boundaries.rollback)

    def disconnect(self) -> None:
        self._inner.disconnect()

    async def _send(self, statements: Sequence[str]) -> None:
        for statement in statements:
            await self.query(statement)
