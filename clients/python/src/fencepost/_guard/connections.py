"""The drivers for plain connections."""

import contextlib
import copy
import sys
from collections.abc import Callable
from typing import Any

from .._errors import OpenTransactionError
from .driver import MYSQL_ROLLBACK, Driver, first_column, killer, start_timer
from .support import is_a, settled

# libpq's PQTRANS_IDLE and PQTRANS_UNKNOWN. The second means a lost connection, which the driver reports better.
_NO_TRANSACTION = (0, 4)


class Psycopg(Driver):
    """Uses psycopg's own block, which rejects `commit()` and turns inner blocks into savepoints."""

    def __init__(self, db: Any) -> None:
        super().__init__(db)
        self.asynchronous = is_a(db, "psycopg", "AsyncConnection")
        self._block = contextlib.AsyncExitStack()
        self._transaction: Any = None

    async def take(self) -> None:
        if self.db.info.transaction_status not in _NO_TRANSACTION:
            if self.db.autocommit or self.db._num_transactions:
                raise OpenTransactionError
            await self.reject_writes(self.db)
            # A rollback would undo the caller's SET statements.
            await settled(self.db.commit())

    async def begin(self) -> None:
        enter: Any = self._block.enter_async_context if self.asynchronous else self._block.enter_context
        self._transaction = await settled(enter(self.db.transaction()))

    async def query(self, sql: str, *values: object) -> list[Any]:
        psycopg = sys.modules["psycopg"]
        # The connection's own factories may use other placeholders and rows.
        create = psycopg.AsyncClientCursor if self.asynchronous else psycopg.ClientCursor
        cursor = create(self.db, row_factory=psycopg.rows.tuple_row)
        await settled(cursor.execute(sql, values or None))
        # In pipeline mode, a cursor has no description before the fetch.
        return [row[0] for row in await settled(cursor.fetchall())] if sql.startswith("select") else []

    async def commit(self) -> None:
        await self._block.aclose()

    async def rollback(self) -> None:
        if self._transaction is not None:
            self._transaction.force_rollback = True
        await self._block.aclose()
        # An interrupted BEGIN or COMMIT can leave a transaction outside the block.
        await settled(self.db.rollback())

    def disconnect(self) -> None:
        self.db.pgconn.finish()


class Psycopg2(Driver):
    def __init__(self, db: Any) -> None:
        super().__init__(db)
        self._autocommit = db.autocommit

    async def take(self) -> None:
        if self.db.info.transaction_status not in _NO_TRANSACTION:
            if self._autocommit:
                raise OpenTransactionError
            await self.reject_writes(self.db)
        # psycopg2 does not notice a COMMIT statement, and would then send no BEGIN.
        self.db.commit()

    async def begin(self) -> None:
        self.db.autocommit = False

    async def query(self, sql: str, *values: object) -> list[Any]:
        return first_column(sys.modules["psycopg2.extensions"].cursor(self.db), sql, values)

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

    async def take(self) -> None:
        if self.db.is_in_transaction():
            raise OpenTransactionError

    async def begin(self) -> None:
        self._transaction = self.db.transaction()
        await self._transaction.start()

    async def query(self, sql: str, *values: object) -> list[Any]:
        if values:
            sql %= tuple(f"${number + 1}" for number in range(len(values)))
        return [row[0] for row in await self.db.fetch(sql, *values)]

    async def commit(self) -> None:
        await self._transaction.commit()

    async def rollback(self) -> None:
        # After a cancelled BEGIN, asyncpg rejects `rollback()`, and takes each later transaction for a nested one.
        self._transaction._connection._top_xact = None
        await self.db.execute("rollback")

    def disconnect(self) -> None:
        self.db.terminate()


class PyMysql(Driver):
    mysql = True

    async def take(self) -> None:
        await self.reject_writes(self.db)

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
        self.db._force_close()

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        return start_timer(delay, killer(self.db, self._connect_again, kill))

    def _connect_again(self) -> Any:
        other = copy.copy(self.db)
        other._sock = other._rfile = other._result = None
        other.connect()
        return other
