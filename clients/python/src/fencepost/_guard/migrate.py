"""Installs the shipped SQL, grants it to a role, and protects tables."""

import contextlib
import json
import re
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from .._errors import FenceSetupError, InvalidOptionsError, OpenTransactionError
from .._options import valid_domain
from .django import Django
from .driver import Driver
from .joined import NO_BOUNDARIES, TRANSACTION, Joined
from .libraries import driver_of
from .open_transaction import in_transaction
from .sql_errors import CONTENTION, diagnosis
from .sqlalchemy import SqlAlchemyConnection, autocommits, in_block
from .support import run_now, shipped

_MYSQL_ATTEMPTS = 4
_UNLOCK = ("unlock tables", "drop view if exists fencing_locked")

type Tables = Mapping[str, str]
type Names = Mapping[str, Sequence[str]]

_OPERATIONS = ("insert", "update", "delete")


class _Protection(NamedTuple):
    """An element of the argument of `fencing.protect_all`."""

    table: str
    domain: str | None
    domain_column: str | None
    columns: Sequence[str] | None
    operations: Sequence[str] | None


def migrate(
    db: Any,
    *,
    grant: str | None = None,
    protect: Tables | None = None,
    protect_column: Tables | None = None,
    only_columns: Names | None = None,
    only_operations: Names | None = None,
) -> None:
    """Creates or upgrades the fencing objects, like `fencepost fence migrate`. It is safe to repeat.

    On PostgreSQL, the schema, the grant and the protections are one transaction. Tables with the triggers of an earlier
    release are then upgraded one at a time. If `db` is in a transaction block or holds writes, as under
    Alembic or in a Django migration, all steps join that transaction, which the caller then commits.
    On MySQL and MariaDB, the steps before an error stay applied.

    Args:
        db: A synchronous connection or session as for `fenced`, of the tables' owner.
        grant: The application's role, which may then use fences. On MySQL: `USER` or `USER@HOST`.
        protect: The domain of each table. The table then rejects every write that is not fenced for that domain.
        protect_column: For each table, the column that holds the domain of a row.
        only_columns: For a table of this call, the columns whose change needs a lease. Other updates then need none,
            unless they change the domain column. Default: all columns.
        only_operations: For a table of this call, which of `insert`, `update` and `delete` need a lease. Default: all.

    Raises:
        FenceSetupError: A table cannot be protected.
        OpenTransactionError: `db` is in a transaction that `migrate` can neither end nor join.
    """
    driver = driver_of(db, asynchronous=False, otherwise="migrate_async")
    tables = _protections(protect or {}, protect_column or {}, only_columns or {}, only_operations or {})
    run_now(_migrate(driver, grant, tables))


async def migrate_async(
    db: Any,
    *,
    grant: str | None = None,
    protect: Tables | None = None,
    protect_column: Tables | None = None,
    only_columns: Names | None = None,
    only_operations: Names | None = None,
) -> None:
    """Works like `migrate`, for an asynchronous connection or session."""
    driver = driver_of(db, asynchronous=True, otherwise="migrate")
    tables = _protections(protect or {}, protect_column or {}, only_columns or {}, only_operations or {})
    await driver.run(_migrate(driver, grant, tables))


def _protections(domains: Tables, columns: Tables, only_columns: Names, operations: Names) -> list[_Protection]:
    if not isinstance(domains, Mapping) or not isinstance(columns, Mapping):
        raise InvalidOptionsError('protect and protect_column must be mappings, such as {"stock": "orders/eu"}.')
    if both := sorted(domains.keys() & columns.keys()):
        raise InvalidOptionsError(f"Name {', '.join(both)} in either protect or protect_column, not in both.")
    for domain in domains.values():
        valid_domain(domain)
    tables = [*domains, *columns]
    _check_names("only_columns", only_columns, tables)
    _check_names("only_operations", operations, tables)
    for table, names in operations.items():
        if not set(names).issubset(_OPERATIONS):
            raise InvalidOptionsError(f"only_operations of {table} may name only {_OPERATIONS}, not {names!r:.100}.")
        if table in only_columns and "update" not in names:
            raise InvalidOptionsError(f"only_columns narrows updates, so add update to only_operations of {table}.")
    return [
        _Protection(table, domains.get(table), columns.get(table), only_columns.get(table), operations.get(table))
        for table in tables
    ]


