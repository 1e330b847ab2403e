"""`fence` and `fence_async` with every supported library, against real PostgreSQL and MariaDB."""

import asyncio
import contextlib
from dataclasses import replace
from datetime import timedelta

import asyncpg
import django.db.transaction
import django.test
import psycopg
import psycopg2
import pymysql
import pytest
import sqlalchemy
from databases import POSTGRES as DSN
from sqlalchemy import orm
from sqlalchemy.ext import asyncio as sqlalchemy_async
from support import SERVERS, until

import fencepost

# On MariaDB, `fence` needs a connection that already has the time limit.
IDLE_LIMIT = "set session idle_transaction_timeout = 15"
MY = {**SERVERS["mariadb"], "init_command": IDLE_LIMIT}
URLS = {
    "asyncpg": DSN.replace(":", "+asyncpg:", 1),
    "psycopg": DSN.replace(":", "+psycopg:", 1),
    "async": DSN.replace(":", "+psycopg:", 1),
    "psycopg2": DSN.replace(":", "+psycopg2:", 1),
    "mariadb": "mysql+pymysql://{user}@{host}:{port}/{database}?init_command={init_command}".format(**MY),
}


def engine_of(url, autocommit, create=sqlalchemy.create_engine):
    return create(url, poolclass=sqlalchemy.pool.NullPool, **({"isolation_level": "AUTOCOMMIT"} if autocommit else {}))


# Each writer runs `statement` in a fenced transaction. The table rejects a write in any other transaction.


def with_psycopg(lease, statement, autocommit):
    with psycopg.connect(DSN, autocommit=autocommit, row_factory=psycopg.rows.dict_row) as db:
        fencepost.fence(db, lease)
        db.execute(statement)


def with_psycopg_block(lease, statement, autocommit):
    with psycopg.connect(DSN, autocommit=True) as db, contextlib.nullcontext() if autocommit else db.transaction():
        fencepost.fence(db, lease)
        db.execute(statement)


async def with_psycopg_async(lease, statement, autocommit):
    async with await psycopg.AsyncConnection.connect(DSN, autocommit=autocommit) as db:
        await fencepost.fence_async(db, lease)
        await db.execute(statement)


async def with_asyncpg(lease, statement, autocommit):
    async with (
        asyncpg.create_pool(DSN, min_size=1) as pool,
        pool.acquire() as db,
        contextlib.nullcontext() if autocommit else db.transaction(),
    ):
        await fencepost.fence_async(db, lease, limit=timedelta(minutes=1))
        await db.execute(statement)


def with_psycopg2(lease, statement, autocommit):
    with contextlib.closing(psycopg2.connect(DSN)) as db:
        db.autocommit = autocommit
        fencepost.fence(db, lease)
        db.cursor().execute(statement)
        db.commit()


def with_pymysql(lease, statement, autocommit):
    with pymysql.connect(**MY, autocommit=autocommit) as db:
        fencepost.fence(db, lease)
        db.cursor().execute(statement)
        db.commit()


def with_sqlalchemy(driver, open_transaction):
    def write(lease, statement, autocommit):
        with open_transaction(engine_of(URLS[driver], autocommit)) as db:
            fencepost.fence(db, lease)
            db.execute(sqlalchemy.text(statement))

    return write


def with_sqlalchemy_async(open_transaction, driver="async"):
    async def write(lease, statement, autocommit):
        async with open_transaction(engine_of(URLS[driver], autocommit, sqlalchemy_async.create_async_engine)) as db:
            await fencepost.fence_async(db, lease)
            await db.execute(sqlalchemy.text(statement))

    return write


def with_django(alias):
    def write(lease, statement, autocommit):
        db = django.db.connection if alias == "default" else django.db.connections[alias]
        if alias == "mariadb":
            db.cursor().execute(IDLE_LIMIT)
        with contextlib.nullcontext() if autocommit else django.db.transaction.atomic(alias):
            fencepost.fence(db, lease)
            db.cursor().execute(statement)

    return write


