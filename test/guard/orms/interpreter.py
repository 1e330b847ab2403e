"""The interpreter of README.md for SQLAlchemy and Django. The arguments are the ORM and the port of PostgreSQL."""

import contextlib
import functools
import json
import sys
import threading
from abc import ABC, abstractmethod
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import django
import psycopg
import sqlalchemy
from django.conf import settings
from django.db import connections, models, transaction
from sqlalchemy import orm

import fencepost

ORM, PORT = sys.argv[1:]
LIMIT_SECONDS = 60
RACING_STATEMENTS = 20
DJANGO_ALIASES = ("first", "second", "nested")


class WorkError(Exception):
    pass


class Session(ABC):
    """One session of the program, and the entities that the program holds from it."""

    def __init__(self, kind: str, row: int) -> None:
        self.kind = kind
        self.row = row
        self.held: dict[str, Any] = {}

    @abstractmethod
    def read(self, table: str) -> None:
        """Loads the row outside a guard, and holds it."""

    @abstractmethod
    def call(self, lease: fencepost.Grant) -> contextlib.AbstractContextManager[Any]:
        """Gives the work its handle."""

    @abstractmethod
    def load(self, handle: Any, table: str, access: str) -> Any: ...

    @abstractmethod
    def add(self, handle: Any, entity: Any, variant: int) -> int:
        """Adds 1 to the balance, and returns the balance that it has found."""

    @abstractmethod
    def execute(self, handle: Any, text: str) -> None: ...

    @abstractmethod
    def execute_nested(self, lease: fencepost.Grant, text: str) -> None: ...

    @abstractmethod
    def reset(self) -> None:
        """Drops the entities, and ends the open transaction."""


class Account(orm.DeclarativeBase):
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    balance: orm.Mapped[int]


class Plain(Account):
    __tablename__ = "plain"


class Versioned(Account):
    __tablename__ = "versioned"
    version: orm.Mapped[int] = orm.mapped_column()
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


@functools.cache
def engine_at(isolation: str) -> sqlalchemy.Engine:
    url = f"postgresql+psycopg://postgres@127.0.0.1:{PORT}/postgres"
    return sqlalchemy.create_engine(url, isolation_level=isolation.upper())


class SqlAlchemySession(Session):
    def __init__(self, kind: str, row: int, isolation: str) -> None:
        super().__init__(kind, row)
        self.factory = orm.sessionmaker(engine_at(isolation), expire_on_commit=kind in ("expiring", "joined"))
        self.session = self.factory()

    def read(self, table: str) -> None:
        with self.factory() if self.kind == "fresh" else contextlib.nullcontext(self.session) as session:
            self.held[table] = self.load(session, table, "query")

    @contextlib.contextmanager
    def call(self, lease: fencepost.Grant) -> Iterator[orm.Session]:
        if self.kind == "joined":
            fencepost.fence(self.session, lease, limit=LIMIT_SECONDS)
            yield self.session
            self.session.commit()
            return
        source: Any = self.factory if self.kind == "fresh" else self.session
        with fencepost.fenced(source, lease, limit=LIMIT_SECONDS) as session:
            yield session

    def load(self, handle: orm.Session, table: str, access: str) -> Any:
        mapped = Versioned if table == "versioned" else Plain
        if access == "get":
            return handle.get(mapped, self.row)
        query = sqlalchemy.select(mapped).where(mapped.id == self.row)
        return handle.scalars(query.with_for_update() if access == "locked" else query).one()

    def add(self, handle: orm.Session, entity: Any, variant: int) -> int:
        if variant == 0:
            entity = handle.merge(entity)
        elif variant == 1 and entity not in handle:
            entity = handle.merge(entity, load=False)
        seen: int = entity.balance
        entity.balance = seen + 1
        if variant == 2 and entity not in handle:
            handle.bulk_save_objects([entity])
        else:
            handle.add(entity)
        if variant == 3:
            handle.flush()
        return seen

    def execute(self, handle: orm.Session, text: str) -> None:
        handle.execute(sqlalchemy.text(text))

    def execute_nested(self, lease: fencepost.Grant, text: str) -> None:
        with fencepost.fenced(self.factory, lease, limit=LIMIT_SECONDS) as session:
            self.execute(session, text)

    def reset(self) -> None:
        self.held.clear()
        self.session.close()
        self.session = self.factory()


def django_model(table: str) -> Any:
    meta = type("Meta", (), {"app_label": "programs", "db_table": table})
    fields = {name: models.IntegerField() for name in ("balance", "version")}
    return type(table, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})


DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "127.0.0.1", "PORT": PORT, "USER": "postgres"}
settings.configure(DATABASES={alias: {**DATABASE, "NAME": "postgres"} for alias in ("default", *DJANGO_ALIASES)})
django.setup()
DJANGO_MODELS = {table: django_model(table) for table in ("plain", "versioned")}


