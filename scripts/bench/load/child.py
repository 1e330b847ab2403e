"""The load process for the asyncio client. It runs the commands of `child.js` for closed loops, fleets and pulses."""

import asyncio
import contextlib
import json
import math
import sys
import time
from typing import Any

import psycopg

import fencepost

RETRY_SECONDS = 1

clients: list[fencepost.AsyncClient] = []
connections: list[psycopg.AsyncConnection[Any]] = []
members: list[asyncio.Task[None]] = []
tally: dict[str, float] = {"started": 0, "lost": 0, "failed": 0, "seen": 0}
pulses: dict[str, float] = {"granted": 0, "lost": 0}


def now_ms() -> float:
    return time.perf_counter() * 1000


async def job(db: psycopg.AsyncConnection[Any], lease: fencepost.AsyncLease) -> None:
    async with fencepost.fenced(db, lease):
        cursor = await db.execute("select total from orders where id = %s for update", [lease.domain])
        [(total,)] = await cursor.fetchall()
        await db.execute("update orders set total = %s where id = %s", [total + 1, lease.domain])


async def closed_loop(in_flight: int, count: float, ms: float, contended: bool, database: str) -> dict[str, float]:
    """Works like `closedLoop` in `loops.js`."""
    while database and len(connections) < in_flight:
        connections.append(await psycopg.AsyncConnection.connect(database))
    latencies: list[float] = []
    started = 0
    start = now_ms()

    async def work(client: fencepost.AsyncClient, at: int) -> None:
        nonlocal started
        domain = f"bench/{at}"
        while (since := now_ms()) < start + ms and started < count:
            started += 1
            lease = await (client.acquire("bench/contended", wait=600) if contended else client.acquire(domain))
            latencies.append(now_ms() - since)
            if database:
                await job(connections[at], lease)
            await lease.release()

    await asyncio.gather(*(work(client, at) for at, client in enumerate(clients * in_flight)))
    outcome = {"cycles": len(latencies), "ms": now_ms() - start}
    if latencies:
        latencies.sort()
        for name, share in (("p50", 0.5), ("p99", 0.99)):
            outcome[name] = latencies[math.ceil(len(latencies) * share) - 1]
    return outcome


async def hold(client: fencepost.AsyncClient, domain: str, ttl: float) -> None:
    lease = await client.acquire(domain, ttl=ttl, wait=math.inf)
    tally["started"] += 1
    lost = asyncio.Event()
    lease.on_lost(lambda _: lost.set())
    await lost.wait()
    tally["lost"] += 1


async def watch(client: fencepost.AsyncClient, prefix: str, seen: set[str]) -> None:
    is_confirmed = False
    async for item in client.observe(prefix):
        if not is_confirmed:
            tally["started"] += 1
        is_confirmed = True
        granted = {change.domain for change in item.changes if isinstance(change, fencepost.Granted)}
        tally["seen"] += len(granted - seen)
        seen |= granted


async def run_member(client: fencepost.AsyncClient, name: str, watches: bool, ttl: float) -> None:
    """Works like `runMember` in `fleet.js`, which explains the counts."""
    seen: set[str] = set()
    while True:
        try:
            await (watch(client, name, seen) if watches else hold(client, name, ttl))
        except fencepost.FencepostError as error:
            if not tally["failed"]:
                print(f"The first error of a member: {error!r}", file=sys.stderr)
            tally["failed"] += 1
        await asyncio.sleep(RETRY_SECONDS)


async def keep(client: fencepost.AsyncClient, name: str) -> None:
    """Works like `keep` in `pulse.js`."""
    lease = await client.acquire(name)
    lease.on_lost(lambda _: pulses.update(lost=1))


async def pulse(client: fencepost.AsyncClient, name: str, filler: str) -> None:
    with contextlib.suppress(fencepost.FencepostError):
        lease = await client.acquire(name, metadata={"filler": filler})
        pulses["granted"] += 1
        await lease.release()


async def replay(client: fencepost.AsyncClient, revision: int, events: int) -> int:
    count = 0
    async with contextlib.aclosing(client.observe(from_revision=revision)) as watch:
        while count < events:
            count += len((await anext(watch)).changes)
    return count


def connect(target: dict[str, Any]) -> list[fencepost.AsyncClient]:
    tls = None
    if pem := target.get("tls"):
        tls = fencepost.Tls(ca_file=pem["caFile"], cert_file=pem["certFile"], key_file=pem["keyFile"])
    token = target.get("bearerToken")
    return [fencepost.AsyncClient(endpoints, tls=tls, bearer_token=token) for endpoints in target["endpoints"]]


async def run(command: str, argument: dict[str, Any]) -> dict[str, float] | None:
    match command:
        case "connect":
            clients[:] = connect(argument)
        case "disconnect":
            await asyncio.gather(*(client.close() for client in clients))
        case "closedLoop":
            count, ms = argument.get("count", math.inf), argument.get("ms", math.inf)
            contended, database = argument.get("contended", False), argument.get("database", "")
            return await closed_loop(argument["inFlight"], count, ms, contended, database)
        case "join":
            member = run_member(connect(argument)[0], argument["name"], argument["watches"], argument["ttlMs"] / 1000)
            members.append(asyncio.create_task(member))
        case "list":
            return {"count": len([domain async for domain in clients[0].list(argument["name"])])}
        case "replay":
            return {"count": await replay(clients[0], int(argument["revision"]), argument["events"])}
        case "tally":
            return tally
        case "keep":
            await keep(clients[0], argument["name"])
        case "pulse":
            members.append(asyncio.create_task(pulse(clients[0], argument["name"], argument["filler"])))
            return pulses
        case _:
            raise ValueError(f"unknown command {command}")
    return None


async def main() -> None:
    while line := await asyncio.to_thread(sys.stdin.readline):
        request = json.loads(line)
        response = {"id": request["id"]}
        try:
            response["result"] = await run(request["command"], request.get("argument", {}))
        except fencepost.FencepostError as error:
            response["error"] = repr(error)
        print(json.dumps(response), flush=True)


asyncio.run(main())
