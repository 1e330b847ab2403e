"""Fences a database transaction. It imports no driver, and recognises each one by its loaded classes."""

import contextlib
import sys
from collections.abc import Callable, Iterator, Mapping
from datetime import timedelta
from typing import Any

from ._errors import (
    FencepostError,
    FenceRejectedError,
    FenceSetupError,
    InvalidOptionsError,
    NoTransactionError,
    StaleTokenError,
)
from ._lease import BaseLease
from ._options import DAY, DEFAULT_TTL, milliseconds, seconds
from ._views import Successor

# Each library has its own autocommit settings, so the server decides: this mark lasts until its transaction ends, and
# the next statement returns a row only if it still sees the mark.
_MARK = "select set_config('fencepost.in_transaction', 'on', true)"
_IS_MARKED = "select 1 where current_setting('fencepost.in_transaction', true) = 'on'"
# One statement locks the fence and sets the limit, so that a paused holder never has the lock without a limit.
_ADVANCE = (
    "fencing.advance(cast(%(domain)s as text), cast(%(token)s as bigint), cast(%(issuer)s as text),"
    " cast(%(incarnation)s as text)), fencing.limit_transaction(cast(%(limit)s as integer))"
)
_ADVANCE_IF_MARKED = f"select {_ADVANCE} where current_setting('fencepost.in_transaction', true) = 'on'"
_MARK_AND_ADVANCE = f"{_MARK}, {_ADVANCE}"
# libpq's PQTRANS_INTRANS: the server's last response said that a transaction is open.
_IN_TRANSACTION = 2
# This procedure rejects autocommit itself.
_MYSQL_ADVANCE = "call fencing_advance(%(domain)s, %(token)s, %(issuer)s, %(incarnation)s)"

_REJECTIONS = {"FT001": "stale", "FT003": "issuer", "FT004": "incarnation", "FT005": "jump"}
# An unknown schema, an unknown function, and a missing privilege.
_SETUP_STATES = {"3F000", "42883", "42501"}
# MySQL's drivers report an error number and a message, but no SQLSTATE.
_MYSQL_SIGNAL = 1644
_MYSQL_SIGNAL_STATES = {
    "stale: token ": "FT001",
    " owns the fence of ": "FT003",
    " was accepted from another incarnation ": "FT004",
    " is too far above the fence ": "FT005",
    " inside a transaction": "FT006",
}
_MYSQL_STATES = {1305: "42883", 1370: "42501"}


def fence(connection: Any, lease: BaseLease | Successor, *, limit: float | timedelta | None = None) -> None:
    """Checks and raises the fence of the lease's domain, and locks it until the transaction ends.

    Call it first in the transaction. The database decides, so a lost lease passes until a higher token has arrived.

    Args:
        connection: A connection of psycopg 3, psycopg2, PyMySQL or Django, or a SQLAlchemy `Connection` or `Session`.
        lease: The lease under which the transaction writes.
        limit: How long the transaction may block the next holder, in seconds. Default: the lease's TTL. Before
            PostgreSQL 17, each statement and each idle period gets a third of it. MySQL and MariaDB ignore it.

    Raises:
        StaleTokenError: The database has accepted a higher token.
        FenceRejectedError: The fence belongs to another cluster or incarnation, or is too far below the token.
        NoTransactionError: The connection is in autocommit mode, outside a transaction.
        InvalidOptionsError: On PostgreSQL, the call is in a nested block of a transaction that is not fenced yet.
        FenceSetupError: `fencepost fence migrate` has not been run for this database and role.
        LeaseLostError: The lease belongs to the parent of this process.
    """
    values, nested = _values(lease, limit), _is_nested(connection)
    # The transaction of Django's TestCase lasts until the end of the test, which a limit must not cut short.
    if any(map(_from_test_case, getattr(connection, "atomic_blocks", ()))):
        values["limit"] = milliseconds(DAY)
    with _typed_errors():
        if _is(connection, "sqlalchemy.orm", "Session", "scoped_session"):
            # The session's own `execute` could flush pending writes before the fence.
            _fence_sqlalchemy(connection.connection(), values, nested)
        elif _is(connection, "sqlalchemy.engine", "Connection"):
            _fence_sqlalchemy(connection, values, nested)
        else:
            _fence_cursor(connection, _vendor_of(connection), values, nested)


