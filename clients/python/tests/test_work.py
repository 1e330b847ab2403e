"""Every API that takes a function runs its body under the lease, or rejects it."""

import asyncio
import contextlib
import functools
import inspect

import pytest
from support import LIMIT

import fencepost


def plain(body, *_):
    return body()


async def coroutine(body, *_):
    await asyncio.sleep(0)
    return body()


def generator(body, *_):
    yield body()


async def async_generator(body, *_):
    yield body()


class AsyncCallable:
    async def __call__(self, body, *_):
        return body()


async def unawaited(body, *_):
    return coroutine(body)


def task(body, *_):
    return asyncio.ensure_future(coroutine(body))


def wrapped(function):
    return functools.wraps(function)(lambda *args: function(*args))


AWAITABLE = [coroutine, wrapped(coroutine), AsyncCallable(), unawaited, task]
LAZY = [generator, async_generator, wrapped(generator), wrapped(async_generator)]
LAZY += [contextlib.contextmanager(generator), contextlib.asynccontextmanager(async_generator)]


@pytest.mark.parametrize("function", [plain, *AWAITABLE, *LAZY])
@pytest.mark.parametrize("api", ["decorator", "elect"])
@pytest.mark.parametrize("kind", [fencepost.Client, fencepost.AsyncClient])
def test_a_body_runs_under_the_lease_or_not_at_all(node, kind, api, function):
    client, held = kind(node.address), []

    def body():
        held.append(bool(node.received["Acquire"]) and not node.received["Release"])
        return "result"

    async def settled(result):
        return await result if kind is fencepost.AsyncClient else result

    async def run():
        work = functools.partial(function, body)
        try:
            return await settled(client.elect("a", work) if api == "elect" else client.lease("a")(work)())
        finally:
            await settled(client.close())

    if function is plain or (kind is fencepost.AsyncClient and function in AWAITABLE):
        assert (asyncio.run(run()), held) == ("result", [True])
    else:
        with pytest.raises(fencepost.InvalidOptionsError, match="only after the call"):
            asyncio.run(run())
        assert held == []


def test_a_decorated_method_keeps_its_signature_and_acquires_for_each_call(node, scripted):
    class Job:
        @scripted.lease("a")
        def run(self, work):
            return work

    assert [Job().run(1), Job().run(work=2), len(node.ids("Acquire"))] == [1, 2, 2]
    assert (Job.run.__name__, str(inspect.signature(Job.run))) == ("run", "(self, work)")


def test_an_async_callback_is_rejected_or_awaited(node, scripted, suspend):
    with pytest.raises(fencepost.InvalidOptionsError, match="AsyncClient"):
        scripted.acquire("a").on_lost(coroutine)

    async def lose():
        losses = asyncio.Queue()
        async with fencepost.AsyncClient(node.address) as client:
            (await client.acquire("a")).on_lost(losses.put)
            suspend(60)
            return await asyncio.wait_for(losses.get(), LIMIT)

    assert asyncio.run(lose()).reason == "deadline"
