"""What `fenced` and `fence` do to the objects that an ORM has loaded."""

import contextlib
import functools
from dataclasses import replace

import django.db
import psycopg
import pytest
import sqlalchemy
from databases import MARIADB, POSTGRES
from guard_libraries import engine, model, settled
from guard_support import ROWS, in_loop, insert, opened
from model_utils import FieldTracker
from sqlalchemy import orm

import fencepost

pytestmark = pytest.mark.usefixtures("tables")


class Node(orm.declarative_base()):
    __tablename__ = "nodes"
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    n = sqlalchemy.Column(sqlalchemy.Integer)
    parent = sqlalchemy.Column(sqlalchemy.ForeignKey("nodes.id"))
    data = sqlalchemy.Column(sqlalchemy.ARRAY(sqlalchemy.Integer), server_default="{}")
    children = orm.relationship("Node", lazy="raise")
    above = orm.relationship("Node", remote_side=id, viewonly=True, lazy="raise")
    idle_above = orm.relationship(
        "Node", primaryjoin=(orm.remote(id) == orm.foreign(parent)) & (orm.remote(n) == 0), viewonly=True
    )
    computed = orm.query_expression()


class Counter(orm.declarative_base()):
    __tablename__ = "counters"
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    n = sqlalchemy.Column(sqlalchemy.Integer)


class Account(Node.__base__):
    __tablename__ = "accounts"
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    balance = sqlalchemy.Column(sqlalchemy.Integer)
    version = sqlalchemy.Column(sqlalchemy.Integer)
    owner_id = sqlalchemy.Column(sqlalchemy.Integer)
    owner = orm.relationship(Node, primaryjoin=orm.foreign(owner_id) == Node.id, lazy="joined")
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


# The tracker captures Django's own `refresh_from_db`, because no test has run yet.
class Tracked(model()):
    tracker = FieldTracker(["n"])

    class Meta:
        app_label, proxy = "tests", True


@pytest.fixture
def session():
    with orm.Session(engine(POSTGRES, False), expire_on_commit=False) as session:
        yield session


@pytest.fixture(autouse=True)
def _nodes():
    Node.metadata.create_all(engine(POSTGRES, False))
    elsewhere("delete from nodes; insert into nodes values (1, 0, null), (2, 0, 1), (3, 7, 1)")


def elsewhere(sql):
    with psycopg.connect(POSTGRES) as other:
        other.execute(sql)


@contextlib.contextmanager
def fence(session, lease, **options):
    fencepost.fence(session, lease, **options)
    yield
    session.commit()


both_calls = pytest.mark.parametrize("block", [fencepost.fenced, fence])
both_calls_once = pytest.mark.parametrize(
    "block", [functools.partial(call, reload_once=True) for call in (fencepost.fenced, fence)], ids=["fenced", "fence"]
)


def filtered_root(session):
    child = orm.aliased(Node)
    children = Node.children.of_type(child)
    options = orm.contains_eager(children), orm.with_expression(Node.computed, Node.id + 4)
    return session.query(Node).join(children).filter(child.n == 0).options(*options).one()


@pytest.mark.parametrize("library", ["sqlalchemy", "sqlalchemy-async"])
@pytest.mark.parametrize("call", ["fenced", "fence"])
@in_loop
async def test_older_columns_and_references_are_reloaded(library, call, lease, warned):
    async with opened(library, POSTGRES) as db, contextlib.AsyncExitStack() as block:
        query = sqlalchemy.select(Node).options(orm.joinedload(Node.above)).order_by(Node.id)
        root, moved, gone = await settled(db.db.scalars(query))
        elsewhere("delete from nodes where id = 3; update nodes set n = 1; update nodes set parent = 2 where id = 2")
        if call == "fenced":
            await block.enter_async_context(db.fenced(lease))
        else:
            root.n = 9
            await settled((fencepost.fence_async if db.asynchronous else fencepost.fence)(db.db, lease))
            assert (root.n, gone.n) == (9, 7)
        assert (moved.n, moved.above) == (1, moved)
        assert await settled(db.db.get(Node, 3)) is None
        assert warned("reloaded exactly") == (call == "fence")


