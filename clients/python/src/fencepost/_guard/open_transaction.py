"""Decides whether a guard may commit the implicit transaction that it finds, which must have only read."""

import weakref
from collections.abc import Callable
from typing import Any

from .._errors import OpenTransactionError
from .driver import Driver
from .support import is_a

# libpq's PQTRANS_IDLE and PQTRANS_UNKNOWN. The second means a lost connection, which the driver reports better.
_NO_TRANSACTION = (0, 4)
# Its PQTRANS_INTRANS.
_IN_TRANSACTION = 2
_MYSQL_IN_TRANSACTION, _MYSQL_AUTOCOMMIT = 1, 2
_TABLE_NOT_LOCKED, _TABLE_DENIED, _NO_TABLE = 1100, 1142, 1146
_TRANSACTION_IN_PROGRESS = 1568

# A write or a row lock gives the transaction an id, on which it holds a lock too.
_LOCKS = """select distinct case when locktype = 'advisory' then 'advisory' else 'other' end
from pg_catalog.pg_locks
where pid = pg_backend_pid() and locktype <> 'virtualxid' and mode not in ('AccessShareLock', 'SIReadLock')"""

# pg_locks does not show whether an advisory lock belongs to the session, but only such a lock can be unlocked. A second
# lock on the same key keeps other sessions out until the first is taken again.
_OUTLASTS_COMMIT = (
    "select case "
    + " ".join(
        f"""when objsubid = {form} and mode = '{mode}' then case
          when not pg_try_advisory_xact_lock{suffix}({key}) then false
          when pg_advisory_unlock{suffix}({key}) then pg_try_advisory_lock{suffix}({key}) end"""
        for form, key in [(1, "(classid::bigint << 32) | objid::bigint"), (2, "classid::integer, objid::integer")]
        for mode, suffix in [("ExclusiveLock", ""), ("ShareLock", "_shared")]
    )
    + " end from pg_catalog.pg_locks where pid = pg_backend_pid() and locktype = 'advisory'"
)


def in_transaction(raw: Any) -> bool | None:
    """Returns the status that the driver's own connection has recorded, or None if it keeps none.

    PyMySQL and its relatives record it only after a statement that returns no rows, so reads leave it false.
    """
    if is_a(raw, "asyncpg", "Connection"):
        return bool(raw.is_in_transaction())
    if hasattr(raw, "server_status"):
        return bool(raw.server_status & _MYSQL_IN_TRANSACTION)
    status = getattr(getattr(raw, "info", None), "transaction_status", None)
    return None if status is None else status not in _NO_TRANSACTION


def is_surely_in_transaction(raw: Any) -> bool:
    """Whether PostgreSQL's last response has said that a transaction is open."""
    if is_a(raw, "asyncpg", "Connection"):
        return bool(raw.is_in_transaction())
    return getattr(getattr(raw, "info", None), "transaction_status", None) == _IN_TRANSACTION


def status_probe(raw: Any) -> Callable[[], bool]:
    """Returns a test of whether a PostgreSQL connection is in any transaction."""
    # A strong reference would keep an abandoned transaction open. asyncpg's pool keeps its proxies anyway.
    is_lent = is_a(raw, "asyncpg.pool", "PoolConnectionProxy")
    reference = (lambda: raw) if is_lent else weakref.ref(raw)

    def is_open() -> bool:
        try:
            return bool(in_transaction(reference()))
        except Exception:
            # The connection is closed, or back in its pool.
            return False

    return is_open


async def require_only_reads(driver: Driver, raw: Any) -> None:
    """Raises `OpenTransactionError` for writes and locks, and where the server cannot rule them out."""
    await (_check_mysql(driver, raw) if driver.mysql else _check_postgres(driver))


async def _check_postgres(driver: Driver) -> None:
    locks = await driver.query(_LOCKS)
    if "other" in locks:
        raise OpenTransactionError
    if "advisory" in locks:
        await driver.query("savepoint fencepost_locks")
        lasting = await driver.query(_OUTLASTS_COMMIT)
        await driver.query("rollback to savepoint fencepost_locks")
        await driver.query("release savepoint fencepost_locks")
        if not all(lasting):
            raise OpenTransactionError


async def _check_mysql(driver: Driver, raw: Any) -> None:
    if in_transaction(raw) is not False:
        raise OpenTransactionError
    if raw.server_status & _MYSQL_AUTOCOMMIT:
        await reject_locked_tables(driver)
        return
    # This statement updates the status. The server cannot tell a read from FOR UPDATE or INSERT … RETURNING.
    await driver.query("do 0")
    if in_transaction(raw):
        raise OpenTransactionError


async def reject_mysql_transaction(driver: Driver) -> None:
    """Serves mysqlclient, which records no status. The statement fails in a transaction, and leaves it intact."""
    try:
        await driver.query("set transaction read write")
    except Exception as error:
        if error.args[:1] == (_TRANSACTION_IN_PROGRESS,):
            raise OpenTransactionError from None
        raise


async def reject_locked_tables(driver: Driver) -> None:
    """In autocommit mode, MySQL's LOCK TABLES opens no transaction, but the next BEGIN would still unlock them."""
    try:
        await driver.query("select 1 from fencing_settings limit 0")
    except Exception as error:
        number = next(iter(getattr(error, "orig", error).args), None)
        if number == _TABLE_NOT_LOCKED:
            raise OpenTransactionError from None
        # A later step reports or repairs a missing setup.
        if number not in (_TABLE_DENIED, _NO_TABLE):
            raise
