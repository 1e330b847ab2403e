"""Fences a transaction that the caller owns."""

import contextlib
import sys
from collections.abc import Callable, Iterator, Mapping
from datetime import timedelta
from typing import Any
from weakref import WeakSet

from . import _times
from ._errors import FenceRejectedError, InvalidOptionsError, NoTransactionError
from ._guard.django import from_test_case, is_django
from ._guard.driver import is_mysql
from ._guard.grant import Grant, check_lease, note_write, reporting
from ._guard.joined_session import refresh_entities, warn_of_other_binds
from ._guard.libraries import is_in_test
from ._guard.sql_errors import typed_errors
from ._guard.sqlalchemy import unscoped
from ._guard.support import is_a, warn_once
from ._lease import BaseLease
from ._options import DAY, milliseconds, seconds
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
# A savepoint in which the fence was raised holds a transaction id of its own.
_IN_SAVEPOINT = "select 1 from pg_lock_status() where pid = pg_backend_pid() and locktype = 'transactionid' offset 1"
# This procedure rejects autocommit itself.
_MYSQL_ADVANCE = "call fencing_advance(%(domain)s, %(token)s, %(issuer)s, %(incarnation)s)"

_probed: WeakSet[BaseLease | Successor | Grant] = WeakSet()


def fence(
    connection: Any,
    lease: BaseLease | Successor | Grant,
    *,
    limit: float | timedelta | None = None,
    reload_once: bool = False,
) -> None:
    """Checks and raises the fence of the lease's domain, and locks it until the transaction ends.

    Call it first in the transaction. The database decides, so a lost lease passes until a higher token has arrived.
    Prefer `fenced`, unless a framework owns the transaction. On PostgreSQL, a session's entities are reloaded.

    Args:
        connection: A connection of psycopg 3, psycopg2, PyMySQL or Django, or a SQLAlchemy `Connection` or `Session`.
        lease: The lease under which the transaction writes.
        limit: How long the transaction may block the next holder, in seconds. Default: the lease's TTL. Before
            PostgreSQL 17, each statement and each idle period gets a third of it. MySQL and MariaDB ignore it.
        reload_once: Reloads a session's entities once for each token, instead of on every call, as in `fenced`.

    Raises:
        StaleTokenError: The database has accepted a higher token.
        FenceRejectedError: The fence belongs to another cluster or incarnation, or is too far below the token.
        NoTransactionError: The connection is in autocommit mode, outside a transaction.
        InvalidOptionsError: On PostgreSQL, the call is in a nested block of a transaction that is not fenced yet.
        FenceSetupError: `fencepost fence migrate` has not been run for this database and role.
        LeaseLostError: The lease belongs to the parent of this process.
    """
    connection = unscoped(connection)
    values, nested = _values(connection, lease, limit), _is_nested(connection)
    if limit is not None:
        _warn_if_unlimited(connection)
    with reporting(lease), typed_errors():
        if is_a(connection, "sqlalchemy.orm", "Session"):
            _fence_session(connection, values, nested, reload_once=reload_once)
        elif is_a(connection, "sqlalchemy.engine", "Connection"):
            _fence_sqlalchemy(connection, values, nested)
        else:
            _fence_cursor(connection, _vendor_of(connection), values, nested)
            if _needs_probe(connection, lease):
                _warn_of_savepoint(connection.execute(_IN_SAVEPOINT).fetchone())
    note_write(lease)


async def fence_async(
    connection: Any,
    lease: BaseLease | Successor | Grant,
    *,
    limit: float | timedelta | None = None,
    reload_once: bool = False,
) -> None:
    """Works like `fence`, for an asynchronous connection of asyncpg, psycopg 3 or SQLAlchemy, or an `AsyncSession`."""
    connection = unscoped(connection)
    values, nested = _values(connection, lease, limit), _is_nested(connection)
    if limit is not None:
        _warn_if_unlimited(connection)
    with reporting(lease), typed_errors():
        if is_a(connection, "sqlalchemy.ext.asyncio", "AsyncSession"):
            await connection.run_sync(_fence_session, values, nested, reload_once=reload_once)
        elif is_a(connection, "sqlalchemy.ext.asyncio", "AsyncConnection"):
            await connection.run_sync(_fence_sqlalchemy, values, nested)
        elif is_a(connection, "psycopg", "AsyncConnection"):
            async with connection.cursor() as cursor:
                for statement, require in _postgres_steps(connection, nested):
                    await cursor.execute(statement, values)
                    require(await cursor.fetchone())
                if _needs_probe(connection, lease):
                    await cursor.execute(_IN_SAVEPOINT)
                    _warn_of_savepoint(await cursor.fetchone())
        elif is_a(connection, "asyncpg", "Connection"):
            # asyncpg never begins a transaction by itself, and this is the status in the server's last response.
            if not connection.is_in_transaction():
                raise NoTransactionError
            numbers = {name: f"${number}" for number, name in enumerate(values, 1)}
            await connection.execute(_MARK_AND_ADVANCE % numbers, *values.values())
            # The earlier status was out of date if the response to a cancelled commit or rollback was still unread.
            if not connection.is_in_transaction():
                raise NoTransactionError
            if _needs_probe(connection, lease):
                _warn_of_savepoint(await connection.fetchval(_IN_SAVEPOINT))
        else:
            raise InvalidOptionsError(
                "fence_async needs an asynchronous connection of asyncpg, psycopg 3 or SQLAlchemy, or an AsyncSession, "
                f"not {type(connection)}. Use fence for a synchronous connection."
            )
    note_write(lease)


