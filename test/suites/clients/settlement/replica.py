"""A replica of the settlement in Python's client. Its argument is the period in milliseconds."""

import sys
import time

import psycopg

import fencepost


def settle(lease: fencepost.Lease, run: fencepost.Run) -> None:
    time.sleep(0.1)
    with psycopg.connect() as db, fencepost.fenced(db, lease):
        if db.execute("insert into settlement values (%s) on conflict do nothing", [run.due_at]).rowcount == 1:
            db.execute("insert into payment values (%s, 'python')", [run.due_at])
    time.sleep(0.05)


with fencepost.Client() as client:
    client.schedule("jobs/settle", settle, every=int(sys.argv[1]) / 1000, ttl=3)
