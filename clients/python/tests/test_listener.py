"""The rules of the listener's thread. The conformance suite covers the events."""

import threading

import pytest
from support import ENDPOINTS, LIMIT, until

import fencepost
from fencepost import _listener


class Recorder(fencepost.LeaseListener):
    def __init__(self):
        self.events, self.unblocked = [], threading.Event()

    def on_event(self, event):
        self.events.append((event.type, event.reason))
        self.unblocked.wait(LIMIT)


def test_a_full_queue_skips_whole_acquires(domain, monkeypatch, caplog, suspend):
    monkeypatch.setattr(_listener, "_MAX_BACKLOG", 1)
    recorder = Recorder()
    with fencepost.Client(ENDPOINTS, listener=recorder) as client:
        dispatcher = client._engine()._dispatcher
        lost = client.acquire(domain + "/lost", ttl=600)
        until(lambda: recorder.events)
        for _ in range(3):
            client.acquire(domain, ttl=600).release()
        suspend(600)
        assert lost.state == "lost"
        recorder.unblocked.set()
    assert dispatcher.stopped.wait(LIMIT)
    assert recorder.events == [("acquired", None), ("acquired", None), ("released", None), ("lost", "deadline")]
    assert caplog.text.count("misses acquires") == 1


def test_a_listener_that_would_never_run_is_rejected():
    class Async(fencepost.LeaseListener):
        async def on_event(self, event):
            pass

    for listener in (print, Async()):
        with pytest.raises(fencepost.InvalidOptionsError, match="synchronous on_event"):
            fencepost.AsyncClient(listener=listener)
