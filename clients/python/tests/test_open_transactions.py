"""What the guards do to a transaction that the caller has begun."""

import contextlib
from dataclasses import replace

import psycopg
import pytest
import sqlalchemy
from databases import MARIADB, POSTGRES
from guard_libraries import engine
from guard_support import ON_POSTGRES, PAIRS, ROWS, in_loop, insert, opened, stored
from sqlalchemy import orm

import fencepost.testing

pytestmark = pytest.mark.usefixtures("tables")

IMPLICIT = [name for name in ON_POSTGRES if name not in ("asyncpg", "django")]
LOCKS = """select count(*) from pg_locks
where pid = pg_backend_pid() and (locktype = 'advisory' or relation = to_regclass('notes'))"""


async def assert_rejected(db, lease):
    with pytest.raises(fencepost.OpenTransactionError):
        await db.write(lease, [])


@pytest.mark.parametrize("library", IMPLICIT)
@pytest.mark.parametrize(
    "lock",
    ["select pg_advisory_xact_lock(-7)", "select pg_advisory_xact_lock_shared(-1, 2)", "lock notes in share mode"],
)
@in_loop
async def test_a_lock_of_the_transaction_is_kept(library, lock, lease):
    async with opened(library, POSTGRES) as db:
        await db.sql(lock)
        await assert_rejected(db, lease)
        assert await db.sql(LOCKS) == 1


@pytest.mark.parametrize("lock", ["lock(-7)", "lock_shared(5000000000)", "lock(-1, 2)", "lock_shared(1, -2)"])
@in_loop
async def test_a_lock_of_the_session_is_no_obstacle(lock, lease):
    async with opened("psycopg", POSTGRES) as db:
        await db.sql(f"select pg_advisory_{lock}")
        await db.write(lease, [])
        await db.sql("select pg_advisory_xact_lock(8)")
        await assert_rejected(db, lease)
        assert (await db.sql(f"select pg_advisory_un{lock}"), await db.sql(LOCKS)) == (True, 1)


@pytest.mark.parametrize(
    ("library", "url", "statement"),
    [
        ("psycopg", POSTGRES, "select (select id from notes where id = -1 for update)"),
        ("pymysql", MARIADB, "insert into notes values (-1) returning id"),
        ("sqlalchemy", MARIADB, "insert into notes values (-1) returning id"),
    ],
    ids=range(3),
)
@in_loop
async def test_a_possible_lock_or_write_is_rejected(library, url, statement, lease):
    async with opened(library, url) as db:
        for _ in range(2):
            await db.write(lease, [])
        await db.sql(statement)
        await assert_rejected(db, lease)
    assert stored(url, "notes", -1) == 0


@pytest.mark.parametrize(
    ("library", "url"), [("psycopg", POSTGRES), ("sqlalchemy-async", POSTGRES), ("pymysql", MARIADB)], ids=range(3)
)
@in_loop
async def test_a_call_on_another_connection_cannot_be_nested(library, url, lease):
    async with opened(library, url) as outer, opened(library, url) as inner:
        statements = [f"insert into notes values ({(row := next(ROWS))})"]
        async with outer.fenced(lease):
            with pytest.raises(fencepost.OpenTransactionError, match="inside another fenced"):
                await inner.write(lease, statements)
        await inner.write(lease, statements)
    assert stored(url, "notes", row) == 1


@pytest.mark.parametrize("library", ["pymysql", "sqlalchemy", "django"])
@in_loop
async def test_locked_mysql_tables_are_kept(library, lease):
    async with opened(library, MARIADB) as db:
        await db.sql("lock tables notes write")
        await assert_rejected(db, lease)
        with pytest.raises(Exception, match="was not locked"):
            await db.sql("select count(*) from counters")
        await db.sql("unlock tables")


