"""Rejects a guarded call in the work of another. Its commit would survive a failure of the outer work."""

import contextlib
from collections.abc import Iterator
from contextvars import ContextVar
from dataclasses import dataclass

from .._errors import OpenTransactionError


@dataclass
class _Work:
    database: str
    is_running: bool = True


# A task keeps a copy of the context in which it was created, so ended work is marked instead of removed.
_enclosing: ContextVar[tuple[_Work, ...]] = ContextVar("fencepost_work", default=())


@contextlib.contextmanager
def running_work(database: str) -> Iterator[None]:
    work = _Work(database)
    _enclosing.set((*_running(), work))
    try:
        yield
    finally:
        work.is_running = False


def is_in_work() -> bool:
    return bool(_running())


def reject_nested(database: str) -> None:
    if any(work.database == database for work in _running()):
        raise OpenTransactionError(
            "This call is inside a block of fenced on the same database, and could commit although that block fails. "
            "Use that block's connection without a second call, and pass all leases to it as a list."
        )


def _running() -> list[_Work]:
    return [work for work in _enclosing.get() if work.is_running]
