"""The synchronous API against real nodes."""

import asyncio
import math
import queue
import signal
import socket
import subprocess
import sys
import threading

import pytest
from support import ENDPOINTS, LIMIT, await_renewal, force_release, until

import fencepost


def test_a_block_holds_renews_and_releases(client, other, domain):
    with client.lease(domain, ttl=6, metadata={"job": "über"}) as lease:
        assert (lease.domain, lease.ttl, lease.holder, lease.issuer) == (domain, 6, "client", "fencepost:test")
        assert lease.cluster == "test"
        assert 0 < lease.remaining() <= 6 * 0.97
        info = other.get(domain).lease
        assert (info.token, info.holder, info.metadata) == (lease.token, "client", {"job": "über"})
        await_renewal(lease)
        assert other.verify(domain, lease.token)
    assert (lease.state, lease.is_held(), lease.remaining()) == ("released", False, 0)
    assert not other.verify(domain, lease.token)
    assert other.acquire(domain).token > lease.token


def test_an_exception_releases_the_lease(client, domain):
    with pytest.raises(KeyError), client.lease(domain):
        raise KeyError
    assert client.get(domain).lease is None


def test_a_held_domain_is_not_granted(client, other, domain):
    held = other.acquire(domain)
    assert client.try_acquire(domain) is None
    for wait, reason in [(0, "held"), (0.2, "wait_over")]:
        with pytest.raises(fencepost.NotGrantedError, match="'other' holds it") as caught:
            client.acquire(domain, wait=wait)
        assert (caught.value.reason, caught.value.current.token) == (reason, held.token)


def test_an_endless_wait_gets_the_released_domain(client, other, domain, pool):
    held = other.acquire(domain)
    waiting = pool.submit(client.acquire, domain, wait=math.inf)
    until(lambda: other.get(domain).queue_length == 1)
    held.release()
    assert waiting.result(LIMIT).token > held.token


def test_semaphore_slots(client, domain):
    assert {client.acquire(domain, slots=2).domain for _ in range(2)} == {f"{domain}#0", f"{domain}#1"}
    assert client.try_acquire(domain, slots=2) is None
    assert client.get(f"{domain}#1").lease is not None
    with pytest.raises(fencepost.NotGrantedError, match="slots_differ"):
        client.try_acquire(domain, slots=3)


def test_a_minimum_hold_outlasts_the_release(client, domain):
    client.acquire(domain, min_hold=600).release()
    assert client.get(domain).cool_down_left > 0
    with pytest.raises(fencepost.NotGrantedError, match="cool_down"):
        client.acquire(domain)


def test_the_cluster_rejects_a_short_ttl(client, domain):
    with pytest.raises(fencepost.ClusterError, match="ttl") as caught:
        client.acquire(domain, ttl=0.01)
    assert (caught.value.code, caught.value.retryable) == ("INVALID_REQUEST", False)


def test_a_loss_is_reported_in_every_way(client, domain):
    losses = queue.Queue()
    lease = client.acquire(domain, ttl=9)
    lease.on_lost(losses.put)
    assert not lease.wait_ended(0)
    force_release(lease)
    assert lease.wait_ended(LIMIT)
    lease.on_lost(losses.put)
    assert [losses.get(timeout=LIMIT).reason for _ in range(2)] == ["force_released"] * 2
    with pytest.raises(fencepost.LeaseLostError, match="by the test"):
        lease.check()
    with pytest.raises(fencepost.LeaseLostError), lease:
        pass
    assert lease.state == "lost"


def test_a_block_raises_a_loss_that_only_its_release_reveals(client, domain):
    with pytest.raises(fencepost.LeaseLostError, match="force_released"), client.lease(domain, ttl=3600) as lease:
        force_release(lease)


def test_close_releases_leases_and_ends_waits(client, other, domain, pool):
    lease = client.acquire(domain, ttl=3600)
    other.acquire(f"{domain}/2")
    waiting = pool.submit(client.acquire, f"{domain}/2", wait=math.inf)
    until(lambda: other.get(f"{domain}/2").queue_length == 1)
    client.close()
    assert isinstance(waiting.exception(LIMIT), fencepost.ClosedError)
    assert lease.state == "released"
    until(lambda: other.get(domain).lease is None)
    with pytest.raises(fencepost.ClosedError):
        client.get(domain)


def test_a_dead_endpoint_is_skipped_and_alone_is_unreachable(domain):
    with socket.socket() as dead:
        dead.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{dead.getsockname()[1]}"
        with fencepost.Client(address, call_timeout=0.3) as client, pytest.raises(fencepost.UnreachableError) as caught:
            client.acquire(domain)
        assert (caught.value.outcome, address in str(caught.value)) == ("not-done", True)
        # A client starts at a random endpoint.
        for _ in range(8):
            with fencepost.Client([address, ENDPOINTS]) as client, client.lease(domain) as lease:
                assert lease.is_held()