async def fence_async(connection: Any, lease: BaseLease | Successor, *, limit: float | timedelta | None = None) -> None:
    """Works like `fence`, for an asynchronous connection of asyncpg, psycopg 3 or SQLAlchemy, or an `AsyncSession`."""
    values, nested = _values(lease, limit), _is_nested(connection)
    with _typed_errors():
        if _is(connection, "sqlalchemy.ext.asyncio", "AsyncSession", "async_scoped_session"):
            connection = await connection.connection()
        if _is(connection, "sqlalchemy.ext.asyncio", "AsyncConnection"):
            await connection.run_sync(_fence_sqlalchemy, values, nested)
        elif _is(connection, "psycopg", "AsyncConnection"):
            async with connection.cursor() as cursor:
                for statement, require in _postgres_steps(connection, nested):
                    await cursor.execute(statement, values)
                    require(await cursor.fetchone())
        elif _is(connection, "asyncpg", "Connection"):
            # asyncpg never begins a transaction by itself, and this is the status in the server's last response.
            if not connection.is_in_transaction():
                raise NoTransactionError
            numbers = {name: f"${number}" for number, name in enumerate(values, 1)}
            await connection.execute(_MARK_AND_ADVANCE % numbers, *values.values())
            # The earlier status was out of date if the response to a cancelled commit or rollback was still unread.
            if not connection.is_in_transaction():
                raise NoTransactionError
        else:
            raise InvalidOptionsError(
                "fence_async needs an asynchronous connection of asyncpg, psycopg 3 or SQLAlchemy, or an AsyncSession, "
                f"not {type(connection)}. Use fence for a synchronous connection."
            )


def _values(lease: BaseLease | Successor, limit: float | timedelta | None) -> dict[str, object]:
    if not isinstance(lease, BaseLease | Successor):
        raise InvalidOptionsError(f"The second argument must be a lease, not {type(lease)}.")
    # A fence cannot tell two processes with one token apart.
    if isinstance(lease, BaseLease) and lease._holding.inherited:
        lease.check()
    ttl = lease.ttl if isinstance(lease, BaseLease) else DEFAULT_TTL
    return {
        "domain": lease.domain,
        "token": lease.token,
        "issuer": lease.issuer,
        "incarnation": lease.incarnation,
        "limit": milliseconds(ttl if limit is None else seconds("limit", limit, 0.1, DAY)),
    }


def _is(value: object, module: str, *classes: str) -> bool:
    return any(isinstance(value, getattr(sys.modules.get(module), name, ())) for name in classes)


def _is_nested(connection: Any) -> bool:
    """Whether the transaction outlasts the caller's innermost block. The server cannot tell, so the library does."""
    if _is(connection, "sqlalchemy.orm", "scoped_session") or _is(
        connection, "sqlalchemy.ext.asyncio", "async_scoped_session"
    ):
        connection = connection()
    if hasattr(connection, "in_nested_transaction"):
        return bool(connection.in_nested_transaction())
    if hasattr(connection, "atomic_blocks"):
        return sum(not _from_test_case(block) for block in connection.atomic_blocks) > 1
    return getattr(connection, "_num_transactions", 0) > 1


def _from_test_case(atomic: object) -> bool:
    return getattr(atomic, "_from_testcase", False)


def _vendor_of(connection: Any) -> str:
    if _is(connection, "psycopg", "Connection") or _is(connection, "psycopg2.extensions", "connection"):
        return "postgresql"
    if _is(connection, "pymysql.connections", "Connection"):
        return "mysql"
    if _is(connection, "django.utils.connection", "ConnectionProxy") or _is(
        connection, "django.db.backends.base.base", "BaseDatabaseWrapper"
    ):
        return str(connection.vendor)
    raise InvalidOptionsError(
        "fence needs a connection of psycopg 3, psycopg2, PyMySQL or Django, or a SQLAlchemy Connection or Session, "
        f"not {type(connection)}. Use fence_async for an asynchronous one."
    )


