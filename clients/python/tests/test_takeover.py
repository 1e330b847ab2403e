"""The rules of crash_grace and progress_timeout that the conformance suite cannot see from outside."""

import threading

import grpc
import pytest
from scripted import abort, granted
from support import LIMIT, until

import fencepost
from fencepost import _times
from fencepost.v1 import lease_pb2 as pb


@pytest.fixture
def streams(node):
    """Confirms each lifeline, and lists an event for its close."""
    closes = []

    def serve(_, context):
        closes.append(closed := threading.Event())
        context.add_callback(closed.set)
        yield pb.LifelineResponse(header=node.header)
        closed.wait(LIMIT)

    node.script["Lifeline"] = serve
    node.script["Acquire"] = lambda request, _: granted(request, crash_grace_ms=request.crash_grace_ms)
    return closes


@pytest.mark.parametrize("options", [{"crash_grace": 0.5}, {"crash_grace": False}, {"progress_timeout": -1}])
def test_invalid_options(scripted, options):
    with pytest.raises(fencepost.InvalidOptionsError, match=next(iter(options))):
        scripted.acquire("a", **options)


def test_an_unused_lifeline_closes_and_the_next_has_a_new_id(node, scripted, streams, monkeypatch):
    monkeypatch.setattr(_times, "LIFELINE_LINGER", 0)
    with scripted.leases(["a", "b"], crash_grace=1):
        until(lambda: streams)
    assert streams[0].wait(LIMIT)
    scripted.acquire("c", crash_grace=1)
    ids = {request.domain: request.lifeline_id for request in node.received["Acquire"]}
    assert node.received["Lifeline"][0].id == ids["a"] == ids["b"] != ids["c"]


def test_a_silent_stream_is_resumed(node, scripted, streams, monkeypatch):
    monkeypatch.setattr(_times, "LIFELINE_SILENCE", 0.1)
    scripted.acquire("a", ttl=600, crash_grace=1)
    until(lambda: len(streams) > 1 and node.received["Renew"])
    assert [(each.number, each.resumed) for each in node.received["Lifeline"][:2]] == [(1, False), (2, True)]


def test_a_rejection_warns_once_and_is_no_break(node, scripted, streams, caplog):
    node.script["Lifeline"] = lambda _, context: abort(context, pb.OperationError(reason="PERMISSION_DENIED"))
    lease = scripted.acquire("a", ttl=600, crash_grace=1)
    third = until(lambda: node.received["Lifeline"][2:])[0]
    assert (third.resumed, lease.in_jeopardy(), caplog.text.count("was rejected")) == (False, False, 1)


def test_a_proxy_that_does_not_forward_the_lifeline_causes_a_warning(node, scripted, streams, caplog):
    node.script["Lifeline"] = lambda _, context: context.abort(grpc.StatusCode.UNIMPLEMENTED, "no route")
    scripted.acquire("a", crash_grace=1)
    until(lambda: "relies on its TTL" in caplog.text)


def test_a_release_reveals_the_end_by_a_crash_grace(node, scripted, streams):
    node.script["Release"] = lambda *_: pb.ReleaseResponse(ended={"reason": pb.END_REASON_EXPIRED, "by": "lifeline"})
    with pytest.raises(fencepost.LeaseLostError) as loss, scripted.lease("a", crash_grace=1):
        pass
    assert (loss.value.reason, loss.value.by) == ("expired", "lifeline")


def test_the_timeout_of_several_leases_starts_with_the_last_and_is_final(node, scripted, suspend):
    def slow(request, _):
        suspend(200)
        return granted(request)

    node.script["Acquire"] = slow
    lease, _ = scripted.acquire_all(["a", "b"], ttl=6000, wait=6000, progress_timeout=100)
    lease.check()
    suspend(100)
    lease.progress()
    with pytest.raises(fencepost.LeaseLostError, match="no_progress"):
        lease.check()


def test_a_shard_that_never_returns_is_reported_and_released(client, other, domain, pool):
    errors, done = [], threading.Event()
    options = {"ttl": 600, "crash_grace": 1, "progress_timeout": 0.2, "stop_timeout": 600, "abort": done}
    pool.submit(client.group, domain, lambda *_: done.wait(), shards=1, on_error=lambda *e: errors.append(e), **options)
    error, shard = until(lambda: errors)[0]
    assert (error.reason, shard) == ("no_progress", 0)
    other.acquire(f"{domain}/shards", wait=LIMIT)
    done.set()
