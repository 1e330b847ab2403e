"""The session that `fenced` creates from a factory. It serves one block, and rejects every statement afterwards."""

import contextlib
import sys
import threading
from collections.abc import Iterator
from contextvars import ContextVar
from typing import Any, Protocol

from .._errors import UnsafeUseError
from .._options import DAY
from .._threads import Latch
from .support import is_a


class SessionFactory[S](Protocol):
    """SQLAlchemy's `sessionmaker` or `async_sessionmaker`."""

    class_: type[S]


# The session whose transaction the guard is ending. Its last flush and its listeners may still run statements.
_finishing: ContextVar[object] = ContextVar("fencepost_finishing", default=None)


def is_factory(db: object) -> bool:
    return is_a(db, "sqlalchemy.orm", "sessionmaker") or is_a(db, "sqlalchemy.ext.asyncio", "async_sessionmaker")


class OwnSession:
    def __init__(self, factory: Any) -> None:
        self.session = factory(close_resets_only=False)
        self._lock = threading.Lock()
        self._statements_in_flight = 0
        self._has_work_ended = False
        self._idle = Latch()
        synchronous = getattr(self.session, "sync_session", self.session)
        listen = sys.modules["sqlalchemy.event"].listen
        listen(synchronous, "do_orm_execute", self._execute, insert=True)
        listen(synchronous, "before_flush", self._reject_if_ended)

    def end_work(self, error: BaseException | None) -> BaseException | None:
        """Rejects further statements, and returns the reason why the work must not commit, if there is one."""
        with self._lock:
            self._has_work_ended = True
            is_idle = self._statements_in_flight == 0
        if is_idle:
            self._idle.set()
        elif error is None:
            return UnsafeUseError(
                "The block of fenced ended while another task or thread was running a statement in its session, so it "
                "was rolled back. Wait for all such branches inside the block."
            )
        return error

    def wait_until_idle(self) -> None:
        """A statement that overtakes the rollback would begin a transaction, which the pool's next user commits."""
        self._idle.wait(DAY)

    async def wait_until_idle_async(self) -> None:
        await self._idle.wait_async(DAY)

    @contextlib.contextmanager
    def finishing(self) -> Iterator[None]:
        previous = _finishing.set(self)
        try:
            yield
        finally:
            _finishing.reset(previous)

    def _reject_if_ended(self, *_: object) -> None:
        if self._has_work_ended and _finishing.get() is not self:
            raise UnsafeUseError(
                "The block of fenced has ended, so its session runs no more statements. Finish every statement inside "
                "the block, or start another block."
            )

    def _execute(self, execution: Any) -> Any:
        with self._lock:
            self._reject_if_ended()
            self._statements_in_flight += 1
        try:
            return execution.invoke_statement()
        finally:
            with self._lock:
                self._statements_in_flight -= 1
                is_last = self._has_work_ended and self._statements_in_flight == 0
            if is_last:
                self._idle.set()
