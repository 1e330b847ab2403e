"""The drivers for plain connections."""

import asyncio
import contextlib
import copy
import inspect
import sys
from collections.abc import AsyncIterator, Callable, Mapping
from typing import Any

from .._errors import InvalidOptionsError, OpenTransactionError
from .driver import MYSQL_ROLLBACK, Driver, Values, first_column, killer, start_timer
from .open_transaction import in_transaction, require_only_reads
from .support import is_a, settled
from .versions import require_usable


class Psycopg(Driver):
    """Uses psycopg's own block, which rejects `commit()` and turns inner blocks into savepoints."""

    def __init__(self, db: Any) -> None:
        require_usable("psycopg")
        super().__init__(db)
        self.asynchronous = is_a(db, "psycopg", "AsyncConnection")
        self._block = contextlib.AsyncExitStack()
        self._transaction: Any = None

    async def take(self) -> None:
        if in_transaction(self.db):
            if self.db.autocommit:
                raise OpenTransactionError
            await require_only_reads(self, self.db)
            try:
                # A rollback would undo the caller's SET statements.
                await settled(self.db.commit())
            except sys.modules["psycopg"].ProgrammingError as error:
                # psycopg rejects a commit inside the caller's block.
                raise OpenTransactionError from error

    async def begin(self) -> None:
        self._transaction = await self._enter(self._block, self.db.transaction())

    async def _enter(self, stack: contextlib.AsyncExitStack, block: Any) -> Any:
        return await stack.enter_async_context(block) if self.asynchronous else stack.enter_context(block)

    async def query(self, sql: str, *values: object) -> list[Any]:
        cursor = await self.queue(sql, *values)
        # In pipeline mode, a cursor has no description before the fetch.
        return await self.column(cursor) if sql.startswith("select") else []

    async def column(self, cursor: Any) -> list[Any]:
        while cursor.nextset():
            pass
        return [row[0] for row in await settled(cursor.fetchall())]

    def can_chain(self) -> bool:
        return not self._in_pipeline()

    async def execute(self, sql: str, values: Values) -> int:
        cursor = await self.send(sql, values)
        if self._in_pipeline():
            # In the caller's pipeline, the count arrives only with a later fetch.
            await self.query("select 1")
        return int(cursor.rowcount)

    async def send(self, sql: str, values: Values) -> Any:
        """Sends a statement of the caller, and returns its cursor."""
        return await settled(self.db.execute(sql, values or None))

    async def queue(self, sql: str, *values: object) -> Any:
        """Sends a statement of the guard, and returns its cursor."""
        psycopg = sys.modules["psycopg"]
        # The connection's own factories may use other placeholders and rows.
        create = psycopg.AsyncCursor if self.asynchronous else psycopg.Cursor
        cursor = create(self.db, row_factory=psycopg.rows.tuple_row)
        # A pooler may not support prepared statements.
        return await settled(cursor.execute(sql, values or None, prepare=False))

    def _in_pipeline(self) -> bool:
        return bool(self.db.pgconn.pipeline_status)

    def can_batch(self) -> bool:
        pipeline = sys.modules["psycopg"].Pipeline
        # Without the private method of `_record_errors`, a batch could not report why it failed.
        supported = hasattr(pipeline, "_process_results") and pipeline.is_supported()
        return supported and not self.db.closed and not self._in_pipeline() and self.db.read_only is None

    @contextlib.asynccontextmanager
    async def _pipeline(self) -> AsyncIterator[None]:
        """Raises the first error. psycopg would log the later ones as warnings."""
        errors: list[BaseException] = []
        try:
            async with contextlib.AsyncExitStack() as stack:
                _record_errors(await self._enter(stack, self.db.pipeline()), errors)
                try:
                    yield
                except Exception as error:
                    errors.append(error)
        except Exception as error:
            errors.append(error)
        if errors:
            raise errors[0]

    @contextlib.asynccontextmanager
    async def batch(self) -> AsyncIterator[None]:
        """Commits the statements of the block in one round trip, or rolls them back."""
        autocommit, default = self.db.autocommit, self.db.isolation_level
        level = self.isolation or (default and default.name.replace("_", " "))
        # psycopg would wait for the response to its own BEGIN.
        await self._set_autocommit(True)
        try:
            async with self._pipeline():
                await self.queue(f"begin isolation level {level}" if level else "begin")
                yield
                await self.queue("commit")
        except BaseException:
            await self.abandon()
            raise
        finally:
            if not self.db.closed:
                await self._set_autocommit(autocommit)

    async def _set_autocommit(self, value: bool) -> None:
        if self.asynchronous:
            await self.db.set_autocommit(value)
        else:
            self.db.autocommit = value

    async def commit(self) -> None:
        await self._block.aclose()

    async def rollback(self) -> None:
        if self._transaction is not None:
            self._transaction.force_rollback = True
        await self._block.aclose()
        # An interrupted BEGIN or COMMIT can leave a transaction outside the block.
        await settled(self.db.rollback())

    def is_in_savepoint(self) -> bool | None:
        if self.in_test:
            return False
        blocks = getattr(self.db, "_num_transactions", None)
        # Without autocommit, an earlier query makes even the outermost block a savepoint.
        if blocks is None or (blocks == 1 and not self.db.autocommit):
            return None
        return bool(blocks > 1)

    def disconnect(self) -> None:
        self.db.pgconn.finish()

    def retire(self) -> None:
        # psycopg_pool has no public mark on its connections.
        if getattr(self.db, "_pool", None) is not None:
            self.disconnect()


