"""Signal handlers, a close during the work, and event loops that end too early."""

import asyncio
import math
import signal
import subprocess
import sys
import threading

import pytest
from scripted import granted
from support import LIMIT, until

import fencepost
from fencepost import _times

# A trace function runs between two lines of the main thread, as a signal handler does.
AT_EACH_LINE = """
import faulthandler, itertools, sys, fencepost
address, interrupted, action = sys.argv[1:]
for target in itertools.count():
    faulthandler.dump_traceback_later(60, exit=True)
    client = fencepost.Client(address)
    lease, lines = client.acquire("a", ttl=3600), itertools.count()
    def trace(frame, event, _):
        if frame.f_code.co_filename.endswith(("_lease.py", "_holding.py", "_threads.py")):
            if event == "line" and next(lines) == target:
                client.close() if action == "close" else lease.release()
                assert lease.state == "released"
            return trace
    sys.settrace(trace)
    lease.wait_ended(0) if interrupted == "wait_ended" else lease._holding.mark_released()
    sys.settrace(None)
    client.close()
    if next(lines) <= target:
        break
assert target > 5
"""


@pytest.mark.parametrize("case", [("wait_ended", "close"), ("wait_ended", "release"), ("release", "close")], ids=str)
def test_a_handler_can_end_a_lease_at_any_line(node, case):
    done = subprocess.run([sys.executable, "-c", AT_EACH_LINE, node.address, *case], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


SLOW_HANDLER = """
import signal, sys, time, fencepost
with fencepost.Client(sys.argv[1]) as client:
    lease = client.acquire("a", ttl=3600)
    signal.signal(signal.SIGALRM, lambda *_: time.sleep(0.3))
    signal.setitimer(signal.ITIMER_REAL, 0.1)
    assert not lease.wait_ended(0.2)
"""


def test_a_wait_ends_if_its_time_runs_out_in_a_handler(node):
    subprocess.run([sys.executable, "-c", SLOW_HANDLER, node.address], check=True, timeout=LIMIT)


def test_release_and_close_return_while_the_engine_is_blocked(node, pool, monkeypatch):
    monkeypatch.setattr(_times, "CLOSE_CLEANUP", 0.1)
    client, unblock = fencepost.Client(node.address), threading.Event()
    lease = client.acquire("a", ttl=3600)
    client._engine().call_timeout = 0.1
    client._engine().post(unblock.wait)
    try:
        pool.submit(lease.release).result(LIMIT)
        pool.submit(client.close).result(LIMIT)
    finally:
        unblock.set()
    until(lambda: node.received["Release"])


def test_every_wait_ends_while_the_engine_is_blocked(node, pool, monkeypatch):
    monkeypatch.setattr(_times, "CLOSE_CLEANUP", 0.1)
    client, other, unblock = fencepost.Client(node.address), fencepost.AsyncClient(node.address), threading.Event()
    leases = client.acquire("a", ttl=3), asyncio.run(other.acquire("b", ttl=3))
    for engine in (client._engine(), other._engine()):
        engine.call_timeout = 0.1
        engine.post(unblock.wait)
    try:
        ends = pool.submit(leases[0].wait_ended), pool.submit(asyncio.run, leases[1].wait_ended())
        for call in (lambda: client.acquire("c", wait=math.inf), lambda: asyncio.run(other.get("c"))):
            with pytest.raises(fencepost.UnreachableError, match="thread has not run"):
                pool.submit(call).result(LIMIT)
        assert all(end.result(LIMIT) for end in ends)
        pool.submit(asyncio.run, other.close()).result(LIMIT)
    finally:
        unblock.set()


@pytest.mark.parametrize("end", ["release", "loss"])
def test_a_dropped_client_closes_after_its_last_lease(node, suspend, end):
    lease = fencepost.Client(node.address).acquire("a", ttl=600, cool_down=1)
    suspend(300)
    until(lambda: lease.remaining() > 400)
    lease.release() if end == "release" else suspend(600)
    assert lease._engine.closed.wait(LIMIT)
    assert bool(node.received["Release"]) == (end == "release")


def test_a_dropped_idle_client_closes(node):
    client = fencepost.Client(node.address)
    client.get("a")
    closed = client._engine().closed
    del client
    assert closed.wait(LIMIT)


@pytest.mark.parametrize("collected", [True, False])
def test_a_grant_for_a_closed_loop_is_withdrawn(node, collected):
    closed = threading.Event()
    node.script["Acquire"] = lambda request, _: closed.wait(LIMIT) and granted(request)
    client, loop = fencepost.AsyncClient(node.address), asyncio.new_event_loop()
    task = loop.create_task(client.acquire("a", ttl=3600, wait=600))
    loop.run_until_complete(asyncio.sleep(0))
    until(lambda: node.received["Acquire"])
    loop.close()
    task.get_coro().close() if collected else closed.set()
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")
    closed.set()
    asyncio.run(client.close())


def close_and_wait(client, lease):
    client.close()
    assert lease.wait_ended(LIMIT)


def test_a_close_during_a_block_is_an_error(scripted):
    with pytest.raises(fencepost.ClosedError), scripted.lease("a") as lease:
        close_and_wait(scripted, lease)
    assert lease.state == "released"


def test_a_close_after_the_release_is_no_error(scripted):
    with scripted.lease("a") as lease:
        lease.release()
        scripted.close()
    assert lease.state == "released"


@pytest.mark.parametrize("checks", [True, False])
def test_a_close_during_a_term_ends_the_election(scripted, checks):
    def lead(lease):
        close_and_wait(scripted, lease)
        if checks:
            lease.check()

    with pytest.raises(fencepost.ClosedError):
        scripted.elect("a", lead)


def test_a_close_during_an_async_block_is_an_error(node):
    async def work():
        client = fencepost.AsyncClient(node.address)
        async with client.lease("a"):
            await client.close()

    with pytest.raises(fencepost.ClosedError):
        asyncio.run(work())


def test_a_handler_stops_the_work_of_the_group_that_it_interrupts(client, domain):
    def work(_shard, _lease, stop):
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        stop.wait()
        stopped.set()

    def handle(*_):
        client.close()
        assert stopped.wait(LIMIT)

    stopped, previous = threading.Event(), signal.signal(signal.SIGUSR1, handle)
    try:
        with pytest.raises(fencepost.ClosedError):
            client.group(domain, work, shards=1)
    finally:
        signal.signal(signal.SIGUSR1, previous)


def test_a_loss_cancels_an_async_block_on_request(node, suspend):
    async def block(client):
        async with client.leases(["a", "b"], ttl=600, cancel_on_loss=True):
            suspend(600)
            await asyncio.Future()

    async def work():
        async with fencepost.AsyncClient(node.address) as client:
            with pytest.raises(fencepost.LeaseLostError):
                await block(client)
            # Neither the second loss nor a release may cancel the code that follows.
            async with client.lease("c", cancel_on_loss=True) as lease:
                await lease.release()
                await client.get("c")

    asyncio.run(asyncio.wait_for(work(), LIMIT))
