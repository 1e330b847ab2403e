"""The drivers for SQLAlchemy. An asynchronous object runs its synchronous twin in a greenlet, as SQLAlchemy does."""

import asyncio
import contextlib
import sys
from collections.abc import Callable, Coroutine, Sequence
from typing import Any, cast

from .._errors import InvalidOptionsError, LeftTransactionError, OpenTransactionError
from .._work import start_task
from .driver import (
    MYSQL_ROLLBACK,
    Driver,
    Values,
    first_column,
    is_mysql,
    killer,
    notices_commit,
    start_timer,
    with_commit,
)
from .entities import loaded_entities, reload
from .grant import Grant
from .support import T, is_a, run_now


def unscoped(db: Any) -> Any:
    scoped = is_a(db, "sqlalchemy.orm", "scoped_session") or is_a(db, "sqlalchemy.ext.asyncio", "async_scoped_session")
    return db() if scoped else db


class SqlAlchemyConnection(Driver):
    """Ends its transactions in event listeners, because a session then returns the connection to its pool at once."""

    def __init__(self, db: Any, *, asynchronous: bool = False) -> None:
        super().__init__(db)
        self.asynchronous = asynchronous
        self._block = contextlib.ExitStack()
        self._listeners = contextlib.ExitStack()
        self._connection: Any = None
        self._transaction: Any = None
        self._last: tuple[Any, ...] | None = None
        self._left = False

    async def run(self, steps: Coroutine[Any, Any, T]) -> T:
        return cast(T, await sys.modules["sqlalchemy.util"].greenlet_spawn(run_now, steps))

    def _bind(self) -> Any:
        return self.db

    def _connect(self) -> Any:
        return self.db

    def _open_connections(self) -> set[Any]:
        return {self.db}

    async def take(self) -> None:
        if self.db._trans_context_manager is not None or self.db.in_nested_transaction():
            raise OpenTransactionError
        if self.db.in_transaction():
            for connection in self._open_connections():
                other = SqlAlchemyConnection(connection)
                other._connection, other.mysql = connection, is_mysql(connection.dialect.name)
                await other.reject_writes(connection.connection.driver_connection)
            self.db.commit()
        bind = self._bind()
        self.mysql = is_mysql(bind.dialect.name)
        # A session that joins the transaction of a connection cannot commit it.
        if bind is not bind.engine and bind.in_transaction():
            raise OpenTransactionError

    async def begin(self) -> None:
        self._last, self._left = None, False
        # Inside this block, SQLAlchemy rejects every statement that follows a rollback.
        self._transaction = self._block.enter_context(self.db.begin())
        self._connection = self._connect()
        self._listen(self._connection, "commit", self._on_commit)
        self._listen(self._connection, "rollback", self._on_rollback)
        if not self.mysql and getattr(self._connection.connection.dbapi_connection, "autocommit", False):
            raise InvalidOptionsError(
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
            # Another listener may still write, or reject the commit.
            alone = len(connection.dispatch.commit) == 1
            if self._last and alone and notices_commit(connection.connection.driver_connection):
                run_now(self.query(with_commit(*self._last)))
            elif self._last:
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
        with self._connection.exec_driver_sql(sql, [values] if values else None, options) as result:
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
            self.db.rollback()

    def disconnect(self) -> None:
        if not self._connection.closed:
            self._connection.invalidate()

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        run = killer(self._connection.connection.driver_connection, self._connect_again, kill)
        if not self._connection.dialect.is_async:
            return start_timer(delay, run)
        spawn = sys.modules["sqlalchemy.util"].greenlet_spawn
        return asyncio.get_running_loop().call_later(delay, lambda: start_task(spawn(run))).cancel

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

    def _open_connections(self) -> set[Any]:
        return connections_of(self.db)

    async def take(self) -> None:
        session = self.db
        if session.twophase:
            raise InvalidOptionsError("fenced commits in one phase. Use a session without twophase, or call fence.")
        # On MariaDB, a flush may use INSERT … RETURNING, which looks like a read.
        inserted = session.in_transaction() and session.get_transaction()._new
        if inserted or session.new or session.deleted or any(map(session.is_modified, session.dirty)):
            raise OpenTransactionError
        # The commits and rollbacks before the work may expire the entities.
        self._loaded = loaded_entities(session, self._bind().engine, session.identity_map.all_states())
        await super().take()

    async def before_work(self, grants: Sequence[Grant]) -> None:
        self._listen(self.db, "after_begin", self._reject_other_bind)
        for each in self._loaded:
            self.db.expire(each.entity)
        reload(self.db, self._loaded)

    def _reject_other_bind(self, session: Any, transaction: Any, connection: Any) -> None:
        if connection is not self._connection:
            self._left = True
            raise InvalidOptionsError(
                f"fenced covers only the session's default bind, but the work used {connection.engine!r}. "
                "Use a separate session for each engine."
            )

    async def after_work(self) -> None:
        await super().after_work()
        self.db.flush()


def connections_of(session: Any) -> set[Any]:
    """Returns the connections that the session's open transaction has used."""
    return {each[0] for each in session.get_transaction()._connections.values()}