WRITERS = {
    "psycopg": with_psycopg,
    "psycopg transaction block": with_psycopg_block,
    "psycopg async": with_psycopg_async,
    "psycopg2": with_psycopg2,
    "SQLAlchemy Connection": with_sqlalchemy("psycopg", lambda engine: engine.begin()),
    "SQLAlchemy Session": with_sqlalchemy("psycopg2", lambda engine: orm.sessionmaker(engine).begin()),
    "SQLAlchemy AsyncConnection": with_sqlalchemy_async(lambda engine: engine.begin()),
    "SQLAlchemy AsyncSession": with_sqlalchemy_async(
        lambda engine: orm.sessionmaker(engine, class_=sqlalchemy_async.AsyncSession).begin()
    ),
    "asyncpg": with_asyncpg,
    "asyncpg SQLAlchemy": with_sqlalchemy_async(lambda engine: engine.begin(), "asyncpg"),
    "Django": with_django("default"),
    "MariaDB PyMySQL": with_pymysql,
    "MariaDB SQLAlchemy": with_sqlalchemy("mariadb", lambda engine: engine.begin()),
    "MariaDB Django": with_django("mariadb"),
}


class Ledger:
    def __init__(self, writer):
        self._write = WRITERS[writer]
        self.mariadb = writer.startswith("MariaDB")

    def write(self, lease, autocommit=False):
        statement = f"insert into ledger (domain, token, worker, step) values ('{lease.domain}', {lease.token}, '', 1)"
        if coroutine := self._write(lease, statement, autocommit):
            asyncio.run(coroutine)

    def sql(self, statement):
        with engine_of(URLS["mariadb" if self.mariadb else "psycopg"], False).begin() as db:
            result = db.exec_driver_sql(statement)
            return result.scalars().all() if result.returns_rows else None

    def tokens(self, domain):
        return self.sql(f"select token from ledger where domain = '{domain}' order by token")


@pytest.mark.parametrize("writer", WRITERS)
def test_a_stale_token_and_autocommit_are_rejected(client, domain, writer):
    ledger = Ledger(writer)
    with client.lease(domain) as old:
        ledger.write(old)
    with client.lease(domain) as new:
        ledger.write(new)
        with pytest.raises(fencepost.StaleTokenError, match=str(old.token)) as caught:
            ledger.write(old)
        ledger.write(new)
        # An earlier transaction on the same connection must leave no mark behind.
        with pytest.raises(fencepost.NoTransactionError):
            ledger.write(new, autocommit=True)
    assert caught.value.reason == "stale"
    assert ledger.tokens(domain) == [old.token, new.token, new.token]


def test_a_commit_that_the_driver_missed_is_rejected(client, domain):
    with contextlib.closing(psycopg2.connect(DSN)) as db:
        db.cursor().execute("commit")
        with pytest.raises(fencepost.NoTransactionError):
            fencepost.fence(db, client.acquire(domain))


def test_asyncpg_is_rejected_after_a_cancelled_commit(client, domain):
    async def main():
        async with asyncpg.create_pool(DSN, min_size=1) as pool, pool.acquire() as db:
            lease = client.acquire(domain)
            await db.execute("begin")
            commit = asyncio.create_task(db.execute("commit"))
            await asyncio.sleep(0)
            # This wait blocks the event loop, so the driver does not read the response before the fence starts.
            state = f"select state from pg_stat_activity where pid = {db.get_server_pid()}"
            until(lambda: Ledger("psycopg").sql(state) == ["idle"])
            commit.cancel()
            await asyncio.sleep(0)
            assert db.is_in_transaction()
            with pytest.raises(fencepost.NoTransactionError):
                await fencepost.fence_async(db, lease)

    asyncio.run(main())


