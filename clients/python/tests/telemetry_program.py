"""Runs the steps of telemetry.process.test.ts. The argument `asyncio` selects that API."""

import asyncio
import json
import os
import sys
import threading
import time

import psycopg
import pytest
import redis.asyncio
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import fencepost
from fencepost.opentelemetry import OpenTelemetryListener

PREFIX, REDIS_PORT, DATABASE_URL = (os.environ[name] for name in ("PREFIX", "REDIS_PORT", "DATABASE_URL"))
LONG, SHORT = 3600, 9

exporter, reader = InMemorySpanExporter(), InMemoryMetricReader()
tracer_provider, meter_provider = TracerProvider(), MeterProvider([reader])
tracer_provider.add_span_processor(SimpleSpanProcessor(exporter))
tracer = tracer_provider.get_tracer("test")
unblock = threading.Event()


class BadListener(fencepost.LeaseListener):
    def on_event(self, event):
        if event.type == "released":
            unblock.wait()
        raise RuntimeError("broken")

    def around_work(self, acquired):
        raise RuntimeError("broken")


def work(*_):
    tracer.start_span("work").end()


def fail(*_):
    raise LookupError("no stock")


def cut_off(kind):
    listener = OpenTelemetryListener(tracer_provider, meter_provider)
    return kind(os.environ["BROKEN_ENDPOINT"], call_timeout=0.1, listener=listener)


def failures(client):
    with pytest.raises(LookupError), client.acquire(PREFIX + "failed/scoped", ttl=LONG):
        fail()
    with pytest.raises(LookupError), client.leases([PREFIX + "failed/first", PREFIX + "failed/second"], ttl=LONG):
        fail()
    with pytest.raises(LookupError):
        client.elect(PREFIX + "failed/elect", fail, ttl=LONG)
    leave = threading.Event()
    client.group(PREFIX + "group/failed", lambda *_: (leave.set(), fail()), shards=1, abort=leave)

    with pytest.raises(fencepost.AbortedError), client.lease(PREFIX + "cancelled", ttl=LONG):
        raise fencepost.AbortedError
    leave = threading.Event()
    runs = iter([fail, leave.set])
    client.group(PREFIX + "group/recovered", lambda *_: next(runs)(), shards=1, abort=leave)

    with cut_off(fencepost.Client) as other, pytest.raises(fencepost.UnreachableError):
        other.acquire(PREFIX + "unreachable")


async def async_failures(client):
    async def cancel(*_):
        caller.cancel()
        await asyncio.Future()

    async def cancel_and_fail(*_):
        try:
            await cancel()
        finally:
            fail()

    with pytest.raises(LookupError):
        async with await client.acquire(PREFIX + "failed/scoped", ttl=LONG):
            fail()
    with pytest.raises(LookupError):
        async with client.leases([PREFIX + "failed/first", PREFIX + "failed/second"], ttl=LONG):
            fail()
    with pytest.raises(LookupError):
        await client.elect(PREFIX + "failed/elect", fail, ttl=LONG)
    runs = iter([fail, cancel])
    for call in (
        client.group(PREFIX + "group/failed", cancel_and_fail, shards=1),
        client.elect(PREFIX + "cancelled", cancel, ttl=LONG),
        client.group(PREFIX + "group/recovered", lambda *_: next(runs)(), shards=1),
    ):
        caller = asyncio.create_task(call)
        await asyncio.wait([caller])

    async with cut_off(fencepost.AsyncClient) as other:
        with pytest.raises(fencepost.UnreachableError):
            await other.acquire(PREFIX + "unreachable")


