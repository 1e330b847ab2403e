"""A Celery worker that applies each payment once, and only one payment of an account at a time."""

import functools
import json
import os
import random
import time
from typing import Any, TypedDict

import redis
from celery import Celery, Task
from psycopg_pool import ConnectionPool

import fencepost

READ_BALANCE = "select balance from entries where domain = %s order by position desc limit 1"
RECORD_JOB = "insert into applied_jobs (domain, id) values (%s, %s) on conflict do nothing"
ADD_ENTRY = "insert into entries (domain, payment, amount, balance) values (%s, %s, %s, %s)"

REDIS_URL = os.environ.get("REDIS_URL", "redis://127.0.0.1:6379")
# A sorted set in Redis with each payment that is not yet applied, and the time of its last attempt.
UNPAID = "unpaid"
LOST_AFTER_SECONDS = 60

client = fencepost.Client()
broker = redis.Redis.from_url(REDIS_URL, decode_responses=True)
app = Celery("tasks", broker=REDIS_URL)
app.conf.update(
    worker_concurrency=4,
    worker_prefetch_multiplier=1,
    broker_transport_options={
        # The tasks of a dead worker return after this many seconds. Keep it above a task's delay plus its work.
        "visibility_timeout": 30,
        # By default, a worker looks for such tasks only every 100 s, and its death can block that search for 300 s.
        "unacked_restore_throttle": 1,
        "unacked_mutex_expire": 30,
    },
    beat_schedule={"resend": {"task": "tasks.resend_lost", "schedule": 10}},
    # This scheduler keeps no file, so every worker can run one.
    beat_scheduler="celery.beat.Scheduler",
)


class Payment(TypedDict):
    """The producer chooses the id, so a payment keeps it even if it is enqueued twice."""

    id: str
    account: str
    amount: int


@functools.cache
def pool() -> ConnectionPool:
    """Opens the pool at its first use, because forked processes must not share a connection."""
    return ConnectionPool(min_size=1, open=True, kwargs={"autocommit": True})


def remember(payment: Payment) -> None:
    broker.zadd(UNPAID, {json.dumps(payment, sort_keys=True): time.time()})


def forget(payment: Payment) -> None:
    broker.zrem(UNPAID, json.dumps(payment, sort_keys=True))


def submit(payment: Payment) -> None:
    remember(payment)
    pay.delay(payment)


@app.task
def resend_lost() -> None:
    """Celery can lose a message when a worker is killed, or when Redis restarts."""
    if broker.llen("celery"):
        return  # An old payment may only be waiting in this backlog.
    for text in broker.zrangebyscore(UNPAID, 0, time.time() - LOST_AFTER_SECONDS):
        submit(json.loads(str(text)))


@app.task(bind=True, acks_late=True, reject_on_worker_lost=True, max_retries=None)
def pay(task: Task[Any, None], payment: Payment) -> None:
    domain = fencepost.encode_domain(f"accounts/{payment['account']}")
    try:
        remember(payment)
        with client.lease(domain, ttl=3, wait=0.25) as lease:
            apply(payment, lease)
        forget(payment)
    except Exception as error:
        # The account is busy, the lease was lost, or a server has a problem. A delay makes room for other accounts.
        raise task.retry(exc=error, countdown=random.uniform(1, 5)) from error


def apply(payment: Payment, lease: fencepost.Lease) -> None:
    with pool().connection() as db, fencepost.fenced(db, lease):
        (balance,) = db.execute(READ_BALANCE, [lease.domain]).fetchone() or (0,)
    time.sleep(0.05)  # Your work. It can run twice, so it must have no effect of its own.
    with pool().connection() as db, fencepost.fenced(db, lease):
        recorded = db.execute(RECORD_JOB, [lease.domain, payment["id"]])
        if recorded.rowcount == 0:
            return  # An earlier delivery has applied this payment.
        db.execute(ADD_ENTRY, [lease.domain, payment["id"], payment["amount"], balance + payment["amount"]])
