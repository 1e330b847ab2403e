"""Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second."""

import contextlib
import os
import sys
import time

import psycopg2

from lease import NotGranted, acquire

ENDPOINTS = os.environ.get("FENCEPOST_ENDPOINTS", "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103").split(",")
TTL_MS = 6_000
WAIT_MS = 600_000
STALE = "FT001"


@contextlib.contextmanager
def guarded(db, lease):
    """Opens a transaction that fails with STALE if the database has seen a higher token (rule 5)."""
    with db, db.cursor() as cursor:
        # Use one statement, so that a paused worker never holds the fence's lock without a time limit.
        cursor.execute(
            "select fencing.advance(%s, %s, %s, %s), fencing.limit_transaction(%s)",
            (lease.domain, lease.token, lease.issuer, lease.incarnation, TTL_MS),
        )
        yield cursor


def work(db, lease, steps):
    """Returns whether every step was written."""
    try:
        with guarded(db, lease):
            pass  # Raise the fence before any read, to lock out earlier holders.
        for step in range(1, steps + 1):
            if not lease.is_held():
                return False
            print(f"step {step} under token {lease.token}")
            time.sleep(1)  # Your work. A pause can follow any check of the lease, so the database decides.
            with guarded(db, lease) as cursor:
                cursor.execute(
                    "insert into ledger (domain, token, worker, step) values (%s, %s, 'python', %s)",
                    (lease.domain, lease.token, step),
                )
        return True
    except psycopg2.Error as error:
        if error.pgcode != STALE:
            raise
        print(f"refused by the database: token {lease.token} is stale")
        return False


def main(args):
    """Returns the exit code."""
    if len(args) != 2 or not args[1].isdecimal():
        print("usage: worker.py DOMAIN STEPS", file=sys.stderr)
        return 2
    domain, steps = args[0], int(args[1])
    print(f"waiting for {domain}")
    try:
        with contextlib.closing(psycopg2.connect("")) as db, acquire(ENDPOINTS, domain, TTL_MS, WAIT_MS) as lease:
            done = work(db, lease, steps)
            print("releasing" if lease.is_held() else "lost", domain)
            return 0 if done else 3
    except NotGranted as error:
        print(f"not granted: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main(sys.argv[1:]))