def _record_errors(pipeline: Any, errors: list[BaseException]) -> None:
    """psycopg can replace the server's error with a later one: "pipeline aborted", or the loss of the connection."""
    process = pipeline._process_results

    def recording(*arguments: object) -> None:
        try:
            process(*arguments)
        except Exception as error:
            errors.append(error)
            raise

    pipeline._process_results = recording


class Psycopg2(Driver):
    def __init__(self, db: Any) -> None:
        super().__init__(db)
        self._autocommit = db.autocommit

    async def take(self) -> None:
        if in_transaction(self.db):
            if self._autocommit:
                raise OpenTransactionError
            await require_only_reads(self, self.db)
        # psycopg2 does not notice a COMMIT statement, and would then send no BEGIN.
        self.db.commit()

    async def begin(self) -> None:
        self.db.autocommit = False

    def can_chain(self) -> bool:
        return True

    async def query(self, sql: str, *values: object) -> list[Any]:
        return first_column(self.db.cursor(cursor_factory=sys.modules["psycopg2.extensions"].cursor), sql, values)

    async def commit(self) -> None:
        self.db.commit()
        self.db.autocommit = self._autocommit

    async def rollback(self) -> None:
        self.db.rollback()
        self.db.autocommit = self._autocommit

    def disconnect(self) -> None:
        self.db.close()


class Asyncpg(Driver):
    asynchronous = True
    _transaction: Any = None
    _starting: asyncio.Task[None] | None = None

    async def take(self) -> None:
        if self.db.is_in_transaction():
            raise OpenTransactionError

    async def begin(self) -> None:
        self._transaction = self.db.transaction(isolation=self.isolation and self.isolation.replace(" ", "_"))
        # After a cancelled BEGIN, asyncpg rejects `rollback()`, and takes each later transaction for a nested one.
        self._starting = asyncio.create_task(self._transaction.start())
        await asyncio.shield(self._starting)

    async def query(self, sql: str, *values: object) -> list[Any]:
        if values:
            sql %= tuple(f"${number + 1}" for number in range(len(values)))
        return [row[0] for row in await self.db.fetch(sql, *values)]

    async def first_query(self, sql: str, *values: object) -> list[Any]:
        return await self.query(sql, *values)

    def can_chain(self) -> bool:
        return True

    async def chained_query(self, first: str, second: str) -> list[Any]:
        # Only `execute` takes several statements, and it returns no rows. A new text would also fill the cache.
        keep = f"select set_config('fencing.report', ({second}), true)"
        await self.db.execute(f"{first}; commit and chain; {keep}")
        return await self.query("select current_setting('fencing.report')")

    async def execute(self, sql: str, values: Values) -> int:
        if isinstance(values, Mapping):
            raise InvalidOptionsError("asyncpg has no named placeholders. Use $1 and a list of values.")
        return int((await self.db.execute(sql, *values)).rpartition(" ")[2])

    async def commit(self) -> None:
        self._starting = None
        await self._transaction.commit()

    async def rollback(self) -> None:
        starting, self._starting = self._starting, None
        if starting is None:
            await self.db.execute("rollback")
        else:
            await starting
            await self._transaction.rollback()

    def is_in_savepoint(self) -> bool | None:
        return None

    def disconnect(self) -> None:
        self.db.terminate()

    def retire(self) -> None:
        if is_a(self.db, "asyncpg.pool", "PoolConnectionProxy"):
            self.disconnect()


class PyMysql(Driver):
    mysql = True

    async def take(self) -> None:
        await require_only_reads(self, self.db)

    async def begin(self) -> None:
        self.db.begin()

    async def query(self, sql: str, *values: object) -> list[Any]:
        return first_column(self.db.cursor(sys.modules["pymysql.cursors"].Cursor), sql, values)

    async def finish(self, sql: str, *values: object) -> None:
        # The statement commits.
        await self.query(sql, *values)
        self.must_leave = False

    async def commit(self) -> None:
        self.db.commit()

    async def rollback(self) -> None:
        await self.query(MYSQL_ROLLBACK if self.must_leave else "rollback")
        self.must_leave = False

    def disconnect(self) -> None:
        # After `close()`, the caller's own `close()` would raise.
        getattr(self.db, "_force_close", self.db.close)()

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        return start_timer(delay, killer(self.db, self._connect_again, kill))

    def _connect_again(self) -> Any:
        # PyMySQL does not keep its arguments, so only a copy has all settings. A tracing proxy cannot be copied.
        raw = inspect.unwrap(self.db)
        if not hasattr(raw, "_sock"):
            raise InvalidOptionsError("This PyMySQL cannot copy a connection. Use a version that the README names.")
        other = copy.copy(raw)
        other._sock = other._rfile = other._result = None
        other.connect()
        return other
