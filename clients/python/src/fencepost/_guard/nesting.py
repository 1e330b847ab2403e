"""Rejects a guarded call in the work of another. Its commit would survive a failure of the outer work."""

import contextlib
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import NamedTuple

from .._errors import OpenTransactionError
from .driver import Driver

# A transaction of PostgreSQL holds a lock on its own id until it ends.
_IS_OPEN = "select 1 from pg_catalog.pg_locks where transactionid = cast(cast(cast(%s as text) as xid8) as xid)"


class _Work(NamedTuple):
    database: str
    is_running: Callable[[], bool]
    joined: int | None = None
    """The id of the connection or session, if the work is the rest of a framework's transaction."""
    transaction: str | None = None
    """PostgreSQL's id of that transaction, if `is_running` cannot tell it from a later one on the same connection."""


# A task keeps a copy of the context in which it was created, so ended work cannot simply be removed.
_enclosing: ContextVar[tuple[_Work, ...]] = ContextVar("fencepost_work", default=())


@contextlib.contextmanager
def running_work(database: str) -> Iterator[None]:
    is_running = True
    _enclosing.set((*_running(), _Work(database, lambda: is_running)))
    try:
        yield
    finally:
        is_running = False


def note_joined(database: str, db: object, is_open: Callable[[], bool], transaction: str | None = None) -> None:
    others = [work for work in _running() if work.joined != id(db)]
    _enclosing.set((*others, _Work(database, is_open, id(db), transaction)))


def is_in_work() -> bool:
    return bool(_running())


async def reject_nested(driver: Driver, database: str, *, joins: bool = False) -> None:
    """With `joins`, the call is one of `fence`, which may add leases to a transaction that it has joined."""
    for work in _running():
        if work.database != database or (joins and work.joined == id(driver.db)):
            continue
        if work.transaction is None or await driver.query(_IS_OPEN, work.transaction):
            raise OpenTransactionError(
                "This call is inside another fenced transaction on the same database, and could commit although that "
                "one fails. Use that transaction's connection without a second call, and pass all leases to it as a "
                "list."
            )
        _enclosing.set(tuple(other for other in _running() if other is not work))


def _running() -> list[_Work]:
    return [work for work in _enclosing.get() if work.is_running()]
