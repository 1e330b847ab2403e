"""A connection that has become read-only. test/guard/fenced/switchover.ts covers the pools of SQLAlchemy."""

import asyncpg
import psycopg
import pytest
from databases import POSTGRES
from guard_support import in_loop, opened

import fencepost

pytestmark = pytest.mark.usefixtures("tables")

READ_ONLY = "set default_transaction_read_only = on"
INSERT = ["insert into notes values (0)"]


@in_loop
async def test_a_pool_of_asyncpg_replaces_it(lease):
    async with asyncpg.create_pool(POSTGRES, min_size=1, max_size=1) as pool:
        async with pool.acquire() as db:
            first = db.get_server_pid()
            await db.execute(READ_ONLY)
            with pytest.raises(asyncpg.ReadOnlySQLTransactionError):
                await fencepost.write_async(db, lease, INSERT)
        assert await pool.fetchval("select pg_backend_pid()") != first


@in_loop
async def test_django_connects_again(lease):
    async with opened("django", POSTGRES) as db:
        # The first rejection comes from the raise, and the second from the work.
        for _ in range(2):
            await db.sql(READ_ONLY)
            with pytest.raises(Exception, match="read-only"):
                await db.write(lease, INSERT)
            assert await db.write(lease, INSERT) == [1]


@pytest.mark.parametrize("pooled", [True, False])
def test_psycopg_closes_it_only_for_a_pool(pooled, lease):
    with psycopg.connect(POSTGRES, autocommit=True) as db:
        db._pool = object() if pooled else None
        db.execute(READ_ONLY)
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            fencepost.write(db, lease, INSERT)
        assert db.closed == pooled
