"""What `fenced` and `migrate` do to Python's libraries. The guard conformance suite has the rules of all languages."""

import asyncio
import contextlib
import functools
import itertools
from dataclasses import replace

import django.db.transaction
import django.test
import psycopg
import pytest
import sqlalchemy
from databases import MARIADB, POSTGRES
from guard_libraries import connect, engine, entity, model, settled
from sqlalchemy import orm
from support import force_release

import fencepost

ORMS = ["sqlalchemy", "sqlalchemy-async", "sqlalchemy-core", "django"]
PAIRS = [
    *(pytest.param(name, POSTGRES, id=name) for name in ["psycopg", "psycopg-async", "psycopg2", "asyncpg", *ORMS]),
    *(pytest.param(name, MARIADB, id=f"{name}-mariadb") for name in ["pymysql", *ORMS]),
]
SETTINGS = {
    POSTGRES: "select concat(current_setting('lock_timeout'), current_setting('transaction_isolation'))",
    MARIADB: "select concat_ws(' ', @@autocommit, @@idle_transaction_timeout, @@tx_isolation, @@net_read_timeout)",
}
ROWS = itertools.count(1)


def in_loop(test):
    return functools.wraps(test)(lambda **arguments: asyncio.run(test(**arguments)))


@contextlib.asynccontextmanager
async def opened(library, url):
    db = await connect(library, url)
    try:
        yield db
    finally:
        await db.close()


@pytest.fixture(scope="module", autouse=True)
def _tables():
    for url in POSTGRES, MARIADB:
        with engine(url, False).connect() as db:
            db.exec_driver_sql("create table counters (id integer primary key, domain varchar(255), n integer)")
            db.exec_driver_sql("create table notes (id integer)")
            db.commit()
            fencepost.migrate(db, protect_column={"counters": "domain"})