@pytest.mark.parametrize("library", ["sqlalchemy", "sqlalchemy-async"])
@pytest.mark.parametrize("url", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
@in_loop
async def test_a_session_sees_its_holders_other_writes(library, url, lease):
    row = next(ROWS)
    async with opened(library, url) as db:
        getattr(db.db, "sync_session", db.db).expire_on_commit = False
        with engine(url, False).connect() as other:
            fencepost.write(other, lease, [insert(row, lease)])
            async with db.fenced(lease):
                counter = await settled(db.db.get(Counter, row))
            fencepost.write(other, lease, [f"update counters set n = 50 where id = {row}"])
        async with db.fenced(lease):
            assert counter.n == 50


@both_calls
def test_a_later_call_keeps_collections_and_deleted_rows(block, session, lease, warned):
    with block(session, lease):
        root, gone = filtered_root(session), session.get(Node, 3)
    elsewhere("delete from nodes where id = 3; insert into nodes values (4, 0, 1); update nodes set n = 1")
    with block(session, lease):
        assert ([(child.id, child.n) for child in root.children], root.computed) == ([(2, 1)], 5)
        assert (gone.n, session.get(Node, 3)) == (7, None)
    assert (warned("reloaded exactly"), warned("could not reload")) == (0, 1)


@both_calls
def test_a_later_call_keeps_a_change_in_place(block, session, lease, warned):
    with block(session, lease):
        edited, updated, same = session.query(Node).order_by(Node.id)
        edited.data.append(1)
    held = same.data
    elsewhere("update nodes set data = '{2}' where id = 2")
    with block(session, lease):
        assert (edited.data, updated.data, same.data is held) == ([1], [2], True)
        updated.data = [3]
    elsewhere("update nodes set data = '{4}' where id = 2")
    with block(session, lease):
        assert (edited.data, updated.data) == ([1], [4])
    assert warned("Node.data differs")


def outdated_account(block, session, lease):
    elsewhere("delete from accounts; insert into accounts values (1, 100, 1, 1)")
    with block(session, lease):
        account = session.get(Account, 1)
    elsewhere("update accounts set balance = 600, version = 2, owner_id = 2")
    return account


@pytest.mark.parametrize("balance", [100, 110, 600], ids=["old", "new", "current"])
def test_a_later_call_reloads_all_but_the_version(balance, session, lease, warned):
    account = outdated_account(fencepost.fenced, session, lease)
    with fencepost.fenced(session, lease):
        assert (account.balance, account.version, account.owner.id) == (600, 1, 2)
    with pytest.raises(orm.exc.StaleDataError), fencepost.fenced(session, lease):
        account.balance = balance
    assert warned("changed the version of an entity of the class ") == 1


@both_calls
def test_assigning_the_reloaded_reference_is_a_conflict(block, session, lease):
    account = outdated_account(block, session, lease)
    with pytest.raises(orm.exc.StaleDataError), block(session, lease):
        account.owner = session.get(Node, 2)


@both_calls
def test_assigning_an_unloaded_reference_to_the_reloaded_key_is_a_conflict(block, session, lease):
    elsewhere("delete from accounts; insert into accounts values (1, 100, 1, null)")
    with block(session, lease):
        account, owner = session.get(Account, 1, options=[orm.lazyload(Account.owner)]), session.get(Node, 2)
    elsewhere("update accounts set version = 2, owner_id = 2")
    with pytest.raises(orm.exc.StaleDataError), block(session, lease):
        account.owner = owner


@both_calls
def test_a_refresh_ends_the_conflict(block, session, lease):
    account = outdated_account(block, session, lease)
    with block(session, lease):
        session.refresh(account)
        account.balance = 600
    assert (account.balance, account.version) == (600, 2)


def test_an_outdated_entity_cannot_be_deleted(session, lease):
    account = outdated_account(fencepost.fenced, session, lease)
    with pytest.raises(orm.exc.StaleDataError), fencepost.fenced(session, lease):
        session.delete(account)


def test_the_first_fence_keeps_the_version_and_a_pending_change(session, lease):
    account = outdated_account(fence, session, lease)
    account.balance = 110
    fencepost.fence(session, replace(lease, token=6), reload_once=True)
    assert (account.balance, account.version, account.owner_id) == (110, 1, 1)
    with pytest.raises(orm.exc.StaleDataError):
        session.commit()


@pytest.mark.parametrize("token", [5, 6], ids=["later", "first"])
def test_fence_leaves_a_versioned_entity_to_a_tenant_that_is_set_afterwards(token, session, lease):
    with fence(session, replace(lease, token=5)):
        elsewhere("delete from accounts; insert into accounts values (1, 100, 1, 1)")
        account = session.get(Account, 1)
    session.execute(sqlalchemy.text("create temporary table accounts as select 1 id, 7 balance, 1 version, 1 owner_id"))
    fencepost.fence(session, replace(lease, token=token))
    assert account.balance == 100


def test_a_later_fence_keeps_pending_changes(session, lease):
    with fence(session, lease):
        edited, deleted = session.get(Node, 2), session.get(Node, 3)
    edited.n = 9
    session.delete(deleted)
    elsewhere("update nodes set parent = null")
    fencepost.fence(session, lease)
    assert (edited.n, edited.parent, list(session.dirty), list(session.deleted)) == (9, None, [edited], [deleted])


@both_calls
def test_a_later_call_survives_a_reload_that_fails(block, session, lease, warned):
    with block(session, lease):
        node = session.get(Node, 3)

    @sqlalchemy.event.listens_for(session, "after_begin")
    def hide_tables(session, transaction, connection):
        connection.exec_driver_sql("set local search_path = no_tenant")

    with block(session, lease):
        session.execute(sqlalchemy.text("set local search_path = public"))
        node.n += 1
        with session.no_autoflush:
            assert session.get(Node, 3).n == 8
    assert (session.query(sqlalchemy.text("n from public.nodes where id = 3")).scalar(), warned("not reload")) == (8, 1)


@both_calls
def test_costly_reloads_get_one_warning(block, session, lease, warned):
    elsewhere("insert into nodes select generate_series(4, 100), 0")
    _held = session.query(Node).all()
    for reload_once, warnings in (False, 0), (True, 0), (False, 1), (False, 1):
        with block(session, lease, reload_once=reload_once):
            assert warned("reload_once=True") == warnings


@both_calls_once
def test_what_was_loaded_under_the_token_is_not_even_visited(block, session, lease, warned, monkeypatch):
    with block(session, lease):
        root = filtered_root(session)
    elsewhere("update nodes set n = 1")
    with monkeypatch.context() as patch:
        for listing in "values", "all_states":
            patch.setattr(session.identity_map, listing, None)
        with block(session, lease):
            assert (root.n, len(root.children), warned("reloaded exactly")) == (0, 1, 0)
    with block(session, replace(lease, token=6)):
        assert root.n == 1


@both_calls
@pytest.mark.parametrize("expire", [False, True])
def test_an_older_collection_keeps_its_filter(block, expire, session, lease, warned):
    session.expire_on_commit = expire
    root = filtered_root(session)
    elsewhere("update nodes set n = 1")
    with block(session, lease):
        assert ([(child.id, child.n) for child in root.children], root.computed) == ([(2, 1)], 5)
    assert (warned("Node.children was"), warned("Node.computed was"), session.expire_on_commit) == (1, 1, expire)


@both_calls_once
def test_a_write_is_followed_by_one_reload(block, session, lease):
    with block(session, lease):
        root = session.get(Node, 1)
    for _ in range(2):
        fencepost.write(session, lease, ["update nodes set n = n + 10"])
    assert root.n == 0
    with block(session, lease):
        assert root.n == 20


@both_calls_once
@pytest.mark.parametrize("expire", [False, True])
def test_later_chunks_of_an_older_query_are_reloaded(block, expire, session, lease):
    session.expire_on_commit = expire
    elsewhere("insert into nodes select generate_series(4, 9), 0")
    for token in 5, 6:
        session.expunge_all()
        nodes = session.scalars(sqlalchemy.select(Node)).yield_per(3)
        elsewhere(f"update nodes set n = {token}")
        for node in nodes:
            with block(session, replace(lease, token=token)):
                assert node.n == token
                node.n += 10


def test_a_reference_with_further_conditions_gets_a_warning(session, lease, warned):
    child = session.get(Node, 2)
    assert child.idle_above
    with fencepost.fenced(session, lease):
        assert warned("Node.idle_above was")


def test_a_repeated_attempt_expires_nothing(session, lease):
    root, failures = filtered_root(session), ["do $$ begin raise lock_not_available; end $$"]

    @sqlalchemy.event.listens_for(session, "after_begin")
    def fail_once(session, transaction, connection):
        @sqlalchemy.event.listens_for(connection, "before_cursor_execute", retval=True)
        def rewrite(connection, cursor, statement, values, context, many):
            return (failures.pop(), {}) if failures else (statement, values)

    with fencepost.fenced(session, lease):
        assert (len(root.children), failures) == (1, [])


@both_calls_once
def test_an_entity_of_another_session_is_reloaded(block, session, lease):
    with orm.Session(session.bind) as earlier:
        added, cached = earlier.get(Node, 1), earlier.get(Node, 2)
    elsewhere("update nodes set n = 1")
    with block(session, lease):
        pass
    session.add(added)
    merged = session.merge(cached, load=False)
    with block(session, lease):
        assert (added.n, merged.n) == (1, 1)


def test_a_raise_that_was_rolled_back_does_not_count(session, lease):
    fencepost.fence(session, lease)
    session.begin_nested().commit()
    session.rollback()
    root = session.get(Node, 1)
    elsewhere("update nodes set n = 1")
    fencepost.fence(session, lease, reload_once=True)
    assert root.n == 1


def test_fence_survives_a_reload_that_fails(session, lease, warned):
    node = session.get(Node, 3)
    elsewhere("update nodes set n = 1")
    session.execute(sqlalchemy.text("set local search_path = other_tenant"))
    with fence(session, lease):
        assert (node.n, session.scalar(sqlalchemy.func.fencing.highest(lease.domain))) == (7, lease.token)
    assert warned("loaded before fence")
    with fencepost.fenced(session, lease, reload_once=True):
        assert node.n == 1


@pytest.mark.parametrize("kind", [model(), Tracked])
def test_django_rejects_an_instance_of_an_earlier_lease(kind, lease):
    db, successor = django.db.connection, replace(lease, token=6)
    with fencepost.fenced(db, lease):
        counter = kind.objects.create(id=next(ROWS), domain=lease.domain, n=0)
    with fencepost.fenced(db, lease):
        counter.save()
    for old in counter, kind.objects.get(id=counter.id):
        with fencepost.fenced(db, successor):
            old.refresh_from_db(fields=["n"])
        with pytest.raises(fencepost.StaleInstanceError, match="refresh_from_db"), fencepost.fenced(db, successor):
            old.save()
        with fencepost.fenced(db, successor):
            old.refresh_from_db()
            old.n += 1
            old.save()
    assert kind.objects.get(id=counter.id).n == 2


def test_django_dates_an_instance_by_its_query(lease, warned):
    db = django.db.connection
    with fencepost.fenced(db, lease):
        model().objects.bulk_create(model()(id=next(ROWS), domain=lease.domain, n=0) for _ in range(3))
        rows = model().objects.filter(domain=lease.domain).iterator()
        next(rows).save()
    between = next(rows)
    with fencepost.fenced(db, lease):
        between.save()
    assert not warned("iterator()")
    with fencepost.fenced(db, replace(lease, token=6)):
        next(rows).save()
    assert warned("iterator()")
