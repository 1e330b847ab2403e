"""The guards reject a library that is too old for them, before they send anything."""

import psycopg
import pytest
import redis
import sqlalchemy
from databases import POSTGRES
from guard_libraries import engine
from sqlalchemy import orm

import fencepost

GRANT = fencepost.Grant("versions", 1, "fencepost:test", "first")


@pytest.mark.parametrize("connect", [sqlalchemy.Engine.connect, orm.Session])
def test_an_old_sqlalchemy_is_rejected(connect, monkeypatch):
    monkeypatch.setattr(sqlalchemy, "__version__", "1.4.54")
    with connect(engine(POSTGRES, False)) as db:
        with pytest.raises(fencepost.InvalidOptionsError, match=r"sqlalchemy 2\.0 or later, not 1\.4\.54"):
            fencepost.write(db, GRANT, [])
        assert not db.in_transaction()


def test_an_old_psycopg_is_rejected(monkeypatch):
    monkeypatch.setattr(psycopg, "__version__", "3.0.18")
    with psycopg.connect(POSTGRES) as db, pytest.raises(fencepost.InvalidOptionsError, match=r"psycopg 3\.1 or later"):
        fencepost.write(db, GRANT, [])


def test_an_old_redis_is_rejected(monkeypatch):
    monkeypatch.setattr(redis, "__version__", "5.2.1")
    with pytest.raises(fencepost.InvalidOptionsError, match=r"redis 5\.3 or later"):
        fencepost.RedisFence(redis.Redis())
