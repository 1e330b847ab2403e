"""Chooses the driver for a connection or session."""

from typing import Any

from .._errors import InvalidOptionsError
from .connections import Asyncpg, Psycopg, Psycopg2, PyMysql
from .django import Django, is_django
from .driver import Driver
from .sqlalchemy import SqlAlchemyConnection, SqlAlchemySession, unscoped
from .support import is_a


def driver_of(db: Any, *, asynchronous: bool, otherwise: str) -> Driver:
    """`otherwise` names the call for the other kind of connection."""
    driver = _recognise(unscoped(db))
    if driver.asynchronous != asynchronous:
        raise InvalidOptionsError(f"{type(db)} is {'not ' if asynchronous else ''}asynchronous. Use {otherwise}.")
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
    if is_a(db, "sqlalchemy.orm", "Session"):
        return SqlAlchemySession(db)
    if is_a(db, "sqlalchemy.engine", "Connection"):
        return SqlAlchemyConnection(db)
    if is_a(db, "sqlalchemy.ext.asyncio", "AsyncSession"):
        return SqlAlchemySession(db.sync_session, asynchronous=True)
    if is_a(db, "sqlalchemy.ext.asyncio", "AsyncConnection"):
        return SqlAlchemyConnection(db._proxied, asynchronous=True)
    if is_django(db):
        return Django(db)
    # With a pool as the argument, the obvious `db.execute` in the block would run outside the fence.
    raise InvalidOptionsError(
        "db must be a connection of psycopg 3, psycopg2, asyncpg, PyMySQL, Django or SQLAlchemy, or a SQLAlchemy "
        f"session, not {type(db)}. Take a connection from a pool or an engine first."
    )