def _values(
    connection: Any, lease: BaseLease | Successor | Grant, limit: float | timedelta | None
) -> dict[str, object]:
    check_lease(lease)
    ttl = lease.ttl if isinstance(lease, BaseLease) else _times.DEFAULT_TTL
    duration = ttl if limit is None else seconds("limit", limit, 0.1, DAY)
    # The transaction of a test lasts until its end, which a limit must not cut short.
    in_test = is_in_test(connection) or any(map(from_test_case, getattr(connection, "atomic_blocks", ())))
    return {
        "domain": lease.domain,
        "token": lease.token,
        "issuer": lease.issuer,
        "incarnation": lease.incarnation,
        "limit": milliseconds(DAY if in_test else duration),
    }


def _is_nested(connection: Any) -> bool:
    """Whether the transaction outlasts the caller's innermost block. The server cannot tell, so the library does."""
    if is_in_test(connection):
        return False
    if hasattr(connection, "in_nested_transaction"):
        return bool(connection.in_nested_transaction())
    if hasattr(connection, "atomic_blocks"):
        return sum(not from_test_case(block) for block in connection.atomic_blocks) > 1
    return getattr(connection, "_num_transactions", 0) > 1


def _vendor_of(connection: Any) -> str:
    if is_a(connection, "psycopg", "Connection") or is_a(connection, "psycopg2.extensions", "connection"):
        return "postgresql"
    if is_a(connection, "pymysql.connections", "Connection"):
        return "mysql"
    if is_django(connection):
        return str(connection.vendor)
    raise InvalidOptionsError(
        "fence needs a connection of psycopg 3, psycopg2, PyMySQL or Django, or a SQLAlchemy Connection or Session, "
        f"not {type(connection)}. Use fence_async for an asynchronous one."
    )


def _fence_cursor(connection: Any, vendor: str, values: Mapping[str, object], nested: bool) -> None:
    mysql = is_mysql(vendor)
    with connection.cursor() as cursor:
        if mysql:
            with _mysql_warnings(nested):
                cursor.execute(_MYSQL_ADVANCE, values)
            return
        for statement, require in _postgres_steps(getattr(cursor, "connection", None), nested):
            cursor.execute(statement, values)
            require(cursor.fetchone())


def _fence_session(session: Any, values: Mapping[str, object], nested: bool, *, reload_once: bool) -> None:
    # The session's own `execute` could flush pending writes before the fence.
    _fence_sqlalchemy(session.connection(), values, nested)
    warn_of_other_binds(session)
    refresh_entities(session, values["domain"], values["token"], reload_once=reload_once)


def _fence_sqlalchemy(connection: Any, values: Mapping[str, object], nested: bool) -> None:
    def execute(statement: str) -> Any:
        text = sys.modules["sqlalchemy"].text(statement % {name: f":{name}" for name in values})
        return connection.execute(text, values)

    if is_mysql(connection.dialect.name):
        with _mysql_warnings(nested):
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
    known = is_a(driver, "psycopg", "Connection", "AsyncConnection") or is_a(
        driver, "psycopg2.extensions", "connection"
    )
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


def _warn_if_unlimited(connection: Any) -> None:
    bind = connection.get_bind() if hasattr(connection, "get_bind") else connection
    vendor = bind.dialect.name if hasattr(bind, "dialect") else getattr(bind, "vendor", None)
    if vendor in ("mysql", "mariadb") or is_a(bind, "pymysql.connections", "Connection"):
        warn_once("On MySQL and MariaDB, fence ignores limit, so a paused holder blocks the next one. Use fenced.")


def _warn_of_savepoint(found: object) -> None:
    if found:
        warn_once(
            "fence was called in a savepoint. A rollback of that block removes the fence, and its end commits nothing. "
            "With psycopg, an earlier query makes transaction() a savepoint. Use fenced, or fence the outermost block."
        )


def _needs_probe(connection: Any, lease: BaseLease | Successor | Grant) -> bool:
    """Whether the call may raise the fence inside a savepoint of which the driver keeps no record."""
    unsure = is_a(connection, "asyncpg", "Connection")
    if is_a(connection, "psycopg", "Connection", "AsyncConnection"):
        blocks = getattr(connection, "_num_transactions", None)
        unsure = blocks is None or (blocks == 1 and not connection.autocommit)
    if not unsure or lease in _probed or is_in_test(connection):
        return False
    _probed.add(lease)
    return True


@contextlib.contextmanager
def _mysql_warnings(nested: bool) -> Iterator[None]:
    _warn_of_savepoint(nested)
    try:
        with typed_errors():
            yield
    except FenceRejectedError:
        # A rollback here would discard what the transaction has written under the leases of other domains.
        warn_once(
            "fence rejected a lease, but MySQL and MariaDB keep the transaction open for writes. "
            "Roll it back, or use fenced, which does so itself."
        )
        raise
