"""One interface to each library that `fenced` supports. A synchronous library blocks its event loop."""

import contextlib
import functools
import inspect
import os
from urllib.parse import urlsplit

import fencepost


async def settled(result):
    return await result if inspect.isawaitable(result) else result


class Plain:
    def __init__(self, db, asynchronous=False):
        self.db, self.asynchronous = db, asynchronous

    @contextlib.asynccontextmanager
    async def fenced(self, lease, **options):
        if self.asynchronous:
            async with fencepost.fenced(self.db, lease, **options):
                yield
        else:
            with fencepost.fenced(self.db, lease, **options):
                yield

    async def write(self, lease, statements, **options):
        write = fencepost.write_async if self.asynchronous else fencepost.write
        return await settled(write(self.db, lease, statements, **options))

    async def enqueue(self, entry):
        return await settled((fencepost.enqueue_async if self.asynchronous else fencepost.enqueue)(self.db, entry))

    async def migrate(self, **options):
        await settled((fencepost.migrate_async if self.asynchronous else fencepost.migrate)(self.db, **options))

    async def sql(self, text):
        cursor = self.db.cursor()
        await settled(cursor.execute(text))
        return (await settled(cursor.fetchone()))[0] if cursor.description else None

    async def read(self, row):
        return await self.sql(f"select n from counters where id = {row}")

    async def increment(self, row):
        await self.sql(f"update counters set n = {await self.read(row) + 1} where id = {row}")

    async def commit(self):
        await settled(self.db.commit())

    async def begin(self):
        """Most libraries begin with the next statement."""

    async def rollback(self):
        await settled(self.db.rollback())

    async def close(self):
        await settled(self.db.close())


class Asyncpg(Plain):
    async def sql(self, text):
        return await self.db.fetchval(text)

    async def commit(self):
        await self.sql("commit")

    async def begin(self):
        await self.sql("begin")

    async def rollback(self):
        await self.sql("rollback")


class Core(Plain):
    async def sql(self, text):
        import sqlalchemy

        result = await settled(self.db.execute(sqlalchemy.text(text)))
        return result.scalar() if result.returns_rows else None


class Session(Core):
    @contextlib.asynccontextmanager
    async def fenced(self, lease, **options):
        try:
            async with super().fenced(lease, **options):
                yield
        finally:
            # The next block would reject the session.
            self.kept = None

    async def read(self, row):
        # The session forgets an entity that nothing refers to.
        self.kept = await settled(self.db.get(entity(), row))
        return self.kept.n

    async def increment(self, row):
        await self.read(row)
        self.kept.n += 1


class Django(Plain):
    async def begin(self):
        from django.db import transaction

        self.block = transaction.atomic(self.db.alias)
        self.block.__enter__()

    async def rollback(self):
        self.db.set_rollback(True)
        self.block.__exit__(None, None, None)

    async def read(self, row):
        self.kept = model().objects.using(self.db.alias).get(id=row)
        return self.kept.n

    async def increment(self, row):
        await self.read(row)
        self.kept.n += 1
        self.kept.save()


@functools.cache
def entity():
    from sqlalchemy import Column, Integer, String, orm

    class Counter(orm.declarative_base()):
        __tablename__ = "counters"
        id = Column(Integer, primary_key=True)
        domain = Column(String)
        n = Column(Integer)

    return Counter


@functools.cache
def model():
    from django.db import models

    class Counter(models.Model):
        domain = models.TextField()
        n = models.IntegerField()

        class Meta:
            app_label, db_table = "tests", "counters"

    return Counter


def set_up_django(**urls):
    import django.conf
    import pymysql

    def settings(url):
        engine = f"django.db.backends.{'mysql' if url.scheme == 'mysql' else 'postgresql'}"
        return {"ENGINE": engine, "NAME": url.path[1:], "USER": url.username, "HOST": url.hostname, "PORT": url.port}

    pymysql.install_as_MySQLdb()
    django.conf.settings.configure(DATABASES={alias: settings(urlsplit(url)) for alias, url in urls.items()})
    django.setup()
    model()


@functools.cache
def engine(url, asynchronous):
    import sqlalchemy.ext.asyncio

    scheme, rest = url.split(":", 1)
    if asynchronous:
        driver = "mysql+aiomysql" if scheme == "mysql" else "postgresql+asyncpg"
        # A pooled connection would outlive the event loop of a test. The adapter has only one loop.
        pool = {"pool_size": 32} if "GUARD_LIBRARY" in os.environ else {"poolclass": sqlalchemy.pool.NullPool}
        return sqlalchemy.ext.asyncio.create_async_engine(f"{driver}:{rest}", **pool)
    driver = "mysql+pymysql" if scheme == "mysql" else "postgresql+psycopg"
    return sqlalchemy.create_engine(f"{driver}:{rest}", pool_size=32)


async def connect(library, url):
    """Connects with the library's default settings. It imports only that library."""
    name, asynchronous = library.removesuffix("-async"), library.endswith("-async")
    match name:
        case "psycopg":
            import psycopg

            kind = psycopg.AsyncConnection if asynchronous else psycopg.Connection
            return Plain(await settled(kind.connect(url)), asynchronous)
        case "psycopg2":
            import psycopg2

            return Plain(psycopg2.connect(url))
        case "asyncpg":
            import asyncpg

            return Asyncpg(await asyncpg.connect(url), True)
        case "pymysql":
            import pymysql

            at = urlsplit(url)
            return Plain(pymysql.connect(host=at.hostname, port=at.port, user=at.username, database=at.path[1:]))
        case "sqlalchemy-core":
            return Core(await settled(engine(url, asynchronous).connect()), asynchronous)
        case "sqlalchemy":
            import sqlalchemy.ext.asyncio

            kind = sqlalchemy.ext.asyncio.AsyncSession if asynchronous else sqlalchemy.orm.Session
            return Session(kind(engine(url, asynchronous), expire_on_commit=False), asynchronous)
        case "django":
            import django.db

            return Django(django.db.connections["mariadb"] if url.startswith("mysql") else django.db.connection)
    raise ValueError(library)
