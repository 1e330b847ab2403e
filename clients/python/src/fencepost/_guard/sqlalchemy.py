"""The drivers for SQLAlchemy. An asynchronous object runs its synchronous twin in a greenlet, as SQLAlchemy does."""

import asyncio
import contextlib
import sys
import weakref
from collections.abc import Callable, Coroutine
from typing import Any, cast

from .._errors import InvalidOptionsError, LeftTransactionError, OpenTransactionError, UnsafeUseError
from .._work import start_task
from .driver import MYSQL_ROLLBACK, Driver, Values, first_column, is_mysql, killer, start_timer
from .open_transaction import in_transaction, require_only_reads
from .session_entities import has_pending_changes, other_bind_error, reject_loaded_values, watch_transaction
from .support import is_a, run_now
from .versions import require_usable


def unscoped(db: Any) -> Any:
    scoped = is_a(db, "sqlalchemy.orm", "scoped_session") or is_a(db, "sqlalchemy.ext.asyncio", "async_scoped_session")
    return db() if scoped else db


class SqlAlchemyConnection(Driver):
    """Ends its transactions in event listeners, because a session then returns the connection to its pool at once."""

    has_session_level = True

    def __init__(self, db: Any, twin: Any = None) -> None:
        """`twin` is the asynchronous object, if the caller has one."""
        require_usable("sqlalchemy")
        super().__init__(db)
        self.asynchronous = twin is not None
        self._twin = twin
        self._block = contextlib.ExitStack()
        self._listeners = contextlib.ExitStack()
        self._connection: Any = None
        self._transaction: Any = None
        self._last: tuple[Any, ...] | None = None
        self._left = False

    @property
    def raw(self) -> Any:
        return self._connection.connection.driver_connection

    async def run[T](self, steps: Coroutine[Any, Any, T]) -> T:
        return cast(T, await self._twin.run_sync(lambda _: run_now(steps)))

    def _bind(self) -> Any:
        return self.db

    def _connect(self) -> Any:
        return self.db

    def join(self) -> Any:
        """Lets `query` run in the caller's transaction, and returns its connection."""
        self._connection = self._connect()
        self.mysql = is_mysql(self._connection.dialect.name)
        return self._connection

    def prepare_join(self) -> None:
        self.join()

    def is_in_savepoint(self) -> bool | None:
        return not self.in_test and bool(self._connection.in_nested_transaction())

    def transaction_probe(self) -> Callable[[], bool] | None:
        # A strong reference would keep an abandoned connection out of its pool.
        transaction = weakref.ref(self._connection.get_transaction())
        return lambda: bool(getattr(transaction(), "is_active", False))

    async def take(self) -> None:
        db = self.join()
        # A connection does not record whether `begin()` has opened its transaction, whose owner may still roll it back.
        if db.in_transaction():
            raise OpenTransactionError
        if in_transaction(self.raw):
            await _require_only_reads(db)
            db.connection.commit()

    async def begin(self) -> None:
        self._last, self._left = None, False
        # Inside this block, SQLAlchemy rejects every statement that follows a rollback.
        self._transaction = self._block.enter_context(self.db.begin())
        self._connection = self._connect()
        self._listen(self._connection, "commit", self._on_commit)
        self._listen(self._connection, "rollback", self._on_rollback)
        if not self.mysql and autocommits(self._connection):
            raise UnsafeUseError(
                "SQLAlchemy begins no transaction at the isolation level AUTOCOMMIT. "
                'Connect through engine.execution_options(isolation_level="READ COMMITTED").'
            )

    def _listen(self, target: Any, name: str, listener: Callable[..., None]) -> None:
        event = sys.modules["sqlalchemy.event"]
        event.listen(target, name, listener)
        self._listeners.callback(event.remove, target, name, listener)

    def _on_commit(self, connection: Any) -> None:
        try:
            if self._last is None or self._left:
                raise LeftTransactionError
            if self._last:
                run_now(self.query(*self._last))
            self.must_leave = False
        except BaseException:
            # SQLAlchemy sends no rollback after a failed commit.
            self._on_rollback(connection)
            raise

    def _on_rollback(self, connection: Any) -> None:
        leave, self.must_leave, self._left = self.must_leave, False, True
        if connection.invalidated:
            return
        try:
            if leave:
                first_column(connection.connection.cursor(), MYSQL_ROLLBACK)
            else:
                connection.connection.rollback()
        except BaseException as error:
            connection.invalidate()
            if not isinstance(error, Exception):
                raise

    async def query(self, sql: str, *values: object) -> list[Any]:
        if values:
            named = {f"p{number}": value for number, value in enumerate(values)}
            text = sys.modules["sqlalchemy"].text(sql % tuple(f":{name}" for name in named))
            result = self._connection.execute(text, named)
        else:
            result = self._connection.exec_driver_sql(sql, execution_options={"no_parameters": True})
        return list(result.scalars()) if result.returns_rows else []

    async def execute(self, sql: str, values: Values) -> int:
        options = {"no_parameters": not values, "preserve_rowcount": True}
        # In a list, a first value that is itself a list cannot be taken for one of many rows.
        result = self._connection.exec_driver_sql(sql, [values] if values else None, execution_options=options)
        with contextlib.closing(result):
            return int(result.rowcount)

    async def after_work(self) -> None:
        if self._left or not self._transaction.is_active:
            raise LeftTransactionError

    async def finish(self, sql: str, *values: object) -> None:
        # The statement must follow the writes of a session's `before_commit` listeners.
        self._commit((sql, *values))

    async def commit(self) -> None:
        self._commit(())

    def _commit(self, last: tuple[Any, ...]) -> None:
        self._last = last
        self._block.close()
        self._listeners.close()

    async def rollback(self) -> None:
        self._last = None
        with self._listeners, self._block:
            if transaction := self.db.get_transaction():
                transaction.rollback()

    def disconnect(self) -> None:
        if not self._connection.closed:
            self._connection.invalidate()

    def retire(self) -> None:
        self.disconnect()

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        run = killer(self.raw, self._connect_again, kill)
        if not self._connection.dialect.is_async:
            return start_timer(delay, run)
        # The empty session only supplies a greenlet. A call inside the caller's own `run_sync` has no twin.
        spawn = sys.modules["sqlalchemy.ext.asyncio"].AsyncSession().run_sync
        return asyncio.get_running_loop().call_later(delay, lambda: start_task(spawn(lambda _: run()))).cancel

    def _connect_again(self) -> Any:
        # The engine's own pool may be exhausted.
        other = self._connection.engine.pool.recreate().connect()
        other.detach()
        return other


