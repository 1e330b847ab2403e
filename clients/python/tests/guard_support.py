"""What the tests of the SQL guards share."""

import asyncio
import contextlib
import functools
import itertools

import pytest
from databases import MARIADB, POSTGRES
from guard_libraries import connect, engine

import fencepost

ORMS = ["sqlalchemy", "sqlalchemy-async", "sqlalchemy-core", "django"]
ON_POSTGRES = ["psycopg", "psycopg-async", "psycopg2", "asyncpg", *ORMS]
PAIRS = [
    *(pytest.param(name, POSTGRES, id=name) for name in ON_POSTGRES),
    *(pytest.param(name, MARIADB, id=f"{name}-mariadb") for name in ["pymysql", *ORMS]),
]
ROWS = itertools.count(1)


def gate_has(ids, pairs):
    """Leaves the other pairs of a slow test to the full run."""
    return [pytest.param(*pair.values, id=pair.id, marks=() if pair.id in ids else pytest.mark.full) for pair in pairs]


def in_loop(test):
    return functools.wraps(test)(lambda **arguments: asyncio.run(test(**arguments)))


@contextlib.asynccontextmanager
async def opened(library, url):
    db = await connect(library, url)
    try:
        yield db
    finally:
        await db.close()


def create_tables():
    for url in POSTGRES, MARIADB:
        with engine(url, False).connect() as db:
            db.exec_driver_sql("create table counters (id integer primary key, domain varchar(255), n integer)")
            db.exec_driver_sql("create table notes (id integer)")
            db.commit()
            fencepost.migrate(db, protect_column={"counters": "domain"})


def insert(row, lease):
    return f"insert into counters values ({row}, '{lease.domain}', 0)"


def stored(url, table, row):
    with engine(url, False).connect() as db:
        return db.exec_driver_sql(f"select count(*) from {table} where id = {row}").scalar()