def _check_names(option: str, given: Names, tables: list[str]) -> None:
    if not isinstance(given, Mapping):
        raise InvalidOptionsError(f"{option} must map each table to a list of names, not {given!r:.100}.")
    for table, names in given.items():
        if table not in tables:
            raise InvalidOptionsError(f"{option} names {table}. Name it in protect or protect_column too.")
        if not isinstance(names, list | tuple) or not names or not all(isinstance(name, str) for name in names):
            raise InvalidOptionsError(f"{option} of {table} must be a list of at least one name, not {names!r:.100}.")


async def _migrate(driver: Driver, role: str | None, tables: list[_Protection]) -> None:
    driver = await _take_or_join(driver)
    try:
        await driver.begin()
        if driver.mysql:
            await _migrate_mysql(driver, role, tables)
        else:
            await _install_postgres(driver, role)
            await _protect_postgres(driver, tables)
            await _upgrade_postgres(driver)
        await driver.commit()
    except BaseException:
        await driver.abandon()
        raise


async def _take_or_join(driver: Driver) -> Driver:
    if not _belongs_to_alembic(driver.db):
        try:
            await driver.take()
        except OpenTransactionError:
            if driver.mysql:
                raise
            await _require_promised_commit(driver)
        else:
            # DDL would commit the test's transaction.
            if driver.mysql and driver.in_test:
                raise OpenTransactionError
            return driver
    if isinstance(driver, SqlAlchemyConnection):
        connection = driver.join()
        if driver.mysql:
            # The DDL commits, like that of Alembic's own operations.
            return Joined(driver, NO_BOUNDARIES)
        if autocommits(connection) and not in_transaction(connection.connection.driver_connection):
            return Joined(driver, TRANSACTION)
    return Joined(driver)


async def _require_promised_commit(driver: Driver) -> None:
    """A caller with neither a block nor writes may just close the connection. A commit here would release its locks."""
    if isinstance(driver, SqlAlchemyConnection):
        connection = driver.join()
        implicit = not in_block(driver.db) and not in_block(connection) and not autocommits(connection)
    else:
        implicit = not isinstance(driver, Django) and not getattr(driver.db, "autocommit", True)
        # psycopg has no public sign of `with db.transaction()`.
        implicit = implicit and not getattr(driver.db, "_num_transactions", 0)
    if implicit and await driver.query("select 1 where pg_current_xact_id_if_assigned() is null"):
        raise OpenTransactionError(
            "migrate cannot commit the connection's open transaction, and nothing shows that you will. Commit or roll "
            "back first, or call migrate in a `with` block of a transaction."
        )


def _belongs_to_alembic(db: object) -> bool:
    """Until a revision writes, Alembic's transaction looks like an implicit one that has only read."""
    try:
        return "alembic.op" in sys.modules and sys.modules["alembic.op"].get_bind() is db
    except NameError, AttributeError:
        # Alembic raises the first before its migrations, and the second after them.
        return False


@contextlib.contextmanager
def _protecting(*tables: _Protection) -> Iterator[None]:
    try:
        yield
    except FenceSetupError:
        raise
    except Exception as error:
        names = " or ".join(each.table for each in tables)
        raise FenceSetupError(f"{names} cannot be protected: {diagnosis(error)[1] or error}", "UNSAFE_SETUP") from error


async def _install_postgres(driver: Driver, role: str | None) -> None:
    # A driver that prepares its statements cannot send several at once.
    await driver.query(f"do $block$ begin execute $shipped${shipped('postgres.sql')}$shipped$; end $block$")
    if role is not None:
        await driver.query("select fencing.grant_access(cast(%s as name))", role)