@pytest.mark.parametrize("url", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
@pytest.mark.parametrize("library", ["django", "sqlalchemy-core"])
@in_loop
async def test_a_transaction_behind_the_library_is_kept(library, url, lease):
    async with opened(library, url) as db:
        cursor = (db.db if library == "django" else db.db.connection).cursor()
        cursor.execute("begin")
        cursor.execute(f"insert into notes values ({(row := next(ROWS))})")
        await assert_rejected(db, lease)
        assert stored(url, "notes", row) == 0


@in_loop
async def test_django_asks_the_server_if_the_driver_has_no_status(lease, monkeypatch):
    """PyMySQL stands in for mysqlclient, which has no wheel for Linux."""
    monkeypatch.setattr("fencepost._guard.django.in_transaction", lambda _: None)
    async with opened("django", MARIADB) as db:
        await db.write(lease, [])
        await db.sql("begin")
        await db.sql(f"insert into notes values ({(row := next(ROWS))})")
        await assert_rejected(db, lease)
        assert stored(MARIADB, "notes", row) == 0


def test_migrate_joins_only_if_a_block_or_a_write_promises_a_commit():
    with engine(POSTGRES, False).connect() as db:
        with db.begin():
            db.exec_driver_sql("select pg_advisory_xact_lock(9)")
            fencepost.migrate(db)
        db.exec_driver_sql("select pg_advisory_xact_lock(9)")
        with pytest.raises(fencepost.OpenTransactionError, match="nothing shows that you will"):
            fencepost.migrate(db)


def test_an_explicit_begin_is_kept(lease):
    with psycopg.connect(POSTGRES) as db, db.transaction(), pytest.raises(fencepost.OpenTransactionError):
        fencepost.write(db, lease, [])
    with engine(POSTGRES, False).connect() as db:
        transaction = db.begin()
        for each in db, orm.Session(db):
            with pytest.raises(fencepost.OpenTransactionError):
                fencepost.write(each, lease, [])
        assert transaction.is_active
        db.exec_driver_sql("select 1")
        with pytest.raises(fencepost.OpenTransactionError):
            fencepost.write(db, lease, [])
    with orm.Session(engine(MARIADB, False)) as session:
        session.begin()
        with pytest.raises(fencepost.OpenTransactionError):
            fencepost.write(session, lease, [])


@pytest.mark.parametrize("url", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
def test_an_engine_with_execution_options(url, lease):
    with sqlalchemy.create_engine(engine(url, False).url).execution_options(logging_token="a").connect() as db:
        with contextlib.suppress(KeyError), fencepost.fenced(db, lease):
            db.exec_driver_sql(insert(row := next(ROWS), lease))
            raise KeyError
        assert (fencepost.write(db, lease, [insert(row, lease)]), stored(url, "counters", row)) == ([1], 1)
        with pytest.raises(fencepost.LeftTransactionError), fencepost.fenced(db, lease):
            db.exec_driver_sql("rollback")


@pytest.mark.parametrize("library", ON_POSTGRES)
@in_loop
async def test_migrate_joins_the_transaction(library, lease):
    async with opened(library, POSTGRES) as db:
        await db.begin()
        await db.sql("create table joined as select 0 as n, 0 as note")
        with pytest.raises(fencepost.FenceSetupError, match="absent"):
            await db.migrate(protect={"absent": "a"})
        only = {"only_columns": {"joined": ["n"]}, "only_operations": {"joined": ["update"]}}
        await db.migrate(protect={"joined": lease.domain}, **only)
        await db.sql("insert into joined values (0, 0)")
        await db.sql("update joined set note = 1")
        with pytest.raises(Exception, match="protected"):
            await db.sql("update joined set n = 1")
        await db.rollback()
        assert await db.sql("select to_regclass('joined') is null")


@pytest.mark.parametrize(("library", "url"), [pair for pair in PAIRS if "django" not in pair.id])
@in_loop
async def test_savepoints_leave_the_commit_to_the_test(library, url, lease):
    has_session = library in ("sqlalchemy", "sqlalchemy-async")
    outer = library.replace("sqlalchemy", "sqlalchemy-core") if has_session else library
    async with opened(outer, url) as test, opened(library, url) as other:
        db, row = other if has_session else test, next(ROWS)
        if has_session:
            db.db = type(db.db)(test.db)
        await test.begin()
        await test.sql(f"insert into notes values ({row})")
        with fencepost.testing.savepoints(test.db):
            with contextlib.suppress(KeyError):
                async with db.fenced(lease):
                    await db.sql(insert(row, lease))
                    raise KeyError
            await db.write(lease, [insert(row, lease)])
            async with db.fenced(replace(lease, shared=True)):
                assert await db.read(row) == 0
            with pytest.raises(fencepost.StaleTokenError):
                await db.write(replace(lease, token=4), [])
            async with db.fenced(lease):
                await db.increment(row)
        assert await test.read(row) == 1
        await assert_rejected(db, lease)
        with pytest.raises(Exception, match="protected"):
            await test.sql(insert(-row, lease))
        assert (stored(url, "notes", row), stored(url, "counters", row)) == (0, 0)