@pytest.fixture
def lease(domain, monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    return fencepost.Grant(domain, 5, "fencepost:prod", "a")


def insert(row, lease):
    return f"insert into counters values ({row}, '{lease.domain}', 0)"


def stored(url, table, row):
    with engine(url, False).connect() as db:
        return db.exec_driver_sql(f"select count(*) from {table} where id = {row}").scalar()


@pytest.mark.parametrize(("library", "url"), PAIRS)
@in_loop
async def test_the_connection_is_left_as_it_was(library, url, lease):
    async with opened(library, url) as db:
        before, row = await db.sql(SETTINGS[url]), next(ROWS)
        with contextlib.suppress(KeyboardInterrupt):
            async with db.fenced(lease, isolation="serializable"):
                await db.sql(insert(row, lease))
                raise KeyboardInterrupt
        assert await db.sql(SETTINGS[url]) == before
        with pytest.raises(fencepost.LeftTransactionError):
            async with db.fenced(lease):
                await db.sql("rollback")
        assert await db.sql(SETTINGS[url]) == before
        with pytest.raises(fencepost.StaleTokenError):
            async with db.fenced(replace(lease, token=4)):
                pass
        async with db.fenced([lease, replace(lease, domain=f"{lease.domain}/other")]):
            await db.sql(insert(row, lease))
            with pytest.raises(fencepost.OpenTransactionError):
                async with db.fenced(lease):
                    pass
        assert (await db.sql(SETTINGS[url]), stored(url, "counters", row)) == (before, 1)
        with pytest.raises(Exception, match="protected"):
            await db.sql(insert(-row, lease))


@pytest.mark.parametrize("library", ["psycopg", "psycopg-async"])
@in_loop
async def test_a_batch_leaves_the_connection_as_it_was(library, lease, caplog):
    async with opened(library, POSTGRES) as db:
        await settled(db.db.set_isolation_level(psycopg.IsolationLevel.REPEATABLE_READ))
        db.db.prepare_threshold = 0
        before, row = await db.sql(SETTINGS[POSTGRES]), next(ROWS)
        sql = "insert into notes select %(id)s where current_setting('transaction_isolation') = 'repeatable read'"
        note = (sql, {"id": row})
        await db.write(lease, [])
        for wrong in ["select 1 / 0", note], [note, ("select %s", [object()])]:
            with pytest.raises(psycopg.Error, match=r"division by zero|cannot adapt"):
                await db.write(lease, wrong)
        assert await db.sql(SETTINGS[POSTGRES]) == before
        assert await db.write(lease, [note]) == [1]
        await db.sql(f"insert into notes values ({row})")
        with pytest.raises(fencepost.OpenTransactionError):
            await db.write(lease, [note])
        for wrong in sql, note, [(sql, "text")]:
            with pytest.raises(fencepost.InvalidOptionsError, match="must be a list"):
                await db.write(lease, wrong)
        assert stored(POSTGRES, "notes", row) == 1
        assert [record for record in caplog.records if record.name == "psycopg"] == []


@in_loop
async def test_a_cancelled_batch_leaves_no_transaction(lease):
    async with opened("psycopg-async", POSTGRES) as db, opened("asyncpg", POSTGRES) as other:
        row, sleep = next(ROWS), "select pg_sleep(601)"
        await db.write(lease, [])
        writing = asyncio.create_task(db.write(lease, [insert(row, lease), sleep], limit=600))
        while not (writing.done() or await other.sql(f"select 1 from pg_stat_activity where query = '{sleep}'")):
            await asyncio.wait([writing], timeout=0.01)
        writing.cancel()
        with pytest.raises(asyncio.CancelledError):
            await writing
        assert db.db.closed or (db.db.info.transaction_status.name, db.db.autocommit) == ("IDLE", False)
        assert await other.write(replace(lease, token=6), [insert(row, lease)]) == [1]


@pytest.mark.parametrize(("library", "url"), PAIRS)
@in_loop
async def test_pending_writes_are_neither_committed_nor_discarded(library, url, lease):
    async with opened(library, url) as db:
        if library == "asyncpg":
            await db.sql("begin")
        if library == "django":
            db.db.set_autocommit(False)
        await db.sql(f"insert into notes values ({(row := next(ROWS))})")
        await db.sql("select count(*) from notes")
        with pytest.raises(fencepost.OpenTransactionError):
            async with db.fenced(lease):
                pass
        assert stored(url, "notes", row) == 0
        await db.commit()
        assert stored(url, "notes", row) == 1


@pytest.mark.parametrize(("library", "url"), PAIRS)
@in_loop
async def test_migrate_can_follow_its_own_failure(library, url, lease):
    async with opened(library, url) as db:
        with pytest.raises(fencepost.FenceSetupError, match="counters cannot be protected"):
            await db.migrate(protect_column={"counters": "absent"})
        await db.migrate(protect_column={"counters": "domain"})
        with pytest.raises(Exception, match="protected"):
            await db.sql(insert(0, lease))


@pytest.mark.parametrize(("library", "url"), [pair for pair in PAIRS if "async" in pair.id])
@in_loop
async def test_a_cancellation_at_any_await_leaves_no_transaction(library, url, lease):
    class CancelledAt:
        def __init__(self, turn, steps):
            self.turn, self.steps = turn, steps

        def __await__(self):
            for _ in range(self.turn):
                try:
                    yield self.steps.send(None)
                except StopIteration:
                    return
            asyncio.current_task().cancel()
            yield from self.steps.__await__()

    async def write(token):
        async with db.fenced(replace(lease, token=token)):
            await db.sql(insert(row := next(ROWS), lease))
        assert stored(url, "counters", row) == 1

    async with opened(library, url) as db:
        for turn in itertools.count():
            task = asyncio.ensure_future(CancelledAt(turn, write(2 * turn + 1)))
            await asyncio.wait([task])
            await write(2 * turn + 2)
            if not task.cancelled():
                task.result()
                break
        assert turn > 0


def test_a_fence_that_stays_locked(lease):
    with psycopg.connect(POSTGRES) as first, psycopg.connect(POSTGRES) as second:
        blocked = fencepost.fenced(second, replace(lease, token=6), limit=0.1)
        with fencepost.fenced(first, lease, limit=600), pytest.raises(fencepost.FenceBusyError), blocked:
            pass


def test_a_deposed_leader_campaigns_again_after_its_limit(client, domain):
    tokens = []

    def lead(lease):
        tokens.append(lease.token)
        if len(tokens) == 1:
            force_release(lease)
            with contextlib.closing(psycopg.connect(POSTGRES)) as db, fencepost.fenced(db, lease, limit=1):
                db.execute("select pg_sleep(600)")

    client.elect(domain, lead)
    assert len(tokens) == 2


@pytest.mark.parametrize("url", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
@pytest.mark.parametrize("end", ["commit", "rollback", "close"])
def test_a_session_cannot_end_its_transaction(url, end, lease):
    def work(session):
        session.execute(sqlalchemy.text(insert(row, lease)))
        with contextlib.suppress(fencepost.LeftTransactionError):
            getattr(session, end)()

    row = next(ROWS)
    with orm.Session(sqlalchemy.create_engine(engine(url, False).url)) as session:
        before = session.scalar(sqlalchemy.text(SETTINGS[url]))
        with pytest.raises(fencepost.LeftTransactionError), fencepost.fenced(session, lease):
            work(session)
        assert (session.scalar(sqlalchemy.text(SETTINGS[url])), stored(url, "counters", row)) == (before, 0)


def test_unsuitable_sessions(lease):
    own = engine(POSTGRES, False)
    with orm.Session(own, binds={entity(): engine(MARIADB, False)}) as session:
        with pytest.raises(fencepost.InvalidOptionsError, match="default bind"), fencepost.fenced(session, lease):
            session.get(entity(), 1)
        with session.begin(), pytest.raises(fencepost.OpenTransactionError), fencepost.fenced(session, lease):
            pass
        session.add(entity()(id=0))
        with pytest.raises(fencepost.OpenTransactionError), fencepost.fenced(session, lease):
            pass
    for db, advice in [
        (orm.Session(own.execution_options(isolation_level="AUTOCOMMIT")), "AUTOCOMMIT"),
        (sqlalchemy.ext.asyncio.AsyncSession(), "async with"),
        (own, "Take a connection"),
    ]:
        with pytest.raises(fencepost.InvalidOptionsError, match=advice), fencepost.fenced(db, lease):
            pass


class Node(orm.declarative_base()):
    __tablename__ = "nodes"
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    n = sqlalchemy.Column(sqlalchemy.Integer)
    parent = sqlalchemy.Column(sqlalchemy.ForeignKey("nodes.id"))
    children = orm.relationship("Node", lazy="raise")


@pytest.mark.parametrize("library", ["sqlalchemy", "sqlalchemy-async"])
@pytest.mark.parametrize("call", ["fenced", "fence"])
@in_loop
async def test_entities_are_reloaded(library, call, lease):
    Node.metadata.create_all(engine(POSTGRES, False))
    async with opened(library, POSTGRES) as db, contextlib.AsyncExitStack() as block:
        root, changed = Node(n=0, children=[gone := Node(n=7)]), Node(n=0)
        db.db.add_all([root, changed])
        await db.commit()
        gone_id = gone.id
        with psycopg.connect(POSTGRES) as other:
            other.execute(f"delete from nodes where id = {gone_id}; update nodes set n = 1")
            other.execute(f"insert into nodes (n, parent) values (2, {root.id})")
        if call == "fenced":
            await block.enter_async_context(db.fenced(lease))
        else:
            changed.n = 9
            await settled((fencepost.fence_async if db.asynchronous else fencepost.fence)(db.db, lease))
            assert (changed.n, gone.n) == (9, 7)
        assert (root.n, [child.n for child in root.children]) == (1, [2])
        assert await settled(db.db.get(Node, gone_id)) is None


def test_fence_survives_a_reload_that_fails(lease, warned):
    Node.metadata.create_all(engine(POSTGRES, False))
    with orm.Session(engine(POSTGRES, False), expire_on_commit=False) as session:
        session.add(node := Node(n=3))
        session.commit()
        session.execute(sqlalchemy.text("set local search_path = other_tenant"))
        fencepost.fence(session, lease)
        assert (node.n, session.scalar(sqlalchemy.func.fencing.highest(lease.domain))) == (3, lease.token)
    assert warned("loaded before fence")


def test_django_rejects_an_instance_of_an_earlier_lease(lease):
    db, successor = django.db.connection, replace(lease, token=6)
    with fencepost.fenced(db, lease):
        counter = model().objects.create(id=next(ROWS), domain=lease.domain, n=0)
    with fencepost.fenced(db, lease):
        counter.save()
    for old in counter, model().objects.get(id=counter.id):
        with pytest.raises(fencepost.StaleInstanceError, match="refresh_from_db"), fencepost.fenced(db, successor):
            old.save()
        with fencepost.fenced(db, successor):
            old.refresh_from_db()
            old.n += 1
            old.save()
    assert model().objects.get(id=counter.id).n == 2


class TestInsideDjangoTestCase(django.test.TestCase):
    databases = "__all__"

    def test_blocks_are_fenced_and_never_committed(self):
        for alias, url in ("default", POSTGRES), ("mariadb", MARIADB):
            db, lease = django.db.connections[alias], fencepost.Grant("py/fenced-case", 5, "fencepost:prod", "a")
            create = functools.partial(model().objects.using(alias).create, domain=lease.domain, n=0)
            reader = replace(lease, shared=True)
            with pytest.raises(Exception, match=r"shared|protected"), fencepost.fenced(db, reader):
                create(id=-1)
            with fencepost.fenced(db, reader):
                pass
            with fencepost.fenced(db, lease, isolation="serializable"):
                create(id=-1)
            with pytest.raises(fencepost.StaleTokenError), fencepost.fenced(db, replace(lease, token=4)):
                pass
            with pytest.raises(django.db.Error, match="protected"), django.db.transaction.atomic(alias):
                create(id=-2)
            assert (model().objects.using(alias).filter(id=-1).count(), stored(url, "counters", -1)) == (1, 0)

    # The rollback after the first test lowers the fence.
    test_the_next_test_may_use_the_same_token = test_blocks_are_fenced_and_never_committed
