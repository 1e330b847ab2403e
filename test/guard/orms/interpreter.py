"""Runs the programs of program.ts in SQLAlchemy or Django, and prints the result of each line.

The arguments are the ORM, the port of PostgreSQL, the file of programs, and `guarded` or `unguarded`.
"""

import contextlib
import json
import logging
import sys
from abc import ABC, abstractmethod
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import django
import psycopg
import sqlalchemy
from django.conf import settings
from django.db import connection, models, transaction
from sqlalchemy import orm

import fencepost

ORM, PORT, PROGRAMS, MODE = sys.argv[1:]
IS_GUARDED = MODE == "guarded"


class Session(ABC):
    """One ORM session, and the entities that its program holds."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        self.held: dict[tuple[str, int], Any] = {}

    @abstractmethod
    def call(self, lease: fencepost.Grant) -> contextlib.AbstractContextManager[object]: ...

    @abstractmethod
    def load(self, table: str, key: int, access: str, *, locks: bool) -> Any: ...

    @abstractmethod
    def refresh(self, entity: Any, *, locks: bool) -> None: ...

    @abstractmethod
    def save(self, entity: Any) -> None: ...

    @abstractmethod
    def close(self) -> None: ...

    def use(self, text: str) -> int:
        """Returns the value that the column had before the action."""
        table, key, access, lock, action, column, value = text.split()
        row, locks = (table, int(key)), lock == "locked"
        if row not in self.held or access not in ("held", "refresh"):
            self.held[row] = self.load(*row, access, locks=locks)
        elif access == "refresh":
            self.refresh(self.held[row], locks=locks)
        entity = self.held[row]
        seen: int = getattr(entity, column)
        if action != "read":
            setattr(entity, column, seen + int(value) if action == "add" else int(value))
            self.save(entity)
        return seen


class Account(orm.DeclarativeBase):
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    balance: orm.Mapped[int]
    state: orm.Mapped[int]


class Plain(Account):
    __tablename__ = "plain"


class Versioned(Account):
    __tablename__ = "versioned"
    version: orm.Mapped[int] = orm.mapped_column()
    __mapper_args__ = {"version_id_col": version}  # noqa: RUF012


class SqlAlchemySession(Session):
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://postgres@127.0.0.1:{PORT}/postgres")

    def __init__(self, kind: str) -> None:
        super().__init__(kind)
        self.session = orm.Session(self.engine, expire_on_commit=kind == "expiring")

    @contextlib.contextmanager
    def call(self, lease: fencepost.Grant) -> Iterator[None]:
        if IS_GUARDED and self.kind != "joined":
            with fencepost.fenced(self.session, lease):
                yield
            return
        try:
            if IS_GUARDED:
                fencepost.fence(self.session, lease)
            yield
            self.session.commit()
        except Exception:
            self.session.rollback()
            raise

    def load(self, table: str, key: int, access: str, *, locks: bool) -> Any:
        mapped = Versioned if table == "versioned" else Plain
        if access != "query":
            return self.session.get(mapped, key, with_for_update=locks or None)
        query = sqlalchemy.select(mapped).where(mapped.id == key)
        return self.session.scalars(query.with_for_update() if locks else query).one()

    def refresh(self, entity: Any, *, locks: bool) -> None:
        self.session.refresh(entity, with_for_update=locks or None)

    def save(self, entity: Any) -> None:
        """The session flushes by itself."""

    def close(self) -> None:
        self.session.close()


class VersionConflictError(Exception):
    pass


def django_model(table: str) -> Any:
    meta = type("Meta", (), {"app_label": "programs", "db_table": table})
    fields = {name: models.IntegerField() for name in ("balance", "state", "version")}
    return type(table, (models.Model,), {"__module__": __name__, "Meta": meta, **fields})


ADDRESS = {"HOST": "127.0.0.1", "PORT": PORT, "USER": "postgres", "NAME": "postgres"}
settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **ADDRESS}})
django.setup()
DJANGO_MODELS = {table: django_model(table) for table in ("plain", "versioned")}


class DjangoSession(Session):
    """Django has no sessions, so this is only a part of the program that holds its own instances."""

    def call(self, lease: fencepost.Grant) -> contextlib.AbstractContextManager[object]:
        block: contextlib.AbstractContextManager[object]
        block = fencepost.fenced(connection, lease) if IS_GUARDED else transaction.atomic()
        return block

    def load(self, table: str, key: int, access: str, *, locks: bool) -> Any:
        rows = DJANGO_MODELS[table].objects
        return (rows.select_for_update() if locks else rows).get(pk=key)

    def refresh(self, entity: Any, *, locks: bool) -> None:
        entity.refresh_from_db(from_queryset=type(entity).objects.select_for_update() if locks else None)

    def save(self, entity: Any) -> None:
        # Django has no version column of its own, so programs write the comparison.
        if isinstance(entity, DJANGO_MODELS["versioned"]):
            unchanged = type(entity).objects.filter(pk=entity.pk, version=entity.version)
            entity.version += 1
            if unchanged.update(version=entity.version) == 0:
                raise VersionConflictError
        entity.save()

    def close(self) -> None:
        """All instances share one connection."""


class Interpreter:
    def __init__(self) -> None:
        self.other = psycopg.connect(host="127.0.0.1", port=PORT, user="postgres", autocommit=True)
        self.sessions: list[Session] = []
        self.domain = ""
        self.token = 0

    def lease(self) -> fencepost.Grant:
        return fencepost.Grant(self.domain, self.token, "fencepost:test", "first")

    def start(self, seed: str, *kinds: str) -> None:
        for session in self.sessions:
            session.close()
        self.other.execute("call reset_rows()")
        self.sessions = [SqlAlchemySession(kind) if ORM == "sqlalchemy" else DjangoSession(kind) for kind in kinds]
        self.domain, self.token = f"account/{seed}", 1

    def run_uses(self, text: str, *, in_call: bool) -> dict[str, object]:
        number, _, uses = text.partition(" ")
        session = self.sessions[int(number)]
        try:
            with session.call(self.lease()) if in_call else contextlib.nullcontext():
                seen = [session.use(use) for use in uses.split(", ")]
        except Exception as error:
            session.held.clear()
            return {"error": type(error).__name__}
        return {"seen": seen}

    def run(self, line: str) -> dict[str, object]:
        kind, _, rest = line.partition(" ")
        result: dict[str, object] = {"error": "", "seen": []}
        if kind == "start":
            self.start(*rest.split())
        elif kind == "acquire":
            self.token += 1
        elif kind == "sql":
            with fencepost.fenced(self.other, self.lease()):
                self.other.execute(rest)
        else:
            result |= self.run_uses(rest, in_call=kind == "call")
        [(rows,)] = self.other.execute("table all_rows")
        return result | {"rows": json.loads(rows)}


logging.basicConfig(stream=sys.stdout, format="warning %(message)s")
interpreter = Interpreter()
for each in Path(PROGRAMS).read_text().splitlines():
    print(json.dumps(interpreter.run(each)))
