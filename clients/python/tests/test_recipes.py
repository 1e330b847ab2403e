"""Runs the Python recipes for migrations and rolled-back tests. The first line of each block names its file."""

import os
import re
import subprocess
import sys
import uuid
from pathlib import Path

import pytest
import sqlalchemy
from databases import MARIADB, POSTGRES
from guard_libraries import engine
from support import ENDPOINTS, LIMIT, SERVERS

import fencepost

ROOT = Path(__file__).parents[3]
PAGES = ["docs/python/django.md", "docs/python/sqlalchemy.md", "docs/test-your-application.md"]
RECIPES = "".join((ROOT / page).read_text() for page in PAGES)
# The files of a released edition replace today's.
RELEASED = os.environ.get("RELEASED_RECIPES", "")
FILES = dict(re.findall(r"^```python\n# (\S+)\n(.*?)^```$", f"{RECIPES}\n{RELEASED}", re.M | re.S))
[MIGRATE] = re.findall(r"^.* python manage.py migrate$", RECIPES, re.M)
[FIRST_EXAMPLE] = re.findall(r"^```python\n(import psycopg\nimport pytest\n.*?)^```$", RECIPES, re.M | re.S)
PYTEST = f"FENCEPOST_TEST_COMMAND={SERVERS['cli'][-1]} python -m pytest -q"

SETTINGS = """import pymysql
pymysql.install_as_MySQLdb()
INSTALLED_APPS, DATABASES = ["shop"], dict(default={})
"""
MODELS = """from django.db import models
class Account(models.Model):
    balance = models.IntegerField({})
"""
ALEMBIC_ENV = """import os, sqlalchemy as sa
from alembic import context
target_metadata = sa.MetaData()
sa.Table("account", target_metadata, sa.Column("balance", sa.Integer))
connection = sa.create_engine(os.environ["DATABASE_URL"]).connect()
"""
WORKER = """import fencepost, psycopg
client, db, code = fencepost.Client(), psycopg.connect(), "adopted/7"
{}
client.close()
"""


def django_on_mysql(code):
    """Makes the changes that the page describes."""
    return (
        code.replace("    dependencies =", "    atomic = False\n    dependencies =")
        .replace('["options"]', '["init_command"]')
        .replace("-c fencing.maintenance=on", "set @fencing_maintenance = 'on'")
        .replace(
            'execute("set local fencing.maintenance = off")',
            'execute("set @fencing_maintenance = null")',
        )
    )


