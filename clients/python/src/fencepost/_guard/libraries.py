"""Chooses the driver for a connection or session."""

import contextlib
from collections.abc import Iterator
from typing import Any

from .._errors import InvalidOptionsError
from .connections import Asyncpg, Psycopg, Psycopg2, PyMysql
from .django import Django, is_django
from .driver import Driver
from .joined import Joined
from .sqlalchemy import SessionInTest, SqlAlchemyConnection, SqlAlchemySession, unscoped
from .support import is_a

_test_connections: list[object] = []


@contextlib.contextmanager
def in_test_mode(db: Any) -> Iterator[None]:
    if isinstance(_recognise(unscoped(db)), SqlAlchemySession | Django):
        raise InvalidOptionsError(
            "savepoints takes a connection of a driver or of SQLAlchemy. Bind a session to that connection. "
            "With Django, use TestCase."
        )
    connection = _connection_of(db)
    _test_connections.append(connection)
    try:
        yield
    finally:
        _test_connections.remove(connection)


def is_in_test(db: Any) -> bool:
    return bool(_test_connections) and _connection_of(db) in _test_connections


def _connection_of(db: Any) -> object:
    bind = getattr(db, "bind", db)
    return getattr(bind, "sync_connection", bind)


def driver_of(db: Any, *, asynchronous: bool, otherwise: str) -> Driver:
    """`otherwise` names the call for the other kind of connection."""
    driver = library_of(db, asynchronous=asynchronous, otherwise=otherwise)
    if not driver.in_test or isinstance(driver, SessionInTest):
        return driver
    if isinstance(driver, SqlAlchemyConnection):
        driver.join()
    return Joined(driver)


def library_of(db: Any, *, asynchronous: bool, otherwise: str) -> Driver:
    """Like `driver_of`, for a call that begins no transaction, and so needs no savepoints in a test."""
    driver = _recognise(unscoped(db))
    if driver.asynchronous != asynchronous:
        raise InvalidOptionsError(f"{type(db)} is {'not ' if asynchronous else ''}asynchronous. Use {otherwise}.")
    driver.in_test = is_in_test(driver.db)
    return driver


def _recognise(db: Any) -> Driver:
    if is_a(db, "psycopg", "Connection", "AsyncConnection"):
        return Psycopg(db)
    if is_a(db, "psycopg2.extensions", "connection"):
        return Psycopg2(db)
    if is_a(db, "asyncpg", "Connection"):
        return Asyncpg(db)
    if is_a(db, "pymysql.connections", "Connection"):
        return PyMysql(db)
    session = SessionInTest if is_in_test(db) else SqlAlchemySession
    if is_a(db, "sqlalchemy.orm", "Session"):
        return session(db)
    if is_a(db, "sqlalchemy.engine", "Connection"):
        return SqlAlchemyConnection(db)
    if is_a(db, "sqlalchemy.ext.asyncio", "AsyncSession"):
        return session(db.sync_session, db)
    if is_a(db, "sqlalchemy.ext.asyncio", "AsyncConnection"):
        if db.sync_connection is None:
            raise InvalidOptionsError("The AsyncConnection is not started. Await it, or enter it with `async with`.")
        return SqlAlchemyConnection(db.sync_connection, db)
    if is_django(db):
        return Django(db)
    # With a pool as the argument, the obvious `db.execute` in the block would run outside the fence.
    raise InvalidOptionsError(
        "db must be a connection of psycopg 3, psycopg2, asyncpg, PyMySQL, Django or SQLAlchemy, or a SQLAlchemy "
        f"session, not {type(db)}. Take a connection from a pool or an engine first."
    )
