"""The load process for ZooKeeper through kazoo. It runs closed loops with the recipes of `go/zookeeper.go`."""

import json
import math
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from typing import Any

from kazoo.client import KazooClient

clients: list[KazooClient] = []
# The threads outlive each loop, because the benchmark reads the CPU time of living threads.
threads = ThreadPoolExecutor(4096)


def now_ms() -> float:
    return time.perf_counter() * 1000


def closed_loop(load: dict[str, Any]) -> dict[str, float]:
    latencies: list[float] = []
    start, started = now_ms(), count()

    def work(at: int, client: KazooClient) -> None:
        while (since := now_ms()) < start + load.get("ms", math.inf) and next(started) < load.get("count", math.inf):
            if load.get("contended"):
                with client.Lock("/contended"):
                    latencies.append(now_ms() - since)
            else:
                # The token is the zxid in the node's data.
                path, _ = client.create(f"/bench-{at}", b"bench", ephemeral=True, include_data=True)
                latencies.append(now_ms() - since)
                client.delete(path)

    list(threads.map(work, count(), clients * load["inFlight"]))
    latencies.sort()
    shares = {"p50": 0.5, "p99": 0.99} if latencies else {}
    quantiles = {name: latencies[math.ceil(len(latencies) * share) - 1] for name, share in shares.items()}
    return {"cycles": len(latencies), "ms": now_ms() - start, **quantiles}


def run(command: str, argument: dict[str, Any]) -> dict[str, float] | None:
    match command:
        case "connect":
            pem = argument.get("tls", {})
            files = {"ca": pem.get("caFile"), "certfile": pem.get("certFile"), "keyfile": pem.get("keyFile")}
            clients[:] = [KazooClient(",".join(each), 15, use_ssl=bool(pem), **files) for each in argument["endpoints"]]
            list(threads.map(KazooClient.start, clients))
        case "disconnect":
            for client in clients:
                client.stop()
                client.close()
        case "closedLoop":
            return closed_loop(argument)
        case _:
            raise ValueError(f"unknown command {command}")
    return None


for line in sys.stdin:
    request = json.loads(line)
    print(json.dumps({"id": request["id"], "result": run(request["command"], request.get("argument", {}))}), flush=True)