@pytest.mark.parametrize("writer", ["psycopg", "MariaDB PyMySQL"])
@pytest.mark.parametrize(
    ("change", "reason"),
    [("issuer = 'etcd:x'", "issuer"), ("incarnation = 'x'", "incarnation"), ("token = 1", "jump")],
)
def test_other_rejections(client, domain, writer, change, reason):
    ledger = Ledger(writer)
    lease = client.acquire(domain)
    ledger.write(lease)
    ledger.sql(f"update fencing{'_' if ledger.mariadb else '.'}fence set {change} where domain = '{domain}'")
    with pytest.raises(fencepost.FenceRejectedError) as caught:
        ledger.write(lease)
    assert (type(caught.value), caught.value.reason) == (fencepost.FenceRejectedError, reason)


def django_query(sql):
    cursor = django.db.connection.cursor()
    cursor.execute(sql)
    return cursor


@contextlib.contextmanager
def nestable(library):
    """Yields a connection in a transaction, a way to nest a block, and a way to run a query."""
    if library == "Django":
        with django.db.transaction.atomic():
            yield django.db.connection, django.db.transaction.atomic, django_query
    elif library == "psycopg":
        with psycopg.connect(DSN) as db, db.transaction():
            yield db, db.transaction, db.execute
    else:
        with contextlib.closing(orm.scoped_session(orm.sessionmaker(engine_of(URLS["psycopg2"], False)))) as db:
            yield db, db.begin_nested, db.connection().exec_driver_sql


SHORTEST_LIMIT = "select min(setting::int) from pg_settings where name ~ 'transaction.*timeout' and setting <> '0'"


@pytest.mark.parametrize("library", ["Django", "psycopg", "SQLAlchemy"])
def test_a_nested_block_is_rejected(client, domain, library):
    with client.lease(domain) as lease, nestable(library) as (db, nested, query):
        with nested(), pytest.raises(fencepost.UnsafeUseError, match="outermost block"):
            fencepost.fence(db, lease)
        assert query(SHORTEST_LIMIT).fetchone()[0] is None
        fencepost.fence(db, lease)
        assert query(SHORTEST_LIMIT).fetchone()[0] <= 15_000


class TestInsideDjangoTestCase(django.test.TestCase):
    def test_the_transaction_of_the_test_is_not_an_outer_block(self):
        with fencepost.Client(SERVERS["plain"]) as client, nestable("Django") as (db, _, query):
            fencepost.fence(db, client.acquire("py/test-case"))
        assert query(SHORTEST_LIMIT).fetchone()[0] is None


def test_a_rejection_aborts_the_transaction(client, domain):
    with client.lease(domain) as old:
        pass
    Ledger("psycopg").write(client.acquire(domain))
    with contextlib.closing(psycopg.connect(DSN)) as db:
        with pytest.raises(fencepost.StaleTokenError):
            fencepost.fence(db, old)
        with pytest.raises(psycopg.errors.InFailedSqlTransaction):
            db.execute("select 1")


def test_a_paused_holder_cannot_block_its_successor(client, domain):
    with contextlib.closing(psycopg.connect(DSN)) as paused:
        with client.lease(domain) as old:
            fencepost.fence(paused, old, limit=3)
        Ledger("psycopg").write(client.acquire(domain))
        with pytest.raises(psycopg.Error):
            paused.commit()


@pytest.mark.parametrize(
    "connect",
    [lambda: psycopg.connect(DSN, dbname="template1"), lambda: pymysql.connect(**{**MY, "database": "mysql"})],
)
def test_a_database_without_the_functions(client, domain, connect):
    with connect() as db, pytest.raises(fencepost.FenceSetupError, match="fence migrate"):
        fencepost.fence(db, client.acquire(domain))


def test_a_savepoint_that_the_driver_hides_is_rejected(lease):
    async def main():
        async with asyncpg.create_pool(DSN, min_size=1) as pool, pool.acquire() as db, db.transaction():
            with pytest.raises(fencepost.UnsafeUseError, match="savepoint"):
                async with db.transaction():
                    await fencepost.fence_async(db, lease)

    with psycopg.connect(DSN) as db:
        with db.transaction():
            fencepost.fence(db, lease)
        db.execute("select 1")
        with pytest.raises(fencepost.UnsafeUseError, match="savepoint"), db.transaction():
            fencepost.fence(db, lease)
    asyncio.run(main())


