"""`fence` and `fence_async` with every supported library, against real PostgreSQL and MariaDB."""

import asyncio
import contextlib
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

MY = SERVERS["mariadb"]
URLS = {
    "asyncpg": DSN.replace(":", "+asyncpg:", 1),
    "psycopg": DSN.replace(":", "+psycopg:", 1),
    "async": DSN.replace(":", "+psycopg:", 1),
    "psycopg2": DSN.replace(":", "+psycopg2:", 1),
    "mariadb": "mysql+pymysql://{user}@{host}:{port}/{database}".format(**MY),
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


@pytest.mark.parametrize("writer", [name for name in WRITERS if not name.startswith(("MariaDB", "asyncpg"))])
def test_a_fence_takes_one_statement(client, domain, writer, monkeypatch):
    steps, sent = fencepost._sql._postgres_steps, []

    def recorded(*arguments):
        for step in steps(*arguments):
            sent.append(step)
            yield step

    monkeypatch.setattr(fencepost._sql, "_postgres_steps", recorded)
    Ledger(writer).write(client.acquire(domain))
    assert len(sent) == (2 if "Async" in writer and "asyncpg" in URLS["async"] else 1)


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
def test_a_nested_block_sets_no_limit_on_an_unfenced_transaction(client, domain, library):
    with client.lease(domain) as lease, nestable(library) as (db, nested, query):
        with nested(), pytest.raises(fencepost.InvalidOptionsError, match="outermost block"):
            fencepost.fence(db, lease)
        assert query(SHORTEST_LIMIT).fetchone()[0] is None
        fencepost.fence(db, lease)
        with nested():
            fencepost.fence(db, lease)
        assert query(SHORTEST_LIMIT).fetchone()[0] <= 15_000


class TestInsideDjangoTestCase(django.test.TestCase):
    def test_the_transaction_of_the_test_is_not_an_outer_block(self):
        with fencepost.Client(SERVERS["plain"]) as client, nestable("Django") as (db, _, query):
            fencepost.fence(db, client.acquire("py/test-case"))
        assert query(SHORTEST_LIMIT).fetchone()[0] > 3_600_000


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


def test_a_block_after_a_query_gets_a_warning(client, domain, warned):
    with psycopg.connect(DSN) as db:
        for expected in 0, 1, 1:
            with client.lease(domain) as lease, db.transaction():
                fencepost.fence(db, lease)
            assert warned("called in a savepoint") == expected
            db.execute("select 1")


def test_a_nested_block_of_asyncpg_gets_a_warning(client, domain, warned):
    async def main():
        async with asyncpg.create_pool(DSN, min_size=1) as pool, pool.acquire() as db:
            for expected, inner in enumerate([contextlib.nullcontext, db.transaction]):
                with client.lease(domain) as lease:
                    async with db.transaction(), inner():
                        await fencepost.fence_async(db, lease)
                assert warned("called in a savepoint") == expected

    asyncio.run(main())


def test_a_second_bind_gets_a_warning(client, domain, warned):
    with orm.Session(engine_of(URLS["psycopg"], False)) as session:
        fencepost.fence(session, client.acquire(domain))
        assert not warned("default bind")
        session.connection({"bind": engine_of(URLS["mariadb"], False)})
        assert warned("default bind")


def test_mariadb_keeps_the_transaction_and_warns(client, domain, warned):
    class Entry(orm.declarative_base()):
        __tablename__ = "ledger"
        token = sqlalchemy.Column(sqlalchemy.BigInteger, primary_key=True)
        domain = sqlalchemy.Column(sqlalchemy.Text)

    with client.lease(domain) as old:
        pass
    with client.lease(domain) as new, orm.Session(engine_of(URLS["mariadb"], False)) as session:
        fencepost.fence(session, new)
        session.add(entry := Entry(token=new.token, domain=domain))
        with pytest.raises(fencepost.StaleTokenError), session.begin_nested():
            fencepost.fence(session, old)
        session.commit()
        assert Ledger("MariaDB PyMySQL").tokens(domain) == [entry.token]
        fencepost.fence(session, new, limit=5)
        assert (warned("loaded before fence"), warned("reloads no entity")) == (0, 1)
        fencepost.fence(session, client.acquire(f"{domain}/other"))
    assert warned("ignores limit")
    assert list(map(warned, ["open for writes", "called in a savepoint", "loaded before fence"])) == [1, 1, 1]


def test_unsuitable_arguments(client, domain):
    lease = client.acquire(domain)

    async def mix_up():
        async with await psycopg.AsyncConnection.connect(DSN) as db:
            with pytest.raises(fencepost.InvalidOptionsError, match="Use fence_async"):
                fencepost.fence(db, lease)
        with psycopg.connect(DSN) as db, pytest.raises(fencepost.InvalidOptionsError, match="Use fence for"):
            await fencepost.fence_async(db, lease)

    asyncio.run(mix_up())
    with pytest.raises(fencepost.InvalidOptionsError):
        fencepost.fence(engine_of(URLS["psycopg"], False), lease)
    with sqlalchemy.create_engine("sqlite://").connect() as db:
        with pytest.raises(fencepost.InvalidOptionsError, match="not sqlite"):
            fencepost.fence(db, lease)
        with pytest.raises(fencepost.InvalidOptionsError, match="must be a lease"):
            fencepost.fence(db, lease.token)