class Project:
    """A folder with the files of the page, and a new database with one account."""

    def __init__(self, folder, server):
        self._folder, name = folder, f"recipe_{uuid.uuid4().hex}"
        with engine(server, False).execution_options(isolation_level="AUTOCOMMIT").connect() as db:
            db.exec_driver_sql(f"create database {name}")
            if server == MARIADB:
                db.exec_driver_sql("create user if not exists app")
        self.url = engine(server, False).url.set(database=name)
        self.engine = sqlalchemy.create_engine(self.url, poolclass=sqlalchemy.pool.NullPool)
        self.sql("create table account (balance integer)")
        self.sql("insert into account values (0)")

    def sql(self, text):
        with self.engine.begin() as db:
            result = db.exec_driver_sql(text)
            return result.scalar() if result.returns_rows else None

    def write(self, name, text=None):
        (self._folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self._folder / name).write_text(FILES[name] if text is None else text)

    def run(self, command):
        url, path = self.url, f"{Path(sys.executable).parent}:{os.environ['PATH']}"
        database = {"PGHOST": url.host, "PGPORT": str(url.port), "PGUSER": url.username, "PGDATABASE": url.database}
        env = {**os.environ, **database, "PATH": path, "DATABASE_URL": str(url), "DJANGO_SETTINGS_MODULE": "settings"}
        done = subprocess.run(
            command, shell=True, cwd=self._folder, env=env, capture_output=True, text=True, timeout=LIMIT
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    def assert_protected(self, table):
        with pytest.raises(sqlalchemy.exc.DBAPIError, match="protected"):
            self.sql(f"insert into {table} (balance) values (1)")


@pytest.mark.parametrize("server", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
def test_django(server, tmp_path):
    project, mysql = Project(tmp_path, server), server == MARIADB
    url = project.url
    database = {"NAME": url.database, "HOST": url.host, "PORT": url.port, "USER": url.username}
    project.write(
        "settings.py", SETTINGS.format({**database, "ENGINE": f"django.db.backends.{url.get_backend_name()}"})
    )
    project.write("manage.py", "from django.core import management\nmanagement.execute_from_command_line()")
    project.write("shop/__init__.py", "")
    project.write("shop/models.py", MODELS.format("null=True"))
    project.run("python manage.py makemigrations shop && python manage.py migrate")
    project.sql("insert into shop_account (balance) values (null)")
    for name in "shop/migrations/0002_protect.py", "shop/tests.py", "settings_test.py":
        project.write(name, django_on_mysql(FILES[name]) if mysql else None)
    project.write("shop/models.py", MODELS.format("default=100"))
    project.run(f"python manage.py makemigrations shop && {MIGRATE} {'--settings settings_test' if mysql else ''}")
    assert project.sql("select balance from shop_account") == 100
    project.assert_protected("shop_account")
    assert "Ran 2 tests" in project.run("python manage.py test --settings settings_test")


def alembic_project(folder, server):
    project = Project(folder, server)
    project.write("alembic.ini", "[alembic]\nscript_location = .")
    project.write("env.py", ALEMBIC_ENV + FILES["env.py"])
    # With its version table in place, Alembic has only read when the revision starts.
    project.sql("create table alembic_version (version_num varchar(32) primary key)")
    project.write("versions/protect.py")
    return project


@pytest.mark.parametrize("server", [POSTGRES, MARIADB], ids=["postgres", "mariadb"])
def test_alembic(server, tmp_path):
    project = alembic_project(tmp_path, server)
    backfill = FILES["versions/backfill.py"]
    if server == MARIADB:
        backfill = re.sub(r'".*"\)  # MySQL: (.*)', r'"\1")', backfill)
    project.write("versions/backfill.py", backfill)
    assert "No new upgrade operations" in project.run("python -m alembic upgrade head && python -m alembic check")
    assert project.sql("select balance from account") == 100
    project.assert_protected("account")


@pytest.mark.parametrize("autocommit", [False, True])
def test_alembic_decides_what_a_failure_undoes(autocommit, tmp_path):
    project, revision = alembic_project(tmp_path, POSTGRES), FILES["versions/protect.py"]
    if autocommit:
        revision = revision.replace("fencepost.migrate", "with op.get_context().autocommit_block(): fencepost.migrate")
    project.write("versions/protect.py", f"{revision}    1 / 0")
    assert "ZeroDivisionError" in project.run("! python -m alembic upgrade head")
    assert project.sql("select to_regnamespace('fencing') is not null") == autocommit


def rollback_project(folder):
    """The page's first example supplies the fixture `client`."""
    project = Project(folder, POSTGRES)
    [domain] = re.findall(r'(?:Grant|lease)\("(\w+)"', FILES["test_session.py"])
    with project.engine.connect() as db:
        fencepost.migrate(db, protect={"account": domain})
    fixtures, marker, test = FIRST_EXAMPLE.partition("def test_")
    project.write("conftest.py", fixtures)
    project.write("test_stale.py", f"import fencepost, psycopg, pytest\n{marker}{test}")
    return project


@pytest.mark.parametrize("file", ["test_session.py", "test_connection.py"], ids=["create_savepoint", "plain"])
def test_rollback_fixture(file, tmp_path):
    project = rollback_project(tmp_path)
    project.write(file)
    assert "1 passed" in project.run(f"{PYTEST} {file}")
    assert (project.sql("select sum(balance) from account"), project.sql("select count(*) from fencing.fence")) == (
        0,
        0,
    )


def test_create_savepoint_and_plain_share_a_database_with_a_test_that_commits(tmp_path):
    project, rolled_back = rollback_project(tmp_path), "test_session.py test_connection.py"
    for file in rolled_back.split():
        project.write(file)
    assert "3 passed" in project.run(f"{PYTEST} test_stale.py {rolled_back}")
    assert "3 passed" in project.run(f"{PYTEST} {rolled_back} test_stale.py")


def test_worker_of_the_adoption_guide(tmp_path):
    [code] = re.findall(r"^```python\n(.*?)^```$", (ROOT / "docs/guides/adopt.md").read_text(), re.M | re.S)
    project = Project(tmp_path, POSTGRES)
    project.sql("create table accounts as select 'adopted/7' as code, 0 as balance")
    with project.engine.connect() as db:
        fencepost.migrate(db, protect={"accounts": "adopted/7"})
    project.write("worker.py", WORKER.format(code))
    project.run(f"FENCEPOST_ENDPOINTS={ENDPOINTS} python worker.py")
    assert project.sql("select balance from accounts") == 10
