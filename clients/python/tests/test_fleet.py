"""A client among many others. The conformance suite covers stalled and dead connections."""

import threading

import pytest
from scripted import ScriptedNode, fail, granted
from support import LIMIT, until

import fencepost
from fencepost import _clock, _pipeline_stream
from fencepost.v1 import lease_pb2 as pb

CROWDED_PACE_MS = 2000


@pytest.fixture(autouse=True)
def _no_timeouts(monkeypatch):
    monkeypatch.setattr(_clock, "attempt_timeout", lambda _: 3600)


@pytest.mark.parametrize(("pace_ms", "keeps"), [(0, False), (CROWDED_PACE_MS, True)])
def test_only_a_crowd_keeps_its_connection_after_the_nodes_own_timeout(node, scripted, pace_ms, keeps):
    peers = []

    def slow_once(request, context):
        peers.append(context.peer())
        if len(peers) == 1:
            fail("TIMED_OUT", "unknown", retry_delay_ms=1)
        return granted(request)

    node.header["pace_ms"], node.script["Acquire"] = pace_ms, slow_once
    scripted.acquire("a")
    assert (peers[0] == peers[1]) == keeps


def test_a_waiter_runs_no_timer_until_the_crowd_has_gone(node, pool, monkeypatch):
    freed, checks = threading.Event(), []
    monkeypatch.setattr(_pipeline_stream.PipelineStream, "_check", lambda stream: checks.append(stream))
    node.header["pace_ms"] = CROWDED_PACE_MS
    node.script["Acquire"] = lambda request, _: freed.wait(LIMIT) and granted(request)
    with ScriptedNode() as twin, fencepost.Client([node.address, twin.address], call_timeout=3600) as client:
        twin.header, twin.script, twin.received = node.header, node.script, node.received
        liveness = client._engine().transport.liveness
        waiter = pool.submit(client.acquire, "a", ttl=3600, wait=3600)
        try:
            until(lambda: node.received["Acquire"] and liveness._ticker is None)
            assert not checks
            node.header["pace_ms"] = 0
            client.get("a")
            until(lambda: liveness._ticker is not None)
        finally:
            freed.set()
        assert waiter.result().is_held()


def test_a_grant_follows_a_long_poll_that_ended_without_a_holder(node, scripted, suspend):
    def withholding(request, _):
        match len(node.received["Acquire"]):
            case 1:
                return pb.AcquireResponse(queued={"position": 1, "slack_ms": 20_000})
            case 2:
                suspend(18)
                return pb.AcquireResponse(queued={"position": 1})
        return granted(request)

    node.script["Acquire"] = withholding
    assert scripted.acquire("a", ttl=20, wait=600).state == "held"
    assert len(node.ids("Acquire")) == 1