class SqlAlchemySession(SqlAlchemyConnection):
    def _bind(self) -> Any:
        try:
            return self.db.get_bind()
        except sys.modules["sqlalchemy.exc"].UnboundExecutionError as error:
            raise InvalidOptionsError("The session has no default bind to fence. Create it with bind=.") from error

    def _connect(self) -> Any:
        return self.db.connection()

    async def take(self) -> None:
        session, bind = self.db, self._bind()
        self.mysql = is_mysql(bind.dialect.name)
        if session.twophase:
            raise InvalidOptionsError("fenced commits in one phase. Use a session without twophase, or call fence.")
        if has_pending_changes(session):
            raise OpenTransactionError
        # The commit below may expire the entities, which would let a value that was computed from them pass unnoticed.
        if self.uses_entities:
            reject_loaded_values(session)
        if session.in_transaction():
            await self._end_reads(session.get_transaction())
        if bind is not bind.engine and not self.in_test:
            # A session that joins the transaction of a connection cannot commit it.
            if bind.in_transaction():
                raise OpenTransactionError
            await SqlAlchemyConnection(bind).take()

    async def _end_reads(self, transaction: Any) -> None:
        connections = connections_of(self.db)
        explicit = transaction.origin.name != "AUTOBEGIN" or self.db.in_nested_transaction()
        if explicit or connections is None:
            raise OpenTransactionError
        if not self.in_test:
            for connection in connections:
                await _require_only_reads(connection)
        self.db.commit()

    async def before_work(self) -> None:
        if self.uses_entities:
            # A listener of the session may have loaded an entity since the first check.
            reject_loaded_values(self.db)
        watch_transaction(self.db, self._connection)

    def prepare_join(self) -> None:
        self._bind()
        if has_pending_changes(self.db):
            raise UnsafeUseError(
                "The session has changes from before the fence, which may rest on old values. Call fence first, or use "
                "a new session: `with fencepost.fenced(session_factory, lease) as session:`."
            )
        connection = self.join()
        reject_loaded_values(self.db)
        if connections_of(self.db) != {connection}:
            raise other_bind_error()

    def follow_transaction(self, on_commit: Callable[[], None] | None) -> bool:
        # A session that is bound to a connection may leave the commit to that connection's owner.
        commits = self._bind() is not self._connection
        watch_transaction(self.db, self._connection, on_commit if commits else None)
        return commits

    async def after_work(self) -> None:
        await super().after_work()
        self.db.flush()


class SessionInTest(SqlAlchemySession):
    """Encloses the session's transaction in a savepoint, which can still undo a commit of the work."""

    in_test = True
    _savepoint: Any = None

    async def begin(self) -> None:
        self._savepoint = self._bind().begin_nested()
        await super().begin()

    def _commit(self, last: tuple[Any, ...]) -> None:
        super()._commit(())
        if last:
            run_now(self.query(*last))
        if self._savepoint.is_active:
            self._savepoint.commit()

    async def rollback(self) -> None:
        await super().rollback()
        if self._savepoint is not None and self._savepoint.is_active:
            self._savepoint.rollback()


def autocommits(connection: Any) -> bool:
    """Whether a PostgreSQL connection has the isolation level AUTOCOMMIT."""
    return bool(getattr(connection.connection.dbapi_connection, "autocommit", False))


def in_block(db: Any) -> bool:
    """SQLAlchemy has no public sign of `with db.begin()`. Without the private one, every transaction counts."""
    return getattr(db, "_trans_context_manager", True) is not None or bool(db.in_nested_transaction())


async def _require_only_reads(connection: Any) -> None:
    driver = SqlAlchemyConnection(connection)
    raw = driver.join().connection.driver_connection
    if driver.mysql or in_transaction(raw) is not False:
        await require_only_reads(driver, raw)


def connections_of(session: Any) -> set[Any] | None:
    """Returns the connections that the session's open transaction has used, or None if its private list is gone."""
    used = getattr(session.get_transaction(), "_connections", None)
    return None if used is None else {each[0] for each in used.values()}
