"""Batches, bursts and the end of a stream."""

import asyncio
import math
import threading

import grpc
import pytest
from scripted import abort, fail, granted
from support import ENDPOINTS, LIMIT, await_renewal, until

import fencepost
from fencepost import _engine, _pipeline_stream, _retry, _times
from fencepost._window import Window
from fencepost.v1 import lease_pb2 as pb


async def burst(client, domains, **options):
    """Starts acquires that reach the engine together."""
    posted = threading.Event()
    client._engine().post(posted.wait)
    acquires = [asyncio.create_task(client.acquire(domain, **options)) for domain in domains]
    await asyncio.sleep(0)
    posted.set()
    return acquires


def acquire_all(address, domains, **options):
    async def run():
        async with fencepost.AsyncClient(address) as client:
            return await asyncio.gather(*await burst(client, domains, ttl=3600, **options))

    return asyncio.run(run())


def test_a_burst_shares_its_messages_and_its_first_reads(node):
    domains = [f"d{number}" for number in range(100)]
    assert [lease.domain for lease in acquire_all(node.address, domains)] == domains
    assert len(node.received["Get"]) < 50
    assert max(map(len, node.batches)) > 50


def test_a_real_node_takes_a_burst_of_large_requests_and_the_close_releases_all(domain, other, monkeypatch):
    # A close gives up on a node that stalls, as one on a busy machine may.
    monkeypatch.setattr(_times, "CLOSE_CLEANUP", LIMIT)
    domains = [f"{domain}/{number}" for number in range(600)]
    acquire_all(ENDPOINTS, domains, metadata={"a": "b" * 4000})
    assert not any(other.get(each).lease for each in domains[::-50])


def test_a_crowded_name_stays_on_the_stream_without_an_order(node):
    acquire_all(node.address, ["a"] * 40)
    unordered = [each.unordered for batch in node.batches for each in batch if each.HasField("acquire")]
    assert len(unordered) >= 40
    assert set(unordered) == {False, True}


def test_a_full_stream_gets_a_sibling(node, monkeypatch):
    monkeypatch.setattr(_pipeline_stream, "_MAX_OPEN", 3)
    acquire_all(node.address, "abcdefg")
    assert max(map(len, node.batches)) == 3


def test_waiters_block_neither_a_renewal_nor_an_acquire_and_are_withdrawn(node, suspend, monkeypatch):
    monkeypatch.setattr(_retry, "_WINDOW", 2)
    monkeypatch.setattr(fencepost._clock, "attempt_timeout", lambda _: 3600)
    over = threading.Event()
    node.script["Acquire"] = lambda request, _: (not request.wait_ms or over.wait(2 * LIMIT)) and granted(request)

    async def run():
        async with fencepost.AsyncClient(node.address, call_timeout=3600) as client:
            waiters = await burst(client, "abcd", wait=math.inf)
            until(lambda: len(node.ids("Acquire")) == 4)
            lease = await client.acquire("held", ttl=600)
            suspend(300)
            until(lambda: lease.remaining() > 400)
            for waiter in waiters:
                waiter.cancel()
            await asyncio.wait(waiters)
            until(lambda: set(node.ids("Withdraw")) == set(node.ids("Acquire")[:4]))

    try:
        asyncio.run(run())
    finally:
        over.set()


def test_a_renewal_overtakes_the_backlog_of_the_engine(scripted, suspend):
    lease, engine, renewed = scripted.acquire("a", ttl=6000), scripted._engine(), threading.Event()

    def congest():
        for _ in range(400 * LIMIT):
            engine._loop.call_soon(renewed.wait, 0.005)
        suspend(3000)

    engine.post(congest)
    try:
        await_renewal(lease)
    finally:
        renewed.set()


def test_a_lone_cycle_opens_no_stream(node, scripted, monkeypatch):
    monkeypatch.undo()
    monkeypatch.setattr(fencepost._clock, "attempt_timeout", lambda _: LIMIT)
    scripted.acquire("a").release()
    assert not node.batches
    until(lambda: scripted.acquire("a").release() or node.batches)


def test_a_window_loses_no_place_to_a_cancellation_or_a_timeout():
    async def run():
        window = Window(1)
        ticket = await window.enter(3600)
        waiting, admitted, last = (asyncio.create_task(window.enter(3600)) for _ in range(3))
        window.leave(await window.enter(0))
        await asyncio.sleep(0)
        assert waiting.cancel()
        window.leave(ticket)
        admitted.cancel()
        await asyncio.wait_for(last, LIMIT)

    asyncio.run(run())


