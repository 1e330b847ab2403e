"""The rules of lease.proto, against a scripted node and with a clock that the test moves."""

import asyncio
import threading
from datetime import timedelta

import pytest
from scripted import ScriptedNode, fail, granted, live
from support import LIMIT, until

import fencepost
from fencepost import _times
from fencepost.v1 import lease_pb2 as pb


def test_the_deadline_counts_from_the_send(node, scripted, suspend):
    def slow(request, _):
        suspend(20)
        return granted(request)

    node.script["Acquire"] = slow
    assert 0 < scripted.acquire("a", ttl=600, wait=600).remaining() <= 600 * 0.97 - 20


@pytest.mark.parametrize("asynchronous", [False, True])
def test_a_slow_release_loses_no_other_lease_of_its_block(node, scripted, suspend, asynchronous):
    def slow(*_):
        suspend(600)
        return pb.ReleaseResponse(released=True)

    def hold():
        with scripted.leases(["a", "b"], ttl=600) as leases:
            return leases

    async def hold_async():
        async with fencepost.AsyncClient(node.address) as client, client.leases(["a", "b"], ttl=600) as leases:
            return leases

    node.script["Release"] = slow
    assert [lease.state for lease in (asyncio.run(hold_async()) if asynchronous else hold())] == ["released"] * 2


@pytest.mark.parametrize("lost", ["a", "b"])
def test_a_block_reports_a_loss_that_any_release_reveals(node, scripted, lost):
    forced = pb.ReleaseResponse(ended={"reason": pb.END_REASON_FORCE_RELEASED})
    node.script["Release"] = lambda request, _: forced if request.lease.domain == lost else pb.ReleaseResponse()
    with pytest.raises(fencepost.LeaseLostError, match=f"on {lost} with"), scripted.leases(["a", "b"]):
        pass


def test_a_suspend_past_the_deadline_loses_the_lease_at_once(node, scripted, suspend):
    leases = [scripted.acquire("cools", ttl=600, cool_down=5), scripted.acquire("plain", ttl=600)]
    suspend(600 * 0.97)
    assert [(lease.is_held(), lease.state) for lease in leases] == [(False, "lost")] * 2
    until(lambda: node.received["Release"])
    scripted.close()
    # Only an expiry starts a cool-down.
    assert {request.lease.domain for request in node.received["Release"]} == {"plain"}


def test_a_late_renewal_does_not_revive_the_lease(node, scripted, suspend):
    def late(request, _):
        suspend(400)
        return live(request)

    node.script["Renew"] = late
    lease = scripted.acquire("a", ttl=600)
    suspend(200)
    # Nothing reads the clock for this lease before the response does.
    until(lambda: node.received["Release"])
    with pytest.raises(fencepost.LeaseLostError, match="deadline"):
        lease.check()


def test_the_loss_is_reported_while_a_renewal_hangs(node, scripted, suspend):
    lost = threading.Event()
    node.script["Renew"] = lambda request, _: lost.wait(LIMIT) and live(request)
    scripted.acquire("a", ttl=600).on_lost(lambda _: lost.set())
    suspend(200)
    until(lambda: node.received["Renew"])
    suspend(400)
    assert lost.wait(LIMIT)


def test_a_slow_grant_is_renewed_before_it_is_returned(node, scripted, suspend):
    def slow(request, _):
        suspend(25)
        return granted(request)

    node.script["Acquire"] = slow
    scripted.acquire("a", ttl=60, wait=600)
    assert node.received["Renew"]
    assert not node.received["Withdraw"]


def test_a_grant_past_its_deadline_is_withdrawn_and_requested_again(node, scripted, suspend):
    def late_once(request, _):
        if len(node.received["Acquire"]) == 1:
            suspend(60)
        return granted(request, token=len(node.ids("Acquire")))

    node.script["Acquire"] = late_once
    assert scripted.acquire("a", ttl=60, wait=600).token == 2
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")[:1]


