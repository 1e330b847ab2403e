"""`fenced` and `fence` accept only the ORM objects that were loaded after the fence."""

import asyncio
import contextlib
import gc
import itertools
import sys
import types
from dataclasses import replace

import django.apps
import django.db.transaction
import psycopg
import pytest
import sqlalchemy
from databases import POSTGRES
from guard_libraries import engine, entity, model, settled
from guard_support import ROWS, in_loop, insert, opened, stored
from model_utils import FieldTracker
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import async_sessionmaker

import fencepost

pytestmark = pytest.mark.usefixtures("tables")

Counter = entity()


# The tracker captures Django's own `refresh_from_db`, because no test has run yet.
class Tracked(model()):
    tracker = FieldTracker(["n"])

    class Meta:
        app_label, proxy = "tests", True


@pytest.fixture
def new_session():
    return orm.sessionmaker(engine(POSTGRES, False), expire_on_commit=False)


@pytest.fixture
def session(new_session):
    with new_session() as session:
        yield session


@pytest.fixture
def row(lease):
    with psycopg.connect(POSTGRES) as db:
        fencepost.write(db, lease, [insert(row := next(ROWS), lease)])
    return row


@contextlib.contextmanager
def fence(db, lease):
    is_session = isinstance(db, orm.Session)
    with contextlib.nullcontext() if is_session else django.db.transaction.atomic():
        fencepost.fence(db, lease)
        yield
    if is_session:
        db.commit()


both_calls = pytest.mark.parametrize("block", [fencepost.fenced, fence])


@pytest.mark.parametrize("library", ["sqlalchemy", "sqlalchemy-async"])
@pytest.mark.parametrize("call", ["fenced", "fence"])
@in_loop
async def test_a_session_with_a_loaded_value_is_rejected_unchanged(library, call, lease, row):
    async def enter():
        if call == "fence":
            return await settled((fencepost.fence_async if db.asynchronous else fencepost.fence)(db.db, lease))
        async with db.fenced(lease):
            return None

    async with opened(library, POSTGRES) as db:
        # The guard's own commit of the read would otherwise hide the value.
        getattr(db.db, "sync_session", db.db).expire_on_commit = True
        counter = await settled(db.db.get(Counter, row))
        with pytest.raises(fencepost.StaleInstanceError, match=r"Counter.*fenced\(session_factory, lease\) as session"):
            await enter()
        assert (vars(counter)["n"], db.db.in_transaction()) == (0, True)


@both_calls
def test_expired_and_unreachable_entities_are_accepted(block, session, lease, row):
    counter = session.get(Counter, row)
    session.expire_all()
    with block(session, lease):
        counter.n += 1
    counter.cycle = counter
    gc.disable()
    try:
        del counter
        with block(session, lease):
            assert session.get(Counter, row).n == 1
    finally:
        gc.enable()


@both_calls
def test_a_pending_change_is_rejected(block, session, lease):
    session.add(Counter(id=0))
    with pytest.raises(fencepost.UnsafeUseError), block(session, lease):
        pass


ATTACH = {
    "add": lambda session, old: session.add(old),
    "delete": lambda session, old: session.delete(old),
    "merge": lambda session, old: session.merge(old),
    "merge from a cache": lambda session, old: session.merge(old, load=False),
    "bulk save": lambda session, old: session.bulk_save_objects([old]),
}


@both_calls
@pytest.mark.parametrize("attach", ATTACH)
def test_an_entity_from_outside_is_rejected_only_in_the_block(block, attach, new_session, session, lease, row):
    with new_session() as earlier:
        old = earlier.get(Counter, row)
    with block(session, lease):
        current = session.merge(Counter(id=row, n=1))
        with pytest.raises(fencepost.StaleInstanceError, match="outside"):
            ATTACH[attach](session, old)
        assert session.merge(current).n == 1
    session.expunge_all()
    ATTACH[attach](session, old)


@both_calls
def test_an_entity_of_an_earlier_query_cannot_be_stored(block, session, lease, row):
    unread = session.scalars(sqlalchemy.select(Counter).filter_by(id=row))
    with pytest.raises(fencepost.StaleInstanceError, match="outside"), block(session, lease):
        unread.one().n += 1


@pytest.mark.parametrize("library", ["sqlalchemy", "django"])
def test_a_joined_transaction_takes_further_leases_but_no_nested_call(library, new_session, session, lease):
    db = session if library == "sqlalchemy" else django.db.connection
    with fence(db, lease):
        fencepost.fence(db, replace(lease, domain=f"{lease.domain}/other"))
        with (
            pytest.raises(fencepost.OpenTransactionError),
            fencepost.fenced(new_session, replace(lease, domain="py/n")),
        ):
            pass
    with fencepost.fenced(new_session, lease):
        pass


