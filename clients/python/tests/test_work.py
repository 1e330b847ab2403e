"""Every API that takes a function runs its body under the lease, or reports that it cannot."""

import asyncio
import concurrent.futures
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


class LazyCallable:
    def __call__(self, body, *_):
        yield body()


async def unawaited(body, *_):
    return coroutine(body)


def task(body, *_):
    return asyncio.ensure_future(coroutine(body))


def wrapped(function):
    return functools.wraps(function)(lambda *args: function(*args))


AWAITABLE = [coroutine, wrapped(coroutine), AsyncCallable(), unawaited, task]
LAZY = [generator, async_generator, wrapped(generator), wrapped(async_generator), LazyCallable()]
LAZY += [contextlib.contextmanager(generator), contextlib.asynccontextmanager(async_generator)]


@pytest.mark.parametrize("function", [plain, *AWAITABLE, *LAZY])
@pytest.mark.parametrize("api", ["decorator", "elect"])
@pytest.mark.parametrize("kind", [fencepost.Client, fencepost.AsyncClient])
def test_a_body_runs_under_the_lease_or_is_reported(node, kind, api, function):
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


@pytest.mark.parametrize("api", ["decorator", "elect"])
@pytest.mark.parametrize("kind", [fencepost.Client, fencepost.AsyncClient])
def test_only_a_finished_result_is_returned(node, kind, api):
    def call(client, work):
        return client.elect("a", work) if api == "elect" else client.lease("a")(work)()

    async def through_a_lease(result):
        if kind is fencepost.Client:
            with kind(node.address) as client:
                return call(client, lambda *_: result)
        async with kind(node.address) as client:
            return await call(client, lambda *_: asyncio.sleep(0, result))

    done, queued = concurrent.futures.Future(), concurrent.futures.Future()
    done.set_result(1)
    assert asyncio.run(through_a_lease(done)) is done
    for unfinished in (row for row in [1, 2]), map(str, [1, 2]), queued:
        with pytest.raises(fencepost.InvalidOptionsError, match="only after the call") as caught:
            asyncio.run(through_a_lease(unfinished))
        assert caught.value.outcome == "unknown"
    assert queued.cancelled()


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
