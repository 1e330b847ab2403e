"""Rejects a guarded call in the work of another. Its commit would survive a failure of the outer work."""

import contextlib
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import NamedTuple

from .._errors import OpenTransactionError


class _Work(NamedTuple):
    database: str
    is_running: Callable[[], bool]
    joined: int | None = None
    """The id of the connection or session, if the work is the rest of a framework's transaction."""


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


def note_joined(database: str, db: object, is_open: Callable[[], bool]) -> None:
    _enclosing.set((*_running(), _Work(database, is_open, id(db))))


def is_in_work() -> bool:
    return bool(_running())


def reject_nested(database: str, *, joining: object = None) -> None:
    """`joining` is the connection or session of `fence`, which may add leases to a transaction that it has joined."""
    if any(work.database == database and work.joined != id(joining) for work in _running()):
        raise OpenTransactionError(
            "This call is inside another fenced transaction on the same database, and could commit although that one "
            "fails. Use that transaction's connection without a second call, and pass all leases to it as a list."
        )


def _running() -> list[_Work]:
    return [work for work in _enclosing.get() if work.is_running()]