def test_a_retry_repeats_the_request(node, scripted):
    def flaky(request, _):
        node.header["revision"] += 1
        if len(node.received["Acquire"]) == 1:
            return pb.AcquireResponse(queued={})
        if len(node.received["Acquire"]) == 2:
            fail("LEADER_CHANGED", "unknown", retry_delay_ms=1)
        return granted(request)

    node.script["Acquire"] = flaky
    scripted.acquire("a", wait=600)
    first, *retries = node.received["Acquire"]
    assert first.seen_revision == 100
    assert len(retries) >= 2
    assert all(retry == first for retry in retries)


def test_a_request_that_is_too_old_is_withdrawn_and_replaced(node, scripted):
    def forgetful(request, _):
        if request.seen_revision < 500:
            fail("REQUEST_TOO_OLD", "unknown", revision=500)
        return granted(request)

    node.script["Acquire"] = forgetful
    scripted.acquire("a")
    old, _ = node.ids("Acquire")
    assert until(lambda: node.ids("Withdraw")) == [old]


@pytest.mark.parametrize(
    ("respond", "message"),
    [
        (lambda request, _: granted(request), "ignored min_hold"),
        (lambda request, _: granted(request, domain="b", min_hold_ms=5000), "another call"),
        (lambda *_: pb.AcquireResponse(), "unknown outcome"),
        (lambda *_: fail("INTERNAL", "unknown"), "INTERNAL"),
    ],
)
def test_an_unusable_response_is_withdrawn(node, scripted, respond, message):
    node.script["Acquire"] = respond
    with pytest.raises(fencepost.FencepostError, match=message):
        scripted.acquire("a", min_hold=5)
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")


def test_a_rejection_after_an_unknown_outcome_is_withdrawn(node, scripted):
    def rejecting(*_):
        if len(node.received["Acquire"]) == 1:
            fail("TIMED_OUT", "unknown", retry_delay_ms=1)
        return pb.AcquireResponse(not_granted={"reason": pb.NOT_GRANTED_REASON_HELD})

    node.script["Acquire"] = rejecting
    assert scripted.try_acquire("a") is None
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")


def test_renewals_are_batched_and_a_denied_lease_does_not_lose_the_others(node, scripted, suspend):
    def picky(request, _):
        if any(lease.domain == "d7" for lease in request.leases):
            fail("PERMISSION_DENIED", "not-done")
        return live(request)

    node.script["Renew"] = picky
    leases = [scripted.acquire(f"d{number}", ttl=6000) for number in range(40)]
    denied = leases.pop(7)
    suspend(2000)
    until(lambda: all(lease.remaining() > 5000 for lease in leases))
    until(lambda: denied._holding.renewal_error)
    assert len(node.received["Renew"][0].leases) == 40
    suspend(4000)
    assert all(lease.state == "held" for lease in leases)
    with pytest.raises(fencepost.LeaseLostError, match="PERMISSION_DENIED"):
        denied.check()


def test_a_renewal_moves_to_another_node(node, suspend):
    with ScriptedNode() as second, fencepost.Client([node.address, second.address]) as client:
        lease = client.acquire("a", ttl=600)
        failed = []

        def fail_at_first_node(request, _, at):
            failed[:] = failed or [at]
            if at is failed[0]:
                fail("NO_LEADER", "not-done", retry_delay_ms=1)
            return live(request)

        node.script["Renew"] = lambda *call: fail_at_first_node(*call, node)
        second.script["Renew"] = lambda *call: fail_at_first_node(*call, second)
        suspend(300)
        until(lambda: lease.remaining() > 400)


def test_a_single_address_gets_a_new_connection_when_its_node_has_no_leader(node, scripted):
    peers = []

    def leaderless_on_first_connection(request, context):
        peers.append(context.peer())
        if context.peer() == peers[0]:
            fail("NO_LEADER", "not-done", retry_delay_ms=1)
        return granted(request)

    node.script["Acquire"] = leaderless_on_first_connection
    assert scripted.acquire("a").is_held()


def test_a_node_of_an_older_incarnation_is_ignored(node, scripted):
    scripted.get("a")
    node.header.update(incarnation="old", revision=99)
    with pytest.raises(fencepost.UnexpectedResponseError, match="Stop that node"):
        scripted.acquire("a")


