"""Workers of table.ts. The arguments are the mistake, and "wrong" or "twin"."""

import contextlib
import sys
import time

import psycopg

import fencepost

mistake, wrong = sys.argv[1], sys.argv[2] == "wrong"
client, db = fencepost.Client(), psycopg.connect(autocommit=True)


def read():
    return db.execute("select balance from ledger where id = 0").fetchone()[0]


def pay(old):
    db.execute("update ledger set balance = %s, payments = payments + 1 where id = 0", [old + 10])


@contextlib.contextmanager
def fenced(lease):
    with db.transaction():
        fencepost.fence(db, lease)
        yield


guard = contextlib.nullcontext if wrong else fenced


def short_work(lease):
    with guard(lease):
        pay(read())


def earlier_transaction(lease):
    with fenced(lease):
        old = read()
    time.sleep(0.5)
    with fenced(lease):
        if not wrong:
            pay(old)
    if wrong:
        pay(old)


def lead(lease):
    while lease.is_held():
        with guard(lease):
            old = read()
        time.sleep(0.5)
        if lease.is_held():
            with guard(lease):
                pay(old)


while True:
    with contextlib.suppress(fencepost.LeaseLostError, fencepost.StaleTokenError):
        if mistake == "leader":
            client.elect("ledger", lead)
        else:
            with client.lease("ledger", wait=60) as held:
                {"short-work": short_work, "earlier-transaction": earlier_transaction}[mistake](held)
