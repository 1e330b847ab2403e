"""Scenarios that fork. Each runs in its own interpreter, so that no child runs the rest of pytest."""

import asyncio
import ctypes
import multiprocessing
import os
import pickle
import signal
import socket
import sys
import threading
import time
from pathlib import Path

import pytest
from support import ENDPOINTS, LIMIT, SERVERS, await_renewal, until

import fencepost
from fencepost import _pipeline_channel, _pipeline_stream

# Each fork then meets an open stream.
_pipeline_channel._LONE_CALLS = 0
DOMAIN = sys.argv[2]
client = fencepost.Client(ENDPOINTS)


def fork():
    pid = os.fork()
    if pid == 0:
        signal.alarm(LIMIT)
    return pid


def join(pid):
    assert os.waitpid(pid, 0)[1] == 0


def hold_briefly(name):
    with client.lease(f"{DOMAIN}/{name}") as lease:
        assert lease.holder.endswith(f"/pid-{os.getpid()}")
        return lease.token


def child_leaves_the_block():
    """The child releases, closes and exits through the interpreter's shutdown."""
    lost = threading.Event()
    with client, client.lease(DOMAIN, ttl=9) as lease:
        lease.on_lost(lambda _: lost.set())
        if (pid := fork()) == 0:
            assert (lease.is_held(), lease.remaining(), lease.state, lease.wait_ended()) == (False, 0, "lost", True)
            with pytest.raises(fencepost.LeaseLostError, match="forked"):
                lease.check()
            with pytest.raises(fencepost.LeaseLostError):
                fencepost.fence(None, lease)
            lease.release()
            assert client.try_acquire(DOMAIN) is None
            hold_briefly("inherited")

            async def with_new_client():
                async with fencepost.AsyncClient(ENDPOINTS) as new, new.lease(f"{DOMAIN}/new"):
                    pass

            asyncio.run(with_new_client())
            assert not lost.is_set()
            sys.exit(0)
        join(pid)
        await_renewal(lease)
        assert client.verify(DOMAIN, lease.token)


def lifeline_belongs_to_the_parent():
    """The holder forks and then keeps the GIL beyond its grace. Its later death counts although its child lives."""
    terms = {"ttl": 600, "crash_grace": 1}
    client.acquire(f"{DOMAIN}/witness", **terms)
    reader, writer = os.pipe()
    if (holder := fork()) == 0:
        lease = client.acquire(DOMAIN, **terms)
        if fork() == 0:
            os.close(writer)
            os.read(reader, 1)
            os._exit(0)
        ctypes.PyDLL(None).usleep(1_800_000)
        assert client.verify(DOMAIN, lease.token)
        assert not lease.in_jeopardy()
        os.kill(os.getpid(), signal.SIGKILL)
    assert os.waitpid(holder, 0)[1] == signal.SIGKILL
    client.acquire(DOMAIN, wait=LIMIT / 2)
    assert client.get(f"{DOMAIN}/witness").lease


def child_outlives_its_parent():
    """The parent dies without a release, and the lease expires although the child uses the inherited client."""
    token = client.acquire(DOMAIN, ttl=3).token
    if fork() != 0:
        os._exit(0)
    assert client.acquire(DOMAIN, wait=LIMIT).token > token


def forks_during_calls():
    lease = client.acquire(DOMAIN)
    granted, seen = [], []
    leaders = client.observe_leader(DOMAIN)
    next(leaders)
    threads = [
        threading.Thread(target=lambda: granted.append(client.acquire(DOMAIN, wait=LIMIT))),
        threading.Thread(target=lambda: seen.append(next(leaders))),
    ]
    for thread in threads:
        thread.start()
    for number in range(2):
        until(lambda: client.get(DOMAIN).queue_length == 1)
        if (pid := fork()) == 0:
            hold_briefly(number)
            sys.exit(0)
        join(pid)
    lease.release()
    for thread in threads:
        thread.join()
    assert granted[0].token > lease.token
    assert len(seen) == 1


def fork_with_an_idle_stream():
    _pipeline_stream._IDLE = LIMIT
    for _ in range(3):
        hold_briefly("parent")
        if (pid := fork()) == 0:
            hold_briefly("child")
            os._exit(0)
        join(pid)


