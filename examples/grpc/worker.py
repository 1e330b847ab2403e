"""Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second."""

import asyncio
import os
import signal
import socket
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import psycopg

from cluster import Cluster, MixedClustersError
from lease import Lease, LeaseLostError, NotGrantedError, hold

ENDPOINTS = os.environ.get("FENCEPOST_ENDPOINTS", "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103").split(",")
HOLDER = f"{socket.gethostname()}/pid-{os.getpid()}"
STALE_TOKEN = "FT001"
# The server has ended the session at the limit of its transaction. PostgreSQL 17 added the second code.
TIME_LIMIT = ("25P03", "25P04")


@asynccontextmanager
async def fenced(db: psycopg.AsyncConnection, lease: Lease) -> AsyncIterator[None]:
    """Runs a block in a transaction, which fails if the database has accepted a higher token."""
    async with db.transaction():
        # A worker that pauses in the transaction would block the next holder, so the limit ends its session after 3 s.
        await db.execute(
            "select fencing.advance(%s, %s, %s, %s), fencing.limit_transaction(3000)",
            (lease.domain, lease.token, lease.issuer, lease.incarnation),
        )
        yield


async def work(db: psycopg.AsyncConnection, lease: Lease, steps: int) -> bool:
    """Returns whether every step was written."""
    try:
        async with fenced(db, lease):
            pass  # An empty block raises the fence, which locks earlier holders out at once.
        for step in range(1, steps + 1):
            lease.check()
            print(f"step {step} under token {lease.token}", flush=True)
            await asyncio.sleep(1)  # Your work. A pause can follow any check of the lease, so the database decides.
            async with fenced(db, lease):
                await db.execute(
                    "insert into ledger (domain, token, worker, step) values (%s, %s, 'grpc', %s)",
                    (lease.domain, lease.token, step),
                )
    except psycopg.Error as error:
        if error.sqlstate in TIME_LIMIT:
            raise LeaseLostError from error
        if error.sqlstate != STALE_TOKEN:
            raise
        print(f"refused by the database: token {lease.token} is stale", flush=True)
        return False
    return True


async def run(domain: str, steps: int) -> int:
    """Returns the exit code."""
    print(f"waiting for {domain}", flush=True)
    try:
        async with (
            await psycopg.AsyncConnection.connect(autocommit=True) as db,
            Cluster(ENDPOINTS) as cluster,
            hold(cluster, domain, holder=HOLDER, ttl_ms=6_000, wait_ms=600_000) as lease,
        ):
            await db.set_isolation_level(psycopg.IsolationLevel.READ_COMMITTED)
            is_done = await work(db, lease, steps)
            lease.check()
            print(f"releasing {domain}", flush=True)
            return 0 if is_done else 3
    except LeaseLostError:
        print(f"lost {domain}", flush=True)
        return 3
    except (NotGrantedError, MixedClustersError) as error:
        print(f"not granted: {error}", file=sys.stderr)
        return 1


async def main(args: list[str]) -> int:
    if len(args) != 2 or not args[1].isdecimal():
        print("usage: worker.py DOMAIN STEPS", file=sys.stderr)
        return 2
    # A signal cancels the task, which then withdraws its request or releases its lease.
    task = asyncio.create_task(run(args[0], int(args[1])))
    for stop in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(stop, task.cancel)
    try:
        return await task
    except asyncio.CancelledError:
        return 1


if __name__ == "__main__":
    sys.exit(asyncio.run(main(sys.argv[1:])))