def test_a_second_bind_is_rejected(lease):
    with orm.Session(engine_of(URLS["psycopg"], False)) as session:
        fencepost.fence(session, lease)
        use_other = lambda: session.connection({"bind": engine_of(URLS["mariadb"], False)})  # noqa: E731
        for step in use_other, session.commit:
            with pytest.raises(fencepost.UnsafeUseError, match="default bind"):
                step()
        session.rollback()
        use_other()
        with pytest.raises(fencepost.UnsafeUseError, match="default bind"):
            fencepost.fence(session, lease)


@pytest.mark.parametrize(
    ("earlier", "change", "message"),
    [
        ("do 0", {"token": 4}, "is stale"),
        ("do 0", {"shared": True}, "shared lease"),
        ("select count(*) from ledger", {"token": 6}, "snapshot"),
        ("set session idle_transaction_timeout = 0", {}, "idle_transaction_timeout"),
    ],
)
def test_mariadb_cannot_write_after_a_rejection(earlier, change, message, lease):
    Ledger("MariaDB PyMySQL").write(lease)
    with pymysql.connect(**MY) as db:
        db.cursor().execute(earlier)
        with pytest.raises(fencepost.GuardError, match=message):
            fencepost.fence(db, replace(lease, **change))
        with pytest.raises(pymysql.Error, match="READ ONLY"):
            db.cursor().execute("delete from ledger where false")


@pytest.mark.parametrize("writer", ["psycopg", "SQLAlchemy Session", "Django", "MariaDB PyMySQL"])
def test_a_fence_that_has_moved_back_is_rejected(writer, lease):
    ledger = Ledger(writer)
    for _ in range(2):
        ledger.write(lease)
    ledger.sql(f"update fencing{'_' if ledger.mariadb else '.'}fence set token = 4 where domain = '{lease.domain}'")
    with pytest.raises(fencepost.FenceMovedBackError):
        ledger.write(lease)


@pytest.mark.parametrize("connect", [lambda: psycopg.connect(DSN), lambda: pymysql.connect(**MY)])
def test_a_raise_that_was_rolled_back_has_not_moved_back(connect, lease):
    leases = [lease, replace(lease, domain=f"{lease.domain}/other")]
    with connect() as db:
        for _ in range(2):
            fencepost.fence(db, leases)
            fencepost.fence(db, leases)
            db.rollback()


@pytest.mark.parametrize("connect", [psycopg.connect, psycopg2.connect])
def test_a_call_inside_the_joined_transaction_of_a_plain_driver_is_rejected(connect, lease):
    inner = replace(lease, domain=f"{lease.domain}/other")
    with contextlib.closing(connect(DSN)) as db, psycopg.connect(DSN) as other:
        fencepost.fence(db, lease)
        with pytest.raises(fencepost.OpenTransactionError, match="inside another"):
            fencepost.write(other, inner, ["select 1"])
        db.commit()
        # The driver cannot tell this transaction from the fenced one.
        db.cursor().execute("select 1")
        fencepost.write(other, inner, ["select 1"])


def test_unsuitable_arguments(client, domain):
    lease = client.acquire(domain)

    async def mix_up():
        async with await psycopg.AsyncConnection.connect(DSN) as db:
            with pytest.raises(fencepost.InvalidOptionsError, match="Use fence_async"):
                fencepost.fence(db, lease)
        with psycopg.connect(DSN) as db, pytest.raises(fencepost.InvalidOptionsError, match=r"Use fence\."):
            await fencepost.fence_async(db, lease)

    asyncio.run(mix_up())
    with pytest.raises(fencepost.InvalidOptionsError):
        fencepost.fence(engine_of(URLS["psycopg"], False), lease)
    with sqlalchemy.create_engine("sqlite://").connect() as db:
        with pytest.raises(fencepost.InvalidOptionsError, match="not sqlite"):
            fencepost.fence(db, lease)
        with pytest.raises(fencepost.InvalidOptionsError, match="must be a lease"):
            fencepost.fence(db, lease.token)