class DjangoSession(Session):
    """Django has no sessions, so each one is a database alias with a connection of its own."""

    def __init__(self, kind: str, row: int, isolation: str, alias: str) -> None:
        super().__init__(kind, row)
        self.alias = alias
        self.level = psycopg.IsolationLevel[isolation.upper().replace(" ", "_")]
        self.transaction = contextlib.ExitStack()

    def connect(self) -> Any:
        """Django's own setting for the isolation level would need a new connection for each program."""
        connection = connections[self.alias]
        if not connection.in_atomic_block:
            connection.ensure_connection()
            connection.connection.isolation_level = self.level
            if self.kind == "joined":
                self.transaction.enter_context(transaction.atomic(self.alias))
        return connection

    def read(self, table: str) -> None:
        self.held[table] = self.load(self.connect(), table, "query")

    @contextlib.contextmanager
    def call(self, lease: fencepost.Grant) -> Iterator[Any]:
        connection = self.connect()
        if self.kind == "joined":
            with self.transaction:
                fencepost.fence(connection, lease, limit=LIMIT_SECONDS)
                yield connection
        else:
            with fencepost.fenced(connection, lease, limit=LIMIT_SECONDS):
                yield connection

    def load(self, handle: Any, table: str, access: str) -> Any:
        rows = DJANGO_MODELS[table].objects.using(self.alias).filter(pk=self.row)
        if access == "query":
            return next(rows.iterator()) if self.row % 2 else rows.first()
        return (rows.select_for_update() if access == "locked" else rows).get()

    def add(self, handle: Any, entity: Any, variant: int) -> int:
        if variant == 0:
            entity.refresh_from_db()
        seen: int = entity.balance
        entity.balance = seen + 1
        rows = type(entity).objects.using(self.alias)
        if variant == 1:
            rows.bulk_update([entity], ["balance"])
        elif variant == 2:
            rows.bulk_create([entity], update_conflicts=True, update_fields=["balance"], unique_fields=["id"])
        else:
            entity.save(update_fields=["balance"] if variant == 3 else None)
        return seen

    def execute(self, handle: Any, text: str) -> None:
        with handle.cursor() as cursor:
            cursor.execute(text)

    def execute_nested(self, lease: fencepost.Grant, text: str) -> None:
        with fencepost.fenced(connections["nested"], lease, limit=LIMIT_SECONDS) as connection:
            self.execute(connection, text)

    def reset(self) -> None:
        self.held.clear()
        connection = connections[self.alias]
        if connection.in_atomic_block:
            connection.set_rollback(True)
        self.transaction.close()
        # Django does the same at the end of a request.
        if connection.connection is not None and not connection.is_usable():
            connection.close()


@dataclass
class Call:
    session: Session
    lease: fencepost.Grant
    seen: list[int] = field(default_factory=list)
    branches: list[threading.Thread] = field(default_factory=list)
    has_returned: threading.Event = field(default_factory=threading.Event)

    def run(self, actions: list[dict[str, Any]]) -> dict[str, object]:
        result: dict[str, object] = {"seen": self.seen, "hasFinished": False}
        try:
            with self.session.call(self.lease) as handle:
                for action in actions:
                    self.perform(handle, action)
                result["hasFinished"] = True
        except Exception as error:
            result["error"] = f"{type(error).__name__}: {error}"
            result["isGuardError"] = isinstance(error, fencepost.GuardError)
        self.has_returned.set()
        for branch in self.branches:
            branch.join()
        if "error" in result:
            self.session.reset()
        return result

    def perform(self, handle: Any, action: dict[str, Any]) -> None:
        match action:
            case {"do": "read", "table": table, "access": access}:
                self.seen.append(self.entity(handle, table, access).balance)
            case {"do": "add", "table": table, "access": access, "variant": variant}:
                self.seen.append(self.session.add(handle, self.entity(handle, table, access), variant))
            case {"do": "sql", "text": text}:
                self.session.execute(handle, text)
            case {"do": "nested", "text": text}:
                with contextlib.suppress(Exception):
                    self.session.execute_nested(self.lease, text)
            case {"do": "branch", "when": when, "text": text}:
                self.branches.append(threading.Thread(target=self.branch, args=(handle, when, text)))
                self.branches[-1].start()
            case {"do": "throw"}:
                raise WorkError
            case _:
                raise SystemExit(f"There is no such action: {action}")

    def entity(self, handle: Any, table: str, access: str) -> Any:
        held = self.session.held
        if access != "held" or table not in held:
            held[table] = self.session.load(handle, table, "get" if access == "held" else access)
        return held[table]

    def branch(self, handle: orm.Session, when: str, text: str) -> None:
        with contextlib.suppress(Exception):
            if when == "late":
                self.has_returned.wait()
            for _ in range(1 if when == "late" else RACING_STATEMENTS):
                self.session.execute(handle, text)
            # A session commits nothing by itself, so the branch does what its author would.
            if self.has_returned.is_set():
                handle.commit()


def open_session(number: int, kind: str, row: int, isolation: str) -> Session:
    if ORM == "sqlalchemy":
        return SqlAlchemySession(kind, row, isolation)
    return DjangoSession(kind, row, isolation, DJANGO_ALIASES[number])


def main() -> None:
    sessions: list[Session] = []
    for line in sys.stdin:
        response: dict[str, object] = {}
        match json.loads(line):
            case {"op": "start", "id": row, "isolation": isolation, "sessions": wanted}:
                for session in sessions:
                    session.reset()
                sessions = [open_session(at, each["kind"], row, isolation) for at, each in enumerate(wanted)]
            case {"op": "read", "session": number, "table": table}:
                sessions[number].read(table)
            case {"op": "call", "session": number, "lease": lease, "actions": actions}:
                grant = fencepost.Grant(
                    lease["domain"], lease["token"], "fencepost:test", "first", shared=lease["shared"]
                )
                response = Call(sessions[number], grant).run(actions)
        print(json.dumps(response), flush=True)


main()
