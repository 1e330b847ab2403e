"""Failures, delays and interrupts in a group. The conformance suite covers joins and leaves."""

import asyncio
import queue
import signal
import threading
from concurrent.futures import Future

import pytest
from support import ENDPOINTS, LIMIT, force_release, operate, until

import fencepost


@pytest.fixture
def join(client, domain, pool):
    """Starts a worker. Returns its running leases by shard, and a function that makes it leave."""

    def join(on_start=lambda _: None, **options):
        running, abort = {}, threading.Event()

        def work(shard, lease, stop):
            on_start(shard)
            running[shard] = lease
            stop.wait(LIMIT)
            del running[shard]

        call = pool.submit(client.group, domain, work, abort=abort, **options)
        return running, lambda: abort.set() or call.result(LIMIT)

    return join


def test_failed_work_restarts_and_stuck_work_loses_its_shard(client, domain):
    tokens, errors, abort, unblock = [], [], threading.Event(), threading.Event()

    def work(_, lease, stop):
        tokens.append(lease.token)
        if len(tokens) == 1:
            raise KeyError
        abort.set()
        unblock.wait(LIMIT)

    client.group(domain, work, shards=1, abort=abort, stop_timeout=0.05, on_error=lambda *each: errors.append(each))
    assert not list(client.list(domain))
    unblock.set()
    assert tokens == [tokens[0]] * 2
    assert [(type(error), shard) for error, shard in errors] == [(KeyError, 0), (TimeoutError, 0)]


def test_work_that_returns_after_the_abort_is_not_early(client, domain, caplog):
    abort = threading.Event()
    client.group(domain, lambda *_: abort.set(), shards=1, abort=abort)
    assert not [each for each in caplog.messages if domain in each]


def test_on_error_may_leave_its_report_to_a_future(client, domain):
    abort, report = threading.Event(), Future()
    client.group(domain, lambda *_: 1 / 0, shards=1, abort=abort, on_error=lambda *_: abort.set() or report)
    assert not report.cancelled()


def test_an_error_of_on_error_ends_the_worker(client, domain):
    with pytest.raises(KeyError):
        client.group(domain, lambda *_: 1 / 0, shards=3, on_error=lambda *_: {}[0])
    assert not list(client.list(domain))
    with pytest.raises(fencepost.InvalidOptionsError, match="semaphore delete"):
        client.group(domain, print, shards=4)


@pytest.mark.parametrize("ended", ["shards", "members", "by the work"])
def test_the_work_starts_under_a_new_lease_after_a_lease_has_ended(client, domain, pool, ended):
    started = queue.SimpleQueue()
    call = pool.submit(client.group, domain, lambda _, *rest: started.put(rest), shards=1, ttl=6)
    old, old_stop = started.get(timeout=LIMIT)
    old.release() if ended == "by the work" else force_release(next(client.list(f"{domain}/{ended}")).lease)
    new, new_stop = started.get(timeout=LIMIT)
    assert (new.token > old.token, old_stop.is_set(), new_stop.is_set()) == (True, True, False)
    client.close()
    assert isinstance(call.exception(LIMIT), fencepost.ClosedError)
    assert new_stop.is_set()


def test_shards_wait_for_a_replacement_during_the_delay(other, domain, join):
    # A real worker would take all shards while it is alone, so the older member is only a lease.
    older = other.acquire(f"{domain}/members/older", metadata={"member": "older", "shards": "4"})
    starts = []
    patient, _ = join(starts.append, shards=4, rebalance_delay=3600)
    until(lambda: len(patient) == 2)
    freed = set(range(4)) - set(patient)
    older.release()
    replacement, _ = join(shards=4, rebalance_delay=3600)
    until(lambda: set(replacement) == freed)
    assert len(starts) == 2


def test_a_slot_of_a_grown_semaphore_is_no_shard(other, domain, join):
    taken = other.acquire(f"{domain}/shards", slots=2)
    grown = operate("ChangeSemaphore", name=f"{domain}/shards", action="SEMAPHORE_ACTION_GROW", slots=3)
    assert grown["outcome"] == "SEMAPHORE_OUTCOME_DONE"
    watch = other.observe(f"{domain}/shards#2")
    next(watch)
    running, _ = join(shards=2)
    until(lambda: any(isinstance(change, fencepost.Ended) for change in next(watch).changes))
    taken.release()
    until(lambda: set(running) == {0, 1})


def test_ctrl_c_releases_a_shard_after_its_work(client, domain):
    held = []

    def work(_, lease, stop):
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
        stop.wait(LIMIT)
        until(lambda: not list(client.list(f"{domain}/members/")))
        held.append(client.verify(lease.domain, lease.token))

    signal.signal(signal.SIGINT, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):
        client.group(domain, work, shards=1, stop_timeout=LIMIT)
    assert (held, list(client.list(domain))) == ([True], [])


def test_a_cancellation_releases_a_shard_after_its_work(other, domain):
    seen = []

    async def run():
        async def work(_, lease):
            worker.cancel()
            try:
                await asyncio.Future()
            finally:
                seen.append(await client.verify(lease.domain, lease.token))

        async with fencepost.AsyncClient(ENDPOINTS) as client:
            options = {"shards": 1, "stop_timeout": LIMIT, "on_error": lambda error, _: seen.append(error)}
            worker = asyncio.create_task(client.group(domain, work, **options))
            await asyncio.wait([worker], timeout=LIMIT)
            assert (worker.cancelled(), seen, list(other.list(domain))) == (True, [True], [])

    asyncio.run(run())
