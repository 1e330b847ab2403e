"""What `fenced` and `migrate` need from a database library."""

import contextlib
import logging
import socket
import threading
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Mapping, Sequence
from typing import Any

from .._errors import InvalidOptionsError
from .._threads import log

type Values = Sequence[Any] | Mapping[str, Any]

MYSQL_ROLLBACK = "call fencing_leave(false)"


class Driver(ABC):
    """One use of a connection or session. It may run several transactions in turn."""

    mysql = False
    asynchronous = False
    in_test = False
    """Whether the transactions are savepoints in the transaction of a test, which is never committed."""
    isolation: str | None = None
    """The isolation level of the transactions, unless it is the connection's own."""
    uses_entities = False
    """Whether the work is a block, which may use an ORM's entities. That of `write` and `migrate` is only SQL."""
    has_session_level = False
    """Whether the library sets MySQL's isolation level for the session, and never for a single transaction."""
    must_leave = False
    """Whether `fencing_start` has changed the settings of a MySQL session."""

    def __init__(self, db: Any) -> None:
        self.db = db

    @property
    def raw(self) -> Any:
        """The connection of the database driver, below any ORM."""
        return self.db

    async def run[T](self, steps: Coroutine[Any, Any, T]) -> T:
        """Runs the steps of an asynchronous driver."""
        return await steps

    @abstractmethod
    async def take(self) -> None:
        """Ends an implicit transaction that has only read. Raises `OpenTransactionError` for any other."""

    @abstractmethod
    async def begin(self) -> None: ...

    @abstractmethod
    async def query(self, sql: str, *values: object) -> list[Any]:
        """Returns the first column. `%s` stands for a value, if there are any."""

    async def first_query(self, sql: str, *values: object) -> list[Any]:
        """Like `query`, but first gives a PostgreSQL transaction its isolation level."""
        if self.isolation and not self.in_test:
            await self.query(f"set transaction isolation level {self.isolation}")
        return await self.query(sql, *values)

    def can_chain(self) -> bool:
        """Whether SQL may commit and go on in a new transaction. An ORM's hooks may have prepared the first one."""
        return False

    async def chained_query(self, first: str, second: str) -> list[Any]:
        """Commits the query `first`, and then works like `first_query`. Neither has values."""
        return await self.first_query(f"{first}; commit and chain; {second}")

    async def execute(self, sql: str, values: Values) -> int:
        """Runs a statement of the caller, and returns its row count."""
        with contextlib.closing(self.db.cursor()) as cursor:
            cursor.execute(sql, values or None)
            return int(cursor.rowcount)

    async def before_work(self) -> None:
        """Keeps the work from using what an ORM has loaded before the fence."""
        return

    async def after_work(self) -> None:
        """Flushes an ORM."""
        return

    async def finish(self, sql: str, *values: object) -> None:
        """Runs the last statement, and commits."""
        await self.query(sql, *values)
        self.must_leave = False
        await self.commit()

    @abstractmethod
    async def commit(self) -> None: ...

    @abstractmethod
    async def rollback(self) -> None:
        """Also works after a `begin` or `commit` that has failed."""

    @abstractmethod
    def disconnect(self) -> None: ...

    def retire(self) -> None:
        """Closes the connection if a pool or the library will replace it. The caller's own connection stays open."""
        return

    async def abandon(self) -> None:
        """Rolls back, or else closes the connection. The caller has a more useful error to report."""
        try:
            await self.rollback()
        except BaseException as error:
            with contextlib.suppress(Exception):
                self.disconnect()
            if not isinstance(error, Exception):
                raise

    def prepare_join(self) -> None:
        """Lets `query` run in the caller's transaction, or rejects a transaction that `fence` cannot make safe."""
        return

    def is_in_savepoint(self) -> bool | None:
        """Whether the caller's innermost block is a savepoint, or None if the library has blocks but cannot tell."""
        return False

    def follow_transaction(self, on_commit: Callable[[], None] | None) -> bool:
        """Like `before_work`, for the caller's transaction. Returns whether the library will call `on_commit`."""
        return False

    def transaction_probe(self) -> Callable[[], bool] | None:
        """Returns a test of whether the followed transaction is still open, if the library can tell."""
        return None

    def kill_after(self, delay: float, kill: str) -> Callable[[], object]:
        """Sends `kill` on another MySQL connection after `delay` seconds. Returns a function that cancels this."""
        raise AssertionError("PostgreSQL enforces the limit itself.")


def is_mysql(vendor: str) -> bool:
    if vendor not in ("postgresql", "mysql", "mariadb"):
        raise InvalidOptionsError(f"Only PostgreSQL, MySQL and MariaDB transactions can be fenced, not {vendor}.")
    return vendor != "postgresql"


def first_column(cursor: Any, sql: str, values: Sequence[object] = ()) -> list[Any]:
    """Runs a statement on a DB-API cursor, and closes the cursor."""
    with contextlib.closing(cursor):
        cursor.execute(sql, values or None)
        return [row[0] for row in cursor.fetchall()] if cursor.description else []


def killer(raw: Any, connect: Callable[[], Any], kill: str) -> Callable[[], None]:
    """Returns a function that ends the MySQL connection `raw`. Closing it would not stop a running write."""
    own_socket = getattr(raw, "_sock", None)

    def run() -> None:
        try:
            with contextlib.closing(connect()) as other:
                first_column(other.cursor(), kill)
        except Exception as error:
            # Error 1094 means that the server has already ended the connection.
            if error.args[:1] != (1094,):
                log(logging.WARNING, "A fenced transaction has passed its limit, and KILL failed: %s", error)
        if own_socket is not None:
            with contextlib.suppress(OSError):
                own_socket.shutdown(socket.SHUT_RDWR)

    return run


def start_timer(delay: float, action: Callable[[], None]) -> Callable[[], None]:
    timer = threading.Timer(delay, action)
    timer.daemon = True
    timer.start()
    return timer.cancel