def test_elect_campaigns_again_after_a_loss(client, domain):
    tokens = []

    def lead(lease):
        tokens.append(lease.token)
        if len(tokens) < 3:
            force_release(lease)
        if len(tokens) == 1:
            raise fencepost.StaleTokenError("a successor has written", "stale")
        return len(tokens)

    assert client.elect(domain, lead) == 3
    assert tokens == sorted(set(tokens))
    assert client.get(domain).lease is None


def test_elect_ends_with_an_error_under_a_held_lease(client, domain):
    def lead(_):
        raise fencepost.StaleTokenError("the fence is ahead of the cluster", "stale")

    with pytest.raises(fencepost.StaleTokenError):
        client.elect(domain, lead)


class RecordingEvent(threading.Event):
    def __init__(self):
        super().__init__()
        self.readers = []

    def is_set(self):
        self.readers.append(threading.current_thread().name)
        return super().is_set()


@pytest.mark.parametrize("call", ["acquire", "group"])
def test_a_waiting_thread_sleeps_until_its_abort(other, domain, pool, call):
    other.acquire(domain)
    abort = RecordingEvent()
    # With this timeout, the caller's own check for a stalled client comes too late to notice the abort.
    with fencepost.Client(ENDPOINTS, call_timeout=5 * LIMIT) as client:
        if call == "acquire":
            waiting = pool.submit(client.acquire, domain, wait=600, abort=abort)
        else:
            waiting = pool.submit(client.group, f"{domain}/group", lambda *each: each[2].wait(), shards=1, abort=abort)
        until(lambda: abort.readers[-5:] == ["fencepost"] * 5)
        abort.set()
        error = waiting.exception(LIMIT)
    assert isinstance(error, fencepost.AbortedError) if call == "acquire" else error is None


def test_abort_ends_a_campaign(client, other, domain, pool):
    other.acquire(domain)
    abort = threading.Event()
    campaign = pool.submit(client.elect, domain, print, abort=abort)
    until(lambda: other.get(domain).queue_length == 1)
    abort.set()
    assert isinstance(campaign.exception(LIMIT), fencepost.AbortedError)
    until(lambda: other.get(domain).queue_length == 0)


def test_observe_leader(client, other, domain, pool):
    leaders = client.observe_leader(domain)
    assert next(leaders) is None
    change = pool.submit(next, leaders)
    other.acquire(f"{domain}/unrelated")
    lease = other.acquire(domain)
    assert change.result(LIMIT).token == lease.token
    change = pool.submit(next, leaders)
    lease.release()
    assert change.result(LIMIT) is None


def test_ctrl_c_withdraws_the_request_before_the_exit(node):
    node.script["Acquire"] = lambda *_: fencepost.v1.lease_pb2.AcquireResponse(queued={"position": 1})
    program = (
        "import fencepost, signal, sys; signal.signal(signal.SIGINT, signal.default_int_handler);"
        "fencepost.Client(sys.argv[1]).acquire('a', wait=600)"
    )
    with subprocess.Popen([sys.executable, "-c", program, node.address], stderr=subprocess.PIPE, text=True) as child:
        until(lambda: node.received["Acquire"])
        child.send_signal(signal.SIGINT)
        assert child.communicate(timeout=LIMIT)[1].endswith("\nKeyboardInterrupt\n")
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")


def test_a_program_exits_cleanly_with_a_held_lease_and_loads_no_driver(client, domain):
    program = (
        "import fencepost, sys; print(fencepost.Client(sys.argv[1]).acquire(sys.argv[2], ttl=600).token);"
        "assert not {'psycopg', 'psycopg2', 'pymysql', 'sqlalchemy', 'django'} & set(sys.modules)"
    )
    done = subprocess.run([sys.executable, "-c", program, ENDPOINTS, domain], capture_output=True, timeout=LIMIT)
    assert (done.returncode, done.stderr) == (0, b"")
    assert client.verify(domain, int(done.stdout))


@pytest.mark.parametrize("error", [fencepost.AbortedError, fencepost.LeaseLostError])
def test_an_interrupted_acquire_all_keeps_nothing(client, other, domain, pool, error):
    abort, busy = threading.Event(), other.acquire(f"{domain}/c")
    call = pool.submit(client.acquire_all, [f"{domain}/{name}" for name in "abc"], ttl=6, wait=600, abort=abort)
    until(lambda: other.get(busy.domain).queue_length)
    abort.set() if error is fencepost.AbortedError else force_release(other.get(f"{domain}/a").lease)
    assert isinstance(call.exception(LIMIT), error)
    until(lambda: [(each.domain, each.queue_length) for each in other.list(domain)] == [(busy.domain, 0)])


def test_an_async_block_releases_several_domains(other, domain):
    async def hold():
        async with fencepost.AsyncClient(ENDPOINTS) as client:
            async with client.leases([f"{domain}/b", domain, domain]) as (last, first, again):
                assert last.token > first.token == again.token
            assert not list(other.list(domain))

    asyncio.run(hold())
