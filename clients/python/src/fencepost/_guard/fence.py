"""Fences a transaction that a framework owns, as "Joining a transaction" in docs/internals/fenced.md specifies."""

import contextlib
import functools
import json
from collections import deque
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from .._errors import NoTransactionError, UnsafeUseError
from .._options import milliseconds
from .committed import committed, require_reached
from .driver import Driver
from .fenced import advance_in_test, checked_limit
from .grant import Grant, Leases, grants_of, leases_json, note_write, reporting
from .libraries import library_of
from .nesting import note_joined, reject_nested
from .open_transaction import is_surely_in_transaction, status_probe
from .sql_errors import diagnosis, rejection, typed_errors
from .support import run_now

_ADVANCE = "select fencing.advance_all(cast(%s as integer), cast(%s as text))"
# PostgreSQL has no function that shows a savepoint, but this one fails in one.
_ADVANCE_OUTSIDE_SAVEPOINT = f"{_ADVANCE} from pg_catalog.pg_export_snapshot()"
_IN_SUBTRANSACTION = "25001"
_IS_STILL_OPEN = "select 1 where current_setting('fencing.started', true) = cast(%s as text)"
# MySQL has no id for a transaction. The tag of the claims changes whenever the connection ends one.
_MYSQL_REPORT = """select cast(json_set(cast(@fencing_report as char character set utf8mb4),
  '$.transaction', concat_ws('/', connection_id(), hex(@fencing_claimed_in))) as char character set utf8mb4)"""
_SAVEPOINT = (
    "fence was called in a nested block or a savepoint, whose rollback would remove the fence. Use fenced, or call "
    "fence in the outermost block. With psycopg, an earlier query makes transaction() a savepoint, so commit first. "
    "With Django's ATOMIC_REQUESTS, call fence in the view outside atomic(), or mark the view with non_atomic_requests."
)

# The latest transactions that have raised a fence. A second call in one finds `ready`, although it may still roll back.
_raising: deque[tuple[str, str]] = deque(maxlen=1_000)


def fence(connection: Any, lease: Leases, *, limit: float | timedelta | None = None) -> None:
    """Checks and raises the fences of the leases, and locks them until the caller's transaction ends.

    Prefer `fenced`, unless a framework owns the transaction. Call `fence` first in that transaction, outside any
    savepoint. After a rejection by the database, the transaction can commit nothing. The database decides, so a lost
    lease passes until a higher token has arrived.

    Args:
        connection: A connection of psycopg 3, psycopg2, PyMySQL or Django, or a SQLAlchemy `Connection` or `Session`.
        lease: A lease, a `Grant`, or a sequence of them with different domains.
        limit: How long the transaction may block the next holder, in seconds. Default: the shortest TTL, or 15 for a
            `Grant`. On MySQL and MariaDB, the connection's idle timeout must not exceed it.

    Raises:
        StaleTokenError: The database has accepted a higher token.
        FenceRejectedError: The fence belongs to another cluster or incarnation, or is too far below the token.
        FenceMovedBackError: The database has lost a token that this process has committed.
        NoTransactionError: The connection is in autocommit mode, outside a transaction.
        UnsafeUseError: The transaction would be less safe than that of `fenced`. The message has the remedy.
        FenceSetupError: `migrate` has not been run for this database and role.
        LeaseLostError: The lease belongs to the parent of this process.
    """
    grants, duration = grants_of(lease), checked_limit(lease, limit, None)
    driver = library_of(connection, asynchronous=False, otherwise="fence_async")
    with reporting(lease):
        run_now(_join(driver, grants, duration))
    note_write(lease)


async def fence_async(connection: Any, lease: Leases, *, limit: float | timedelta | None = None) -> None:
    """Works like `fence`, for an asynchronous connection of asyncpg, psycopg 3 or SQLAlchemy, or an `AsyncSession`."""
    grants, duration = grants_of(lease), checked_limit(lease, limit, None)
    driver = library_of(connection, asynchronous=True, otherwise="fence")
    with reporting(lease):
        await driver.run(_join(driver, grants, duration))
    note_write(lease)


async def _join(driver: Driver, grants: Sequence[Grant], limit: float) -> None:
    driver.prepare_join()
    if driver.is_in_savepoint():
        raise UnsafeUseError(_SAVEPOINT)
    if driver.in_test:
        with typed_errors():
            await advance_in_test(driver, grants)
        driver.follow_transaction(None)
        return

    report = await _advance_or_abandon(driver, grants, milliseconds(limit))
    remember = functools.partial(committed.remember, grants, report["database"])
    has_commit_hook = driver.follow_transaction(remember)
    if is_open := driver.transaction_probe():
        note_joined(report["database"], driver.db, is_open)
    elif not driver.mysql:
        note_joined(report["database"], driver.db, status_probe(driver.db), report["transaction"])
    transaction = report["database"], report["transaction"]
    if report["status"] == "raised":
        _raising.append(transaction)
    elif not has_commit_hook and transaction not in _raising:
        remember()


async def _advance_or_abandon(driver: Driver, grants: Sequence[Grant], limit_ms: int) -> dict[str, Any]:
    reached = [committed.reached(grant) for grant in grants]
    try:
        with typed_errors():
            advance = _advance_mysql if driver.mysql else _advance_postgres
            report = await advance(driver, limit_ms, leases_json(grants))
        if report["status"] == "unsafe":
            raise UnsafeUseError(f"fence cannot join this transaction: {report['message']}")
        if report["status"] not in ("ready", "raised"):
            raise rejection(report["message"], report["status"])
        require_reached(grants, reached, report)
        await reject_nested(driver, report["database"], joins=True)
    except NoTransactionError:
        raise
    except Exception:
        # On PostgreSQL this statement fails, which aborts the transaction.
        with contextlib.suppress(Exception):
            await driver.query("call fencing_seal(false)" if driver.mysql else "select fencing.finish(null)")
        raise
    return report


async def _advance_mysql(driver: Driver, limit_ms: int, leases: str) -> dict[str, Any]:
    await driver.query("call fencing_advance_all(%s, %s, %s)", limit_ms, leases, driver.has_session_level)
    [report] = await driver.query(_MYSQL_REPORT)
    return dict(json.loads(report))


async def _advance_postgres(driver: Driver, limit_ms: int, leases: str) -> dict[str, Any]:
    may_be_in_savepoint = driver.is_in_savepoint() is None
    try:
        [text] = await driver.query(_ADVANCE_OUTSIDE_SAVEPOINT if may_be_in_savepoint else _ADVANCE, limit_ms, leases)
    except Exception as error:
        if diagnosis(error)[0] == _IN_SUBTRANSACTION:
            raise UnsafeUseError(_SAVEPOINT) from error
        raise
    report = dict(json.loads(text))
    # Only the server knows. For example, psycopg2 does not notice a COMMIT that was sent as a statement.
    if not is_surely_in_transaction(driver.raw) and not await driver.query(_IS_STILL_OPEN, report["transaction"]):
        raise NoTransactionError
    return report
