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
from guard_libraries import engine, entity, model
from guard_support import PAIRS, ROWS, gate_has, in_loop, insert, opened, stored
from sqlalchemy import orm
from support import force_release

import fencepost

pytestmark = pytest.mark.usefixtures("tables")

SETTINGS = {
    POSTGRES: "select concat(current_setting('lock_timeout'), current_setting('transaction_isolation'))",
    MARIADB: "select concat_ws(' ', @@autocommit, @@idle_transaction_timeout, @@tx_isolation, @@net_read_timeout)",
}


@pytest.mark.parametrize(("library", "url"), PAIRS)
@in_loop
async def test_the_connection_is_left_as_it_was(library, url, lease):
    async def settings():
        found = await db.sql(SETTINGS[url])
        if library == "sqlalchemy-core":
            await db.commit()
        return found

    async with opened(library, url) as db:
        before, row = await settings(), next(ROWS)
        with contextlib.suppress(KeyboardInterrupt):
            async with db.fenced(lease, isolation="serializable"):
                await db.sql(insert(row, lease))
                raise KeyboardInterrupt
        assert await settings() == before
        with pytest.raises(fencepost.LeftTransactionError):
            async with db.fenced(lease):
                await db.sql("rollback")
        assert await settings() == before
        with pytest.raises(fencepost.StaleTokenError):
            async with db.fenced(replace(lease, token=4)):
                pass
        async with db.fenced([lease, replace(lease, domain=f"{lease.domain}/other")]):
            await db.sql(insert(row, lease))
            with pytest.raises(fencepost.OpenTransactionError):
                async with db.fenced(lease):
                    pass
        assert (await settings(), stored(url, "counters", row)) == (before, 1)
        with pytest.raises(Exception, match="protected"):
            await db.sql(insert(-row, lease))


@pytest.mark.parametrize("library", ["psycopg", "psycopg-async"])
@in_loop
async def test_a_batch_leaves_the_connection_as_it_was(library, lease, caplog):
    async with opened(library, POSTGRES) as db:
        if db.asynchronous:
            await db.db.set_isolation_level(psycopg.IsolationLevel.REPEATABLE_READ)
        else:
            db.db.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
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
        while not (writing.done() or await other.sql(f"select 1 from pg_stat_activity where query ^@ '{sleep}'")):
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


@pytest.mark.parametrize(("library", "url"), gate_has({"psycopg", "pymysql-mariadb", "sqlalchemy"}, PAIRS))
@in_loop
async def test_migrate_can_follow_its_own_failure(library, url, lease):
    async with opened(library, url) as db:
        with pytest.raises(fencepost.FenceSetupError, match="counters cannot be protected"):
            await db.migrate(protect_column={"counters": "absent"})
        await db.migrate(protect_column={"counters": "domain"})
        with pytest.raises(Exception, match="protected"):
            await db.sql(insert(0, lease))


@pytest.mark.parametrize(("library", "url"), gate_has({"asyncpg"}, [pair for pair in PAIRS if "async" in pair.id]))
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
        with pytest.raises(fencepost.UnsafeUseError, match="default bind"), fencepost.fenced(session, lease):
            session.get(entity(), 1)
        with session.begin(), pytest.raises(fencepost.OpenTransactionError), fencepost.fenced(session, lease):
            pass
        session.add(entity()(id=0))
        with pytest.raises(fencepost.OpenTransactionError), fencepost.fenced(session, lease):
            pass
    autocommitting = orm.Session(own.execution_options(isolation_level="AUTOCOMMIT"))
    with pytest.raises(fencepost.UnsafeUseError, match="AUTOCOMMIT"), fencepost.fenced(autocommitting, lease):
        pass
    for db, advice in [
        (sqlalchemy.ext.asyncio.AsyncSession(), "async with"),
        (own, "Take a connection"),
    ]:
        with pytest.raises(fencepost.InvalidOptionsError, match=advice), fencepost.fenced(db, lease):
            pass


@pytest.mark.parametrize("library", ["pymysql", "sqlalchemy", "sqlalchemy-async", "django"])
@in_loop
async def test_the_limit_ends_a_running_mysql_statement(library, lease, caplog):
    async with opened(library, MARIADB) as db:
        with pytest.raises(fencepost.WorkTimeoutError):
            await db.write(lease, ["select sleep(600)"], limit=0.2)
    assert "KILL failed" not in caplog.text


@pytest.mark.parametrize(
    ("options", "advice"),
    [
        ({"only_columns": {"other": ["n"]}}, "Name it in protect"),
        ({"only_columns": {"notes": "id"}}, "must be a list"),
        ({"only_operations": {"notes": []}}, "at least one"),
        ({"only_operations": {"notes": ["truncate"]}}, "may name only"),
        ({"only_operations": {"notes": ["insert"]}, "only_columns": {"notes": ["id"]}}, "add update"),
    ],
)
def test_unsuitable_partial_protection(options, advice):
    with pytest.raises(fencepost.InvalidOptionsError, match=advice):
        fencepost.migrate(django.db.connection, protect={"notes": "a"}, **options)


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
