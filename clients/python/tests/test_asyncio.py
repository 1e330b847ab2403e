"""The asyncio API against real nodes."""

import asyncio
import functools
import math

import pytest
from support import ENDPOINTS, LIMIT, await_renewal, force_release, until

import fencepost


def in_loop(test):
    @functools.wraps(test)
    def run(**fixtures):
        asyncio.run(asyncio.wait_for(test(**fixtures), LIMIT))

    return run


@in_loop
async def test_a_block_is_renewed_while_the_loop_is_blocked(domain):
    async with fencepost.AsyncClient(ENDPOINTS) as client:
        async with client.lease(domain, ttl=6) as lease:
            await_renewal(lease)
            assert await client.verify(domain, lease.token)
            assert await client.try_acquire(domain) is None
            assert not await lease.wait_ended(0)
        assert lease.state == "released"
        assert (await client.get(domain)).lease is None


@in_loop
async def test_a_cancelled_block_releases(domain, other):
    async with fencepost.AsyncClient(ENDPOINTS) as client:
        inside = asyncio.Event()

        async def work():
            async with client.lease(domain):
                inside.set()
                await asyncio.Event().wait()

        task = asyncio.create_task(work())
        await inside.wait()
        task.cancel()
        await asyncio.wait([task])
        assert other.get(domain).lease is None


@in_loop
async def test_cancellation_withdraws_a_queued_request(node):
    node.script["Acquire"] = lambda *_: fencepost.v1.lease_pb2.AcquireResponse(queued={"position": 1})
    async with fencepost.AsyncClient(node.address) as client:
        task = asyncio.create_task(client.acquire("a", wait=math.inf))
        await asyncio.to_thread(until, lambda: node.received["Acquire"])
        task.cancel()
        await asyncio.wait([task])
        assert until(lambda: node.ids("Withdraw")) == node.ids("Acquire")


@in_loop
async def test_cancellation_withdraws_a_grant_that_the_task_has_not_seen(domain, other):
    async with fencepost.AsyncClient(ENDPOINTS) as client:
        task = asyncio.create_task(client.acquire(domain, ttl=3600, min_hold=3600))
        await asyncio.sleep(0)
        # This wait blocks the loop, so the task cannot receive the grant.
        until(client._engine()._renewer.holdings)
        task.cancel()
        await asyncio.wait([task])
        assert task.cancelled()
        assert other.acquire(domain, wait=LIMIT).is_held()


@in_loop
async def test_a_loss_cancels_the_leader_and_starts_a_new_campaign(domain):
    events, losses = [], asyncio.Queue()

    async def lead(lease):
        events.append("lead")
        if len(events) > 1:
            return "done"
        lease.on_lost(losses.put_nowait)
        try:
            await asyncio.to_thread(force_release, lease)
            await asyncio.Event().wait()
        finally:
            events.append(f"stopped when {lease.state}")

    async with fencepost.AsyncClient(ENDPOINTS) as client:
        assert await client.elect(domain, lead, ttl=9) == "done"
    assert events == ["lead", "stopped when lost", "lead"]
    assert (await losses.get()).reason == "force_released"


@pytest.mark.parametrize("how", ["cancel", "close"])
@in_loop
async def test_an_election_ends_only_after_its_leader(domain, how):
    leading, states = asyncio.Event(), []

    async def lead(lease):
        leading.set()
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0)
            states.append(lease.state)

    async with fencepost.AsyncClient(ENDPOINTS) as client:
        election = asyncio.create_task(client.elect(domain, lead))
        await leading.wait()
        election.cancel() if how == "cancel" else await client.close()
        with pytest.raises(asyncio.CancelledError if how == "cancel" else fencepost.ClosedError):
            await election
    assert states == ["held" if how == "cancel" else "released"]


@in_loop
async def test_observe_leader(domain, other):
    async with fencepost.AsyncClient(ENDPOINTS) as client:
        leaders = client.observe_leader(domain)
        assert await anext(leaders) is None
        lease = other.acquire(domain)
        assert (await anext(leaders)).token == lease.token