@pytest.mark.parametrize("earlier", ["unknown", "queued", "granted", "granted too late"])
def test_a_failure_after_a_possible_effect_has_an_unknown_outcome(node, scripted, suspend, earlier):
    def deny(*_):
        fail("PERMISSION_DENIED", "not-done")

    def respond(request, _):
        node.script["Acquire"] = node.script["Renew"] = deny
        if earlier == "unknown":
            fail("TIMED_OUT", "unknown", retry_delay_ms=3600000)
        if earlier == "queued":
            return pb.AcquireResponse(queued={})
        suspend(300 if earlier == "granted" else 3600)
        return granted(request)

    node.script["Acquire"] = respond
    with pytest.raises(fencepost.ClusterError) as caught:
        scripted.acquire("a", ttl=600, wait=600)
    assert caught.value.outcome == "unknown"


def test_endpoints_of_two_clusters_get_no_acquire(node, monkeypatch):
    monkeypatch.setattr(_times, "SURVEY", LIMIT)
    with ScriptedNode() as foreign, fencepost.Client([node.address, foreign.address]) as client:
        foreign.header.update(cluster="other", incarnation="b", revision=900)
        with pytest.raises(fencepost.UnexpectedResponseError, match="two clusters"):
            client.acquire("a")
        assert node.received["Acquire"] == foreign.received["Acquire"] == []


def test_a_running_client_ignores_another_cluster_and_follows_a_restore(node):
    def unavailable(*_):
        fail("NO_LEADER", "not-done", retry_delay_ms=1)

    with ScriptedNode() as foreign, fencepost.Client([node.address, foreign.address]) as client:
        foreign.header.update(cluster="other", incarnation="b", revision=900)
        foreign.script["Get"] = unavailable
        client.acquire("a").release()
        probes = []
        foreign.script["Get"] = lambda request, _: probes.append(request) or pb.GetResponse()
        node.script["Acquire"] = lambda *call: granted(call[0]) if probes else unavailable(*call)
        node.header.update(incarnation="restored", revision=200)
        assert client.acquire("a").incarnation == "restored"
        assert foreign.received["Acquire"] == []


def test_a_time_may_be_a_timedelta(node):
    minute = timedelta(minutes=1)
    with fencepost.Client(node.address, call_timeout=minute) as client:
        lease = client.acquire("a", ttl=minute, wait=minute, cool_down=2 * minute)
        assert not lease.wait_ended(timedelta(milliseconds=1))
    assert (lease.ttl, node.received["Acquire"][0].cool_down_ms) == (60, 120_000)


def test_a_grant_without_a_share_is_withdrawn(node, scripted):
    with pytest.raises(fencepost.UnexpectedResponseError, match="ignored shared"):
        scripted.acquire("a", shared=True)
    assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")


def test_only_a_renewal_after_a_clock_jump_ends_the_jeopardy(node, scripted, suspend, monkeypatch):
    respond, real = threading.Semaphore(0), fencepost._clock.unix_time
    monkeypatch.setattr(fencepost._clock, "attempt_timeout", lambda _: LIMIT)
    node.script["Renew"] = lambda request, _: respond.acquire(timeout=LIMIT) and live(request)
    lease = scripted.acquire("a", ttl=6000)
    suspend(1800)
    until(lambda: node.received["Renew"])
    assert not lease.in_jeopardy()
    monkeypatch.setattr(fencepost._clock, "unix_time", lambda: real() + 4000)
    assert (lease.in_jeopardy(), lease.state, lease.is_held()) == (True, "held", True)
    with pytest.raises(fencepost.LeaseLostError, match="jeopardy"):
        lease.check()
    assert not lease.wait_ended(0)
    respond.release()
    until(lambda: len(node.received["Renew"]) == 2)
    assert lease.in_jeopardy()
    respond.release()
    until(lambda: not lease.in_jeopardy())
    lease.check()


def test_elect_campaigns_again_after_a_check_in_jeopardy(scripted):
    terms = []

    def lead(lease):
        terms.append(lease)
        if len(terms) == 1:
            raise fencepost.LeaseLostError(lease.domain, lease.token, "jeopardy")
        return "done"

    assert scripted.elect("a", lead) == "done"


def test_a_broken_lifeline_alone_fails_no_check(scripted):
    lease = scripted.acquire("a", ttl=6000)
    lease._holding.doubt()
    assert (lease.in_jeopardy(), lease.is_held()) == (True, True)
    lease.check()
