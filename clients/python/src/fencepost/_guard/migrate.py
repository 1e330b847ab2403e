"""Installs the shipped SQL, grants it to a role, and protects tables."""

import contextlib
import re
from collections.abc import Mapping
from typing import Any

from .._errors import FenceSetupError, InvalidOptionsError, OpenTransactionError
from .._options import valid_domain
from .driver import Driver
from .libraries import driver_of
from .sql_errors import diagnosis
from .support import run_now, shipped

Tables = Mapping[str, str]


def migrate(
    db: Any, *, grant: str | None = None, protect: Tables | None = None, protect_column: Tables | None = None
) -> None:
    """Creates or upgrades the fencing objects, like `fencepost fence migrate`. It is safe to repeat.

    On PostgreSQL, it is one transaction. On MySQL and MariaDB, the steps before an error stay applied.

    Args:
        db: A synchronous connection or session as for `fenced`, of the tables' owner.
        grant: The application's role, which may then use fences. On MySQL: `USER` or `USER@HOST`.
        protect: The domain of each table. The table then rejects every write that is not fenced for that domain.
        protect_column: For each table, the column that holds the domain of a row.

    Raises:
        FenceSetupError: A table cannot be protected.
        OpenTransactionError: `db` is in a transaction block, or has uncommitted writes.
    """
    driver = driver_of(db, asynchronous=False, otherwise="migrate_async")
    run_now(_migrate(driver, grant, protect or {}, protect_column or {}))


async def migrate_async(
    db: Any, *, grant: str | None = None, protect: Tables | None = None, protect_column: Tables | None = None
) -> None:
    """Works like `migrate`, for an asynchronous connection or session."""
    driver = driver_of(db, asynchronous=True, otherwise="migrate")
    await driver.run(_migrate(driver, grant, protect or {}, protect_column or {}))


async def _migrate(driver: Driver, role: str | None, domains: Tables, columns: Tables) -> None:
    if not isinstance(domains, Mapping) or not isinstance(columns, Mapping):
        raise InvalidOptionsError('protect and protect_column must be mappings, such as {"stock": "orders/eu"}.')
    if both := sorted(domains.keys() & columns.keys()):
        raise InvalidOptionsError(f"Name {', '.join(both)} in either protect or protect_column, not in both.")
    for domain in domains.values():
        valid_domain(domain)
    await driver.take()
    # DDL would commit the test's transaction.
    if driver.mysql and driver.in_test:
        raise OpenTransactionError
    try:
        await driver.begin()
        await (_install_mysql if driver.mysql else _install_postgres)(driver, role)
        protect = _protect_mysql if driver.mysql else _protect_postgres
        for table in [*domains, *columns]:
            try:
                await protect(driver, table, domains.get(table), columns.get(table))
            except Exception as error:
                raise FenceSetupError(f"{table} cannot be protected: {diagnosis(error)[1] or error}") from error
        await driver.commit()
    except BaseException:
        await driver.abandon()
        raise


async def _install_postgres(driver: Driver, role: str | None) -> None:
    # A driver that prepares its statements cannot send several at once.
    await driver.query(f"do $block$ begin execute $file${shipped('postgres.sql')}$file$; end $block$")
    if role is not None:
        await driver.query("select fencing.grant_access(cast(%s as name))", role)


async def _protect_postgres(driver: Driver, table: str, domain: str | None, column: str | None) -> None:
    call = "select fencing.protect(cast(cast(%s as text) as regclass), cast(%s as text), cast(%s as name), 'enforce')"
    await driver.query(call, table, domain, column)


async def _install_mysql(driver: Driver, account: str | None) -> None:
    statements = _statements("mysql.sql")
    if account is not None:
        statements += [each.replace("`ACCOUNT`", _quoted(account)) for each in _statements("mysql-grant.sql")]
    await _run_all(driver, statements, "set session sql_mode = @fencing_mode")


async def _protect_mysql(driver: Driver, table: str, domain: str | None, column: str | None) -> None:
    procedure = "fencing_protect_sql" if domain else "fencing_protect_by_column_sql"
    await _run_all(driver, await driver.query(f"call {procedure}(%s, %s)", table, domain or column), "unlock tables")


async def _run_all(driver: Driver, statements: list[str], after_error: str) -> None:
    try:
        for statement in statements:
            await driver.query(statement)
    except BaseException:
        with contextlib.suppress(Exception):
            await driver.query(after_error)
        raise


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