async def _protect_postgres(driver: Driver, tables: list[_Protection]) -> None:
    if tables:
        with _protecting(*tables):
            await driver.query(
                "select fencing.protect_all(cast(%s as text))", json.dumps([each._asdict() for each in tables])
            )


async def _upgrade_postgres(driver: Driver) -> None:
    """Commits after each table, so that it never holds the locks of two, unless the commit is the caller's."""
    if isinstance(driver, Joined) and driver.is_nested:
        await driver.query("select fencing.upgrade_tables()")
        return
    for statement in await driver.query("select fencing.upgrade_sql()"):
        await driver.commit()
        await driver.begin()
        await driver.query(statement)


async def _migrate_mysql(driver: Driver, account: str | None, tables: list[_Protection]) -> None:
    [restore] = await driver.query(
        "select concat('set session sql_mode = ', quote(@@sql_mode), ', lock_wait_timeout = ', @@lock_wait_timeout, "
        "', innodb_lock_wait_timeout = ', @@innodb_lock_wait_timeout)"
    )
    if await driver.query("select get_lock('fencing_migrate', 600)") != [1]:
        raise FenceSetupError(
            "Another session has held the lock fencing_migrate for 10 minutes. End it, and retry.", "CONTENTION"
        )
    release = "do release_lock('fencing_migrate')"
    try:
        await _install_mysql(driver, account)
        if tables:
            with _protecting(*tables):
                text = json.dumps([each._asdict() for each in tables])
                await _run_all(driver, await driver.query("call fencing_protect_all_sql(%s)", text))
        await _upgrade_triggers(driver, restore)
    except BaseException:
        for statement in (*_UNLOCK, restore, release):
            with contextlib.suppress(Exception):
                await driver.query(statement)
        raise
    await driver.query(release)


async def _install_mysql(driver: Driver, account: str | None) -> None:
    grants = []
    if account is not None:
        grants = [each.replace("`ACCOUNT`", _quoted(account)) for each in _statements("mysql-grant.sql")]
    for query in _statements("mysql-installed.sql"):
        if not await driver.query(query):
            await _run_all(driver, _statements("mysql.sql"))
            break
    await _run_all(driver, grants)


async def _upgrade_triggers(driver: Driver, restore: str) -> None:
    try:
        await _run_all(driver, await driver.query("call fencing_upgrade_tables_sql()"))
    except FenceSetupError as error:
        # These tables stay protected, and the caller has not asked to change them. The doctor names them.
        if diagnosis(error)[0] not in CONTENTION:
            raise
        await _run_all(driver, [*_UNLOCK, restore])


async def _run_all(driver: Driver, statements: list[str]) -> None:
    """Each statement waits only a second for its locks. The pauses let the sessions behind it catch up."""
    for statement in statements:
        for attempt in range(1, _MYSQL_ATTEMPTS + 1):
            try:
                await driver.query(statement)
                break
            except Exception as error:
                if diagnosis(error)[0] not in CONTENTION:
                    raise
                if attempt == _MYSQL_ATTEMPTS:
                    raise FenceSetupError(
                        "An open transaction blocks the migration. Find it in information_schema.innodb_trx, and try "
                        "again when it has ended.",
                        "CONTENTION",
                    ) from error
            await driver.query("do sleep(0.5)")


def _statements(file: str) -> list[str]:
    return shipped(file).partition("delimiter //\n")[2].split("\n//\n")[:-1]


def _quoted(account: str) -> str:
    """A name without a host stays so, because it may be a role."""
    parts = account.rsplit("@", 1)
    if not all(re.fullmatch(r"[^\x00-\x1f\\]{1,255}", part) for part in parts):
        raise InvalidOptionsError(
            "grant must be USER or USER@HOST, each of 1 to 255 characters without backslashes or control characters, "
            f"not {account!r:.300}."
        )
    return "@".join(f"`{part.replace('`', '``')}`" for part in parts)