def test_a_close_waits_again_after_progress(node, scripted, monkeypatch):
    async def until_one_ends(engine):
        if engine._cleanups:
            await asyncio.wait(engine._cleanups, return_when=asyncio.FIRST_COMPLETED)

    monkeypatch.setattr(_engine.Engine, "await_cleanups", until_one_ends)
    monkeypatch.setattr(_retry, "_WINDOW", 1)
    for domain in "abcde":
        scripted.acquire(domain, ttl=3600)
    scripted.close()
    until(lambda: len({request.lease.domain for request in node.received["Release"]}) == 5)


def test_a_new_token_gets_a_new_stream(node, tmp_path, suspend):
    path, seen = tmp_path / "token", {}
    node.script["Acquire"] = lambda request, context: seen.update(context.invocation_metadata()) or granted(request)
    path.write_text("fpbt_" + "a" * 43)
    with fencepost.Client(node.address, bearer_token_file=path) as client:
        client.acquire("a")
        path.write_text("fpbt_" + "b" * 43)
        suspend(1)
        client.acquire("b")
    assert seen["authorization"] == f"Bearer {path.read_text()}"


@pytest.mark.parametrize(("reason", "outcome"), [("UNAUTHENTICATED", "not-done"), ("INVALID_REQUEST", "unknown")])
def test_only_the_denial_of_a_new_stream_is_not_done(node, scripted, reason, outcome):
    node.pipeline = lambda _, context: abort(context, pb.OperationError(reason=reason))
    with pytest.raises(fencepost.ClusterError) as caught:
        scripted.acquire("a")
    assert (caught.value.code, caught.value.outcome) == (reason, outcome)


@pytest.mark.parametrize("problem", ["ends", "hangs", "mixes up results"])
def test_an_operation_is_repeated_after_a_stream_that(node, scripted, problem):
    def broken(batches, _):
        node.pipeline = working
        node.received["Acquire"].append(next(batches).operations[0].acquire)
        if problem == "hangs":
            list(batches)
        if problem == "mixes up results":
            yield pb.PipelineResponse(header=node.header, results=[{"id": 1, "release": {}}])

    working, node.pipeline = node.pipeline, broken
    assert scripted.acquire("a").is_held()
    assert len(node.ids("Acquire")) == 1


@pytest.mark.parametrize("status", ["UNIMPLEMENTED", "PERMISSION_DENIED"])
def test_calls_are_unary_behind_a_proxy_without_pipeline(node, scripted, status):
    node.pipeline = lambda _, context: context.abort(grpc.StatusCode[status], "no route")
    scripted.acquire("a").release()
    assert node.received["Release"]


def test_an_operation_is_unknown_after_a_proxy_denied_a_stream_that_had_worked(node, scripted):
    def denied(batches, context):
        node.pipeline = working
        next(batches)
        yield pb.PipelineResponse(header=node.header)
        context.abort(grpc.StatusCode.PERMISSION_DENIED, "no route")

    working, node.pipeline = node.pipeline, denied
    node.script["Acquire"] = lambda *_: fail("INVALID_REQUEST", "not-done")
    with pytest.raises(fencepost.ClusterError) as caught:
        scripted.acquire("a")
    assert caught.value.outcome == "unknown"


def test_a_stream_ends_even_if_its_node_ignores_the_end_of_the_requests(node, scripted):
    ended = threading.Event()

    def lingering(batches, context):
        context.add_callback(ended.set)
        yield from working(batches, context)
        ended.wait()

    working, node.pipeline = node.pipeline, lingering
    scripted.acquire("a")
    assert ended.wait(LIMIT)


@pytest.mark.parametrize(
    ("options", "grant", "unordered"),
    [
        ({"wait": 60}, {}, [False, False]),
        ({"slots": 2}, {"domain": "a#1"}, [False, True]),
        ({"slots": 2, "wait": 60}, {"domain": "a#1"}, [True, True]),
        ({"shared": True, "wait": 60}, {"share": {"domain": "a#0", "token": 8}}, [True, True]),
    ],
)
def test_slots_and_shares_need_no_order(node, scripted, options, grant, unordered):
    node.script["Acquire"] = lambda request, _: granted(request, **grant)
    scripted.acquire("a", **options).release()
    assert [node.batches[0][0].unordered, node.batches[-1][0].unordered] == unordered