def fork_with_a_silent_node():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with pytest.raises(fencepost.UnreachableError):
            fencepost.Client(f"127.0.0.1:{silent.getsockname()[1]}", call_timeout=0.2).get(DOMAIN)
        if (pid := fork()) == 0:
            hold_briefly("child")
            os._exit(0)
        join(pid)


def child_keeps_its_lease():
    """The child holds a lease over TLS while it forks a grandchild."""
    client.get(DOMAIN)
    if (pid := fork()) == 0:
        home = Path(SERVERS["secrets"])
        tls = fencepost.Tls(ca_file=home / "certs/app/ca.pem")
        secure = fencepost.Client(SERVERS["tls"], tls=tls, bearer_token_file=home / "holder.token")
        with secure.lease(DOMAIN) as lease:
            if (grandchild := fork()) == 0:
                assert not lease.is_held()
                assert secure.verify(DOMAIN, lease.token)
                os._exit(0)
            join(grandchild)
            await_renewal(lease)
            with pytest.raises(fencepost.ClusterError, match="PERMISSION_DENIED"):
                secure.get("elsewhere")
        os._exit(0)
    join(pid)


def sockets():
    return {each.stat().st_ino for each in Path("/dev/fd").iterdir() if each.is_socket()}


def child_has_no_socket_of_its_parent():
    """The parent keeps its connection. A copy in the child would hide the parent's death from the node."""
    others = sockets()
    with fencepost.Client(ENDPOINTS) as single, single.lease(DOMAIN):
        before = sockets()
        if (pid := fork()) == 0:
            assert sockets() == others
            sys.exit(0)
        join(pid)
        single.get(DOMAIN)
        assert sockets() == before != others
    assert sockets() == others


def process_pools():
    with client.lease(DOMAIN) as lease:
        with pytest.raises(TypeError):
            pickle.dumps(lease)
        for method in ("fork", "spawn"):
            with multiprocessing.get_context(method).Pool(2) as pool:
                assert min(pool.map(hold_briefly, range(6))) > lease.token
                with pytest.raises(fencepost.NotGrantedError, match="held"):
                    pool.apply(client.acquire, [DOMAIN])
        assert client.verify(DOMAIN, lease.token)


def is_asleep(engine):
    return sys._current_frames()[engine.ident].f_code.co_name == "wait"


def is_distant(timer):
    return timer.when() > time.monotonic() + 1


def fork_without_handlers():
    hold_briefly("parent")
    # The child of such a fork hangs if another thread was waiting for the interpreter's lock. The end of the stream and
    # each timer still wake the engine, so it must have handled them.
    until(lambda: len(sys._current_frames()) == 2)
    [engine] = set(threading.enumerate()) - {threading.current_thread()}
    loop = client._engine()._loop
    until(lambda: is_asleep(engine) and not loop.poller._woken and all(map(is_distant, list(loop._scheduled))))
    if (pid := ctypes.PyDLL(None).fork()) == 0:
        signal.alarm(LIMIT)
        hold_briefly("child")
        os._exit(0)
    join(pid)


def foreign_channel():
    import grpc

    with grpc.insecure_channel(ENDPOINTS) as channel:
        # gRPC's own fork handlers can crash the child while `channel_ready_future` watches a channel.
        channel.unary_unary("/fencepost.v1.ClusterService/GetStatus")(b"", LIMIT)
        if (pid := fork()) == 0:
            hold_briefly("child")
            os._exit(0)
        join(pid)


def child_resumes_a_watch_and_joins_a_group():
    done, watch = threading.Event(), client.observe(f"{DOMAIN}/members/")
    next(watch)
    changes = (type(change) for each in watch for change in each.changes)
    worker = threading.Thread(target=lambda: client.group(DOMAIN, lambda *_: None, shards=2, abort=done))
    worker.start()
    until(lambda: client.get(f"{DOMAIN}/shards#1").lease)
    if (pid := fork()) == 0:
        client.group(DOMAIN, lambda *_: done.set(), shards=2, abort=done)
    assert [next(changes) for _ in range(3)] == [fencepost.Granted, fencepost.Granted, fencepost.Ended]
    if pid == 0:
        sys.exit(0)
    join(pid)
    done.set()
    worker.join()


if __name__ == "__main__":
    globals()[sys.argv[1]]()
    print("passed")
