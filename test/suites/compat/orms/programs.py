"""Runs the programs of orms.full.process.test.ts on one ORM. The arguments are the ORM, the port and the programs."""

import contextlib
import logging
import sys

import psycopg

import fencepost

orm, port, *programs = sys.argv[1:]
other = psycopg.connect(host="127.0.0.1", port=port, user="postgres", autocommit=True)
warnings = []
logging.getLogger("fencepost").addFilter(lambda record: warnings.append(record))


@contextlib.contextmanager
def sqlalchemy_account(table):
    import sqlalchemy as sa
    from sqlalchemy.orm import DeclarativeBase, Session, mapped_column

    class Base(DeclarativeBase):
        pass

    class Account(Base):
        __tablename__ = table
        id = mapped_column(sa.Integer, primary_key=True)
        balance = mapped_column(sa.Integer)
        version = mapped_column(sa.Integer, nullable=False)
        __mapper_args__ = {"version_id_col": version} if table == "versioned" else {}

    engine = sa.create_engine(f"postgresql+psycopg://postgres@127.0.0.1:{port}/postgres")
    with Session(engine, expire_on_commit=False) as session:
        yield session, lambda: session.get(Account, 1), lambda account: None
    engine.dispose()


@contextlib.contextmanager
def django_account(table):
    import django
    from django.conf import settings
    from django.db import connection, models

    if not settings.configured:
        address = {"HOST": "127.0.0.1", "PORT": port, "USER": "postgres", "NAME": "postgres"}
        settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", **address}})
        django.setup()
    meta = type("Meta", (), {"app_label": f"run_{len(done)}", "db_table": table})
    fields = {"balance": models.IntegerField(), "version": models.IntegerField()}
    model = type("Account", (models.Model,), {"__module__": __name__, "Meta": meta, **fields})

    def save(account):
        # Django has no version column of its own, so programs write the comparison.
        unchanged = model.objects.filter(pk=1, version=account.version)
        if table == "plain":
            account.save()
        elif unchanged.update(balance=account.balance, version=account.version + 1) == 0:
            raise LookupError("conflict")

    yield connection, lambda: model.objects.get(pk=1), save


done = []
for program in programs:
    table, read, writer, computed = program.split(",")
    other.execute(f"truncate fencing.fence, {table}; insert into {table} values (1, 100, 1)")
    lease = fencepost.Grant(f"account/{len(done)}", 5, "fencepost:test", "first")
    warnings.clear()
    error = ""
    with {"sqlalchemy": sqlalchemy_account, "django": django_account}[orm](table) as (db, load, save):
        with fencepost.fenced(db, lease) if read == "first call" else contextlib.nullcontext():
            account = load()
        with_interest = account.balance + 10
        with fencepost.fenced(other, lease) if writer.startswith("same lease") else contextlib.nullcontext():
            step = 0 if writer.endswith("without version") else 1
            other.execute(f"update {table} set balance = balance + 500, version = version + {step}")
        try:
            with fencepost.fenced(db, lease):
                account.balance = with_interest if computed == "outside" else account.balance + 10
                save(account)
        except Exception as caught:
            error = type(caught).__name__
    done.append(program)
    [balance] = other.execute(f"select balance from {table}").fetchone()
    print(f"{balance},{error},{len(warnings)}")