def steps():
    client = fencepost.Client(listener=OpenTelemetryListener(tracer_provider, meter_provider))
    late = client.acquire(PREFIX + "late", ttl=LONG)
    lost = client.acquire(PREFIX + "lost", ttl=SHORT)
    with client.lease(PREFIX + "scoped", ttl=LONG):
        work()
    with client.leases([PREFIX + "first", PREFIX + "second"], ttl=LONG):
        work()
    client.elect(PREFIX + "elect", work, ttl=LONG)
    leave = threading.Event()
    client.group(PREFIX + "group", lambda *_: (work(), leave.set()), shards=1, abort=leave)

    failures(client)

    stale = client.acquire(PREFIX + "fenced", ttl=LONG)
    stale.release()
    current = client.acquire(PREFIX + "fenced", ttl=LONG)
    cache = fencepost.RedisFence(redis.Redis("127.0.0.1", int(REDIS_PORT)), cache=True)
    cache.fenced(current, [])
    with pytest.raises(fencepost.StaleTokenError):
        cache.fenced(stale, [])
    with psycopg.connect(DATABASE_URL) as db:
        with fencepost.fenced(db, current):
            pass
        with pytest.raises(fencepost.StaleTokenError), fencepost.fenced(db, stale):
            pass
        with pytest.raises(fencepost.StaleTokenError):
            fencepost.fence(db, stale)

    assert client.try_acquire(PREFIX + "fenced") is None
    abort = threading.Event()

    def abort_when_queued():
        while client.get(PREFIX + "fenced").queue_length == 0:
            time.sleep(0.02)
        abort.set()

    threading.Thread(target=abort_when_queued).start()
    with pytest.raises(fencepost.AbortedError):
        client.acquire(PREFIX + "fenced", wait=LONG, abort=abort)

    lost.wait_ended()
    lost.release()
    late.release()
    client.close()


async def async_steps():
    client = fencepost.AsyncClient(listener=OpenTelemetryListener(tracer_provider, meter_provider))
    late = await client.acquire(PREFIX + "late", ttl=LONG)
    lost = await client.acquire(PREFIX + "lost", ttl=SHORT)
    async with client.lease(PREFIX + "scoped", ttl=LONG):
        work()
    async with client.leases([PREFIX + "first", PREFIX + "second"], ttl=LONG):
        work()
    await client.elect(PREFIX + "elect", work, ttl=LONG)
    member = asyncio.create_task(client.group(PREFIX + "group", lambda *_: (work(), member.cancel()), shards=1))
    await asyncio.wait([member])

    await async_failures(client)

    stale = await client.acquire(PREFIX + "fenced", ttl=LONG)
    await stale.release()
    current = await client.acquire(PREFIX + "fenced", ttl=LONG)
    async with redis.asyncio.Redis(host="127.0.0.1", port=int(REDIS_PORT)) as connection:
        cache = fencepost.AsyncRedisFence(connection, cache=True)
        await cache.fenced(current, [])
        with pytest.raises(fencepost.StaleTokenError):
            await cache.fenced_script(stale, "return 1")
    async with await psycopg.AsyncConnection.connect(DATABASE_URL) as db:
        async with fencepost.fenced(db, current):
            pass
        with pytest.raises(fencepost.StaleTokenError):
            async with fencepost.fenced(db, stale):
                pass
        with pytest.raises(fencepost.StaleTokenError):
            await fencepost.fence_async(db, stale)

    assert await client.try_acquire(PREFIX + "fenced") is None
    waiting = asyncio.create_task(client.acquire(PREFIX + "fenced", wait=LONG))
    while (await client.get(PREFIX + "fenced")).queue_length == 0:
        pass
    waiting.cancel()

    await lost.wait_ended()
    await lost.release()
    await late.release()
    await client.close()


with tracer.start_as_current_span("caller"), fencepost.Client(listener=BadListener()) as other:
    with other.lease(PREFIX + "bad", ttl=LONG):
        tracer.start_span("despite").end()
    kept = other.acquire(PREFIX + "bad", ttl=SHORT)
    beyond = time.monotonic() + SHORT

    if "asyncio" in sys.argv:
        asyncio.run(async_steps())
    else:
        steps()

    while time.monotonic() + kept.remaining() < beyond and kept.is_held():
        time.sleep(0.02)
    kept.check()
    unblock.set()

spans = [
    {
        "name": span.name,
        "scope": span.instrumentation_scope.name,
        "version": span.instrumentation_scope.version,
        "description": span.status.description,
        "events": [dict(event.attributes) for event in span.events],
        "id": str(span.context.span_id),
        "parent": span.parent and str(span.parent.span_id),
        "attributes": dict(span.attributes),
        "failed": not span.status.is_ok,
        "seconds": (span.end_time - span.start_time) / 1e9,
    }
    for span in exporter.get_finished_spans()
]
points = [
    {"name": metric.name, "unit": metric.unit, "description": metric.description, "attributes": dict(point.attributes)}
    | {"version": scope.scope.version}
    | (
        {"count": point.value}
        if hasattr(point, "value")
        else {"count": point.count, "sum": point.sum, "bounds": point.explicit_bounds}
    )
    for scope in reader.get_metrics_data().resource_metrics[0].scope_metrics
    if scope.scope.name == "fencepost"
    for metric in scope.metrics
    for point in metric.data.data_points
]
print(json.dumps({"spans": spans, "points": points}))
