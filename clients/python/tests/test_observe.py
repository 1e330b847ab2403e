"""Watches in situations that are rare in a real cluster."""

import threading

import pytest
from scripted import ScriptedNode, abort
from support import LIMIT, until

import fencepost
from fencepost import _observe, _times
from fencepost.v1 import lease_pb2 as pb


def message(node: ScriptedNode, revision: int, *changed_at: int, **header: str) -> pb.WatchResponse:
    events = [{"revision": each, "queue_changed": {"domain": "a"}} for each in changed_at]
    body = {"events": {"events": events}} if events else {"progress": {}}
    return pb.WatchResponse(header={**node.header, "revision": revision, **header}, **body)


def serve(node: ScriptedNode, streams: dict[int, list[pb.WatchResponse]]) -> list[int]:
    """Sends the messages for a start revision, and then nothing. Returns the starts of the cancelled watches."""
    cancelled = []

    def watch(request, context):
        ended = threading.Event()
        context.add_callback(lambda: (cancelled.append(request.start_revision), ended.set()))
        yield from streams[request.start_revision]
        ended.wait(LIMIT)

    node.script["Watch"] = watch
    return cancelled


def test_a_silent_watch_resumes_before_its_incomplete_revision(node, scripted, monkeypatch):
    monkeypatch.setattr(_times, "WATCH_SILENCE", 0.3)
    serve(node, {5: [message(node, 5, 5, 6)], 6: [message(node, 5, 6), message(node, 6, 6)], 7: []})
    items = ([change.revision for change in each.changes] for each in scripted.observe(from_revision=5) if each.changes)
    assert [next(items), next(items)] == [[5], [6, 6]]


def test_the_watch_of_a_slow_reader_pauses_and_an_abort_ends_it(node, scripted, monkeypatch):
    monkeypatch.setattr(_observe, "_MAX_UNREAD", 3)
    streams = {at: [message(node, at, at, at)] for at in (1, 2)}
    cancelled, stop = serve(node, {**streams, 3: [message(node, 3)]}), threading.Event()
    watch = scripted.observe(from_revision=1, abort=stop)
    assert next(watch).revision == 1
    until(lambda: 2 in cancelled)
    assert len(node.received["Watch"]) == 2
    assert [next(watch).revision, next(watch).revision] == [2, 3]
    stop.set()
    assert not list(watch)
    until(lambda: 3 in cancelled)


def test_a_gap_is_reported_only_after_every_node_was_asked(node):
    with ScriptedNode() as second, fencepost.Client([node.address, second.address]) as client:
        for each, oldest in ((node, 50), (second, 40)):
            serve(each, {1: [pb.WatchResponse(header=each.header, compacted={"oldest_revision": oldest})]})
        with pytest.raises(fencepost.CompactedError) as caught:
            next(client.observe(from_revision=1))
        assert (caught.value.oldest_revision, len(node.received["Watch"])) == (40, 1)


@pytest.mark.parametrize(
    ("revisions", "incarnation", "problem"),
    [([900], "b", "bootstrapped again"), ([3], "b", "older than"), ([6, 5], "a", "out of order")],
)
def test_an_invalid_message_fails_the_watch_after_the_valid_ones(node, scripted, revisions, incarnation, problem):
    serve(node, {0: [message(node, 5), message(node, *revisions, incarnation=incarnation)]})
    watch = scripted.observe()
    assert next(watch).revision == 5
    with pytest.raises(fencepost.FencepostError, match=problem):
        next(watch)


@pytest.mark.parametrize(("reason", "delay"), [("NO_LEADER", 1), ("PERMISSION_DENIED", 0)])
def test_a_lasting_error_ends_the_watch(node, reason, delay):
    node.script["Watch"] = lambda _, context: abort(context, pb.OperationError(reason=reason, retry_delay_ms=delay))
    with (
        fencepost.Client(node.address, call_timeout=0.2) as client,
        pytest.raises(fencepost.ClusterError, match=reason),
    ):
        next(client.observe())
    assert (len(node.received["Watch"]) > 1) == bool(delay)