def _is_mysql(vendor: str) -> bool:
    if vendor not in ("postgresql", "mysql", "mariadb"):
        raise InvalidOptionsError(f"Only PostgreSQL, MySQL and MariaDB transactions can be fenced, not {vendor}.")
    return vendor != "postgresql"


def _fence_cursor(connection: Any, vendor: str, values: Mapping[str, object], nested: bool) -> None:
    mysql = _is_mysql(vendor)
    with connection.cursor() as cursor:
        if mysql:
            cursor.execute(_MYSQL_ADVANCE, values)
            return
        for statement, require in _postgres_steps(getattr(cursor, "connection", None), nested):
            cursor.execute(statement, values)
            require(cursor.fetchone())


def _fence_sqlalchemy(connection: Any, values: Mapping[str, object], nested: bool) -> None:
    def execute(statement: str) -> Any:
        text = sys.modules["sqlalchemy"].text(statement % {name: f":{name}" for name in values})
        return connection.execute(text, values)

    if _is_mysql(connection.dialect.name):
        execute(_MYSQL_ADVANCE).close()
        return
    for statement, require in _postgres_steps(getattr(connection.connection, "driver_connection", None), nested):
        require(execute(statement).first())


def _postgres_steps(driver: Any, nested: bool) -> Iterator[tuple[str, Callable[[object], None]]]:
    """Yields each statement with the check of its row. `driver` is the driver's own connection."""
    if nested or not _expects_transaction(driver):
        yield _IS_MARKED if nested else _MARK, _require_mark
        yield _ADVANCE_IF_MARKED, _require_row
        return
    yield _MARK_AND_ADVANCE, _require_row
    # The server still decides. For example, psycopg2 does not notice a COMMIT that was sent as a statement.
    if driver.info.transaction_status != _IN_TRANSACTION:
        yield _IS_MARKED, _require_row


def _expects_transaction(driver: Any) -> bool:
    """Whether the driver reports the server's transaction status, and has begun a transaction or will begin one."""
    known = _is(driver, "psycopg", "Connection", "AsyncConnection") or _is(driver, "psycopg2.extensions", "connection")
    return known and (not driver.autocommit or driver.info.transaction_status == _IN_TRANSACTION)


def _require_mark(row: object) -> None:
    # The limit cannot end with the block, because the lock does not: a paused holder would block the next one for good.
    if row is None:
        raise InvalidOptionsError(
            "fence was called in a nested block, but its lock and its time limit would last until the outer "
            "transaction ends. Call it in the outermost block. With Django's ATOMIC_REQUESTS, call it in the view "
            "outside atomic(), or mark the view with non_atomic_requests."
        )


def _require_row(row: object) -> None:
    if row is None:
        raise NoTransactionError


@contextlib.contextmanager
def _typed_errors() -> Iterator[None]:
    try:
        yield
    except FencepostError:
        raise
    except Exception as error:
        state, message = _diagnosis(error)
        if state in _REJECTIONS:
            kind = StaleTokenError if state == "FT001" else FenceRejectedError
            raise kind(message, _REJECTIONS[state]) from error
        if state == "FT006":
            raise NoTransactionError from error
        if state in _SETUP_STATES:
            raise FenceSetupError(f"{message}. Run `fencepost fence migrate --grant ROLE --at URL`.") from error
        raise


def _diagnosis(error: BaseException | None) -> tuple[str, str]:
    """Returns the SQLSTATE and the message of the driver's error, which SQLAlchemy and Django keep as the cause."""
    while error is not None:
        match error.args:
            case (int(number), str(message)) if number == _MYSQL_SIGNAL:
                return next((state for text, state in _MYSQL_SIGNAL_STATES.items() if text in message), ""), message
            case (int(number), str(message)):
                return _MYSQL_STATES.get(number, ""), message
        if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
            return state, str(error).partition("\n")[0]
        error = error.__cause__
    return "", ""
