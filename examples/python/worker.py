"""Acquires the lease on DOMAIN and writes STEPS rows to the ledger, one a second."""

import logging
import sys
import time

import psycopg

import fencepost


def work(db, lease, steps):
    """Returns whether every step was written."""
    try:
        with fencepost.fenced(db, lease):
            pass  # An empty block raises the fence, which locks earlier holders out at once.
        for step in range(1, steps + 1):
            if not lease.is_held():
                return False
            print(f"step {step} under token {lease.token}")
            time.sleep(1)  # Your work. A pause can follow any check of the lease, so the database decides.
            with fencepost.fenced(db, lease):
                db.execute(
                    "insert into ledger (domain, token, worker, step) values (%s, %s, 'python', %s)",
                    (lease.domain, lease.token, step),
                )
        return True
    except fencepost.StaleTokenError:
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
        with (
            psycopg.connect(autocommit=True) as db,
            fencepost.Client() as client,
            client.lease(domain, ttl=6, wait=600) as lease,
        ):
            done = work(db, lease, steps)
            lease.check()
            print(f"releasing {domain}")
            return 0 if done else 3
    except fencepost.LeaseLostError, fencepost.WorkTimeoutError:
        print(f"lost {domain}")
        return 3
    except (fencepost.NotGrantedError, fencepost.InvalidOptionsError) as error:
        print(f"not granted: {error}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    # This worker reports a loss itself, so the package's warning would repeat it. Keep the warnings in a real program.
    logging.getLogger("fencepost").setLevel(logging.ERROR)
    sys.exit(main(sys.argv[1:]))
