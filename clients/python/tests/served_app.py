"""The application of test_servers.py. It makes a call while it loads, which may be before the server's fork."""

import os

import celery.signals
from support import ENDPOINTS, LIMIT

import fencepost

DOMAIN = os.environ["DOMAIN"]
client = fencepost.Client(ENDPOINTS)
with client.lease(f"{DOMAIN}/migrations", wait=LIMIT):
    pass

tasks = celery.Celery(broker="memory://")


@tasks.task
def work():
    """Holds one lease while it waits for another, and leaves the first to the idle worker."""
    kept = client.acquire(f"{DOMAIN}/kept", ttl=4)
    with client.lease(f"{DOMAIN}/busy", wait=LIMIT):
        kept.check()
    client.acquire(f"{DOMAIN}/done")


@celery.signals.worker_ready.connect
def enqueue(**_):
    work.delay()


def application(_, start_response):
    work()
    start_response("200 OK", [])
    return [b"done"]
