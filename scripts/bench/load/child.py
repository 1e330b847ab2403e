"""The load process for the asyncio client. It runs the commands of `child.js` that a closed loop needs."""

import asyncio
import json
import math
import sys
import time
from typing import Any

import fencepost

clients: list[fencepost.AsyncClient] = []


def now_ms() -> float:
    return time.perf_counter() * 1000


async def closed_loop(in_flight: int, count: float, ms: float, contended: bool) -> dict[str, float]:
    """Works like `closedLoop` in `loops.js`."""
    latencies: list[float] = []
    started = 0
    start = now_ms()

    async def work(client: fencepost.AsyncClient, domain: str) -> None:
        nonlocal started
        while (since := now_ms()) < start + ms and started < count:
            started += 1
            lease = await (client.acquire("bench/contended", wait=600) if contended else client.acquire(domain))
            latencies.append(now_ms() - since)
            await lease.release()

    await asyncio.gather(*(work(client, f"bench/{at}") for at, client in enumerate(clients * in_flight)))
    outcome = {"cycles": len(latencies), "ms": now_ms() - start}
    if latencies:
        latencies.sort()
        for name, share in (("p50", 0.5), ("p99", 0.99)):
            outcome[name] = latencies[math.ceil(len(latencies) * share) - 1]
    return outcome


async def run(command: str, argument: dict[str, Any]) -> dict[str, float] | None:
    match command:
        case "connect":
            tls = None
            if pem := argument.get("tls"):
                tls = fencepost.Tls(ca_file=pem["caFile"], cert_file=pem["certFile"], key_file=pem["keyFile"])
            clients[:] = [fencepost.AsyncClient(endpoints, tls=tls) for endpoints in argument["endpoints"]]
        case "disconnect":
            await asyncio.gather(*(client.close() for client in clients))
        case "closedLoop":
            count, ms = argument.get("count", math.inf), argument.get("ms", math.inf)
            return await closed_loop(argument["inFlight"], count, ms, argument.get("contended", False))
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