def test_a_factory_gives_each_block_a_session_that_ends_with_it(new_session, lease, row):
    for expected in 1, 2:
        with fencepost.fenced(new_session, lease) as session:
            counter = session.get(Counter, row)
            counter.n += 1
        assert counter.n == expected
    with pytest.raises(fencepost.UnsafeUseError, match="has ended"):
        session.execute(sqlalchemy.text("select 1"))
    with pytest.raises(sqlalchemy.exc.InvalidRequestError, match="closed"):
        session.connection()


@in_loop
async def test_a_block_with_a_running_branch_commits_nothing(lease):
    async def work(session):
        await session.execute(sqlalchemy.text(f"insert into notes values ({row})"))
        branch = asyncio.create_task(session.execute(sqlalchemy.text(f"insert into notes values ({row})")))
        await asyncio.sleep(0)
        return branch

    row = next(ROWS)
    with pytest.raises(fencepost.UnsafeUseError, match="branches"):
        async with fencepost.fenced(async_sessionmaker(engine(POSTGRES, True)), lease) as session:
            branch = await work(session)
    await branch
    assert stored(POSTGRES, "notes", row) == 0


SAVE = {
    "save": lambda old: old.save(),
    "bulk_update": lambda old: type(old).objects.bulk_update([old], ["n"]),
    "bulk_create": lambda old: type(old).objects.bulk_create(
        [old], update_conflicts=True, update_fields=["n"], unique_fields=["id"]
    ),
}


@both_calls
@pytest.mark.parametrize("save", SAVE)
@pytest.mark.parametrize("kind", [model(), Tracked])
def test_django_rejects_an_instance_from_outside(block, save, kind, lease, row):
    db = django.db.connection
    with block(db, lease):
        [created] = kind.objects.bulk_create([kind(id=next(ROWS), domain=lease.domain, n=0)])
        SAVE[save](created)
        loaded = kind.objects.get(id=row)
        rows = kind.objects.filter(domain=lease.domain).iterator()
        next(rows)
    before = kind.objects.get(id=row)
    with block(db, lease):
        for old in created, loaded, before, next(rows):
            old.refresh_from_db(fields=["n"])
            with pytest.raises(fencepost.StaleInstanceError, match="refresh_from_db"):
                SAVE[save](old)
            old.refresh_from_db()
            SAVE[save](old)


def test_django_rejects_an_instance_that_a_router_has_read_elsewhere(lease, row, monkeypatch):
    connections = django.db.connections
    monkeypatch.setitem(connections.settings, "replica", connections.settings["default"])
    # Like the router in Django's manual, this one spreads the reads over the databases.
    aliases = itertools.cycle(["default", "replica"])
    router = types.SimpleNamespace(db_for_read=lambda *_, **__: next(aliases))
    with contextlib.closing(connections["replica"]), fencepost.fenced(django.db.connection, lease):
        monkeypatch.setattr(django.db.router, "routers", [router])
        [old] = model().objects.filter(id=row)
        assert old._state.db == "replica"
        with pytest.raises(fencepost.StaleInstanceError):
            old.save(using="default")


@both_calls
def test_django_checks_nothing_after_a_rollback(block, lease, row):
    old = model().objects.get(id=row)
    with contextlib.suppress(KeyError), block(django.db.connection, replace(lease, token=6)):
        raise KeyError
    with pytest.raises(django.db.Error, match="protected"), django.db.transaction.atomic():
        old.save()


def test_the_query_caches_of_django_are_bypassed_or_rejected(lease, monkeypatch):
    """The real libraries patch Django for the whole process."""
    events = []

    @contextlib.contextmanager
    def cachalot_disabled():
        events.append("cachalot off")
        yield
        events.append("cachalot on")

    states = {"default": types.SimpleNamespace(mark_dirty=lambda: events.append("cacheops off"))}
    monkeypatch.setitem(sys.modules, "cacheops.transaction", types.SimpleNamespace(transaction_states=states))
    monkeypatch.setitem(sys.modules, "cachalot.api", types.SimpleNamespace(cachalot_disabled=cachalot_disabled))
    monkeypatch.setattr(django.apps.apps, "is_installed", lambda _: True)
    with contextlib.suppress(KeyError), fencepost.fenced(django.db.connection, lease):
        events.append("work")
        raise KeyError
    assert events == ["cacheops off", "cachalot off", "work", "cachalot on"]
    with pytest.raises(fencepost.FenceSetupError, match="cachalot"), fence(django.db.connection, lease):
        pass
