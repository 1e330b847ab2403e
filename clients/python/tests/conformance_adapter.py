"""The adapter of test/suites/clients/conformance/README.md. The argument `asyncio` selects that API."""

import _socket
import asyncio
import contextlib
import json
import os
import queue
import re
import signal
import socket
import sys
import threading

import fencepost

ERRORS = {
    fencepost.NotGrantedError: "not_granted",
    fencepost.AbortedError: "cancelled",
    asyncio.CancelledError: "cancelled",
}

output_lock = threading.Lock()
leases = {}
job_ends = {}


def with_test_name(host, *rest, look_up=_socket.getaddrinfo):
    """Gives nodes.test two addresses, for the scenario with a silent one."""
    hosts = ["127.0.0.1", "127.0.0.2"] if host == "nodes.test" else [host]
    return [address for each in hosts for address in look_up(each, *rest)]


_socket.getaddrinfo = with_test_name


def fetch_token():
    with socket.create_connection(("127.0.0.1", os.environ["TOKEN_PORT"])) as source, source.makefile() as file:
        text = file.read()
    if text.startswith("error"):
        raise OSError(text)
    return text


SETTINGS = {"bearer_token_callback": fetch_token if "TOKEN_PORT" in os.environ else None}
if "CALL_TIMEOUT_MS" in os.environ:
    SETTINGS["call_timeout"] = int(os.environ["CALL_TIMEOUT_MS"]) / 1000


def write(**message):
    with output_lock:
        print(json.dumps(message), flush=True)


def snake_case(name):
    return re.sub("([A-Z])", r"_\1", name).lower()


def options_of(command):
    times = {snake_case(key[:-2]): command[key] / 1000 for key in command if key.endswith("Ms")}
    names = ("slots", "shared", "shards", "cron", "timeZone", "latestOnly")
    return times | {snake_case(name): command[name] for name in names if name in command}


def ref_of(lease):
    return {"domain": lease.domain, "token": str(lease.token)}


def on_grant(command, lease):
    leases[command["id"]] = [lease]
    write(id=command["id"], **ref_of(lease))
    lease.on_lost(lambda _: write(event="lost", target=command["id"]))


def on_grants(command, granted):
    leases[command["id"]] = granted
    write(id=command["id"], leases=[ref_of(lease) for lease in granted])


def on_list(command, domains):
    write(id=command["id"], leases=[ref_of(each.lease) for each in domains if each.lease])


def on_observation(command, observation):
    if command.setdefault("first", observation) is observation:
        write(id=command["id"])
    for change in observation.changes:
        if isinstance(change, fencepost.Granted):
            write(event="granted", target=command["id"], **ref_of(change.lease))
        elif isinstance(change, fencepost.Ended):
            write(event="ended", target=command["id"], **ref_of(change))


@contextlib.contextmanager
def reporting(command, shard, lease):
    fields = {"target": command["id"], "shard": shard, "token": str(lease.token)}
    write(event="started", **fields)
    try:
        yield
    finally:
        write(event="stopped", **fields)


def ends_at_once(command, shard):
    if command.get("work") == "fails" or (command.get("work") == "firstFails" and shard == 0):
        raise RuntimeError("the work failed")
    return command.get("work") == "returns"


def on_job(command, lease, run):
    due_at_ms = round(run.due_at.timestamp() * 1000)
    write(event="started", target=command["id"], **ref_of(lease), dueAtMs=due_at_ms, attempt=run.attempt)


def on_error(command, error):
    write(id=command["id"], error=ERRORS.get(type(error), "failed"), message=str(error))


def check(command):
    [lease] = leases[command["target"]]
    state = "jeopardy" if lease.in_jeopardy() else lease.state
    write(id=command["id"], valid=state == "held", remainingMs=lease.remaining() * 1000, state=state)


def run_threads():
    aborts = {}
    finish = threading.Event()

    def slow_work(command):
        def work(lease, await_stop):
            write(event="started", target=command["id"], **ref_of(lease))
            if command.get("closes"):
                client.close()
            await_stop()
            write(event="stopping", target=command["id"])
            finish.wait()

        domain, options = command["domain"], options_of(command)
        match command["kind"]:
            case "withLease":
                with client.lease(domain, **options) as lease:
                    work(lease, lease.wait_ended)
            case "elect":
                client.elect(domain, lambda lease: work(lease, lease.wait_ended), **options)
            case "group":
                client.group(domain, lambda _, lease, stop: work(lease, stop.wait), shards=1, **options)

    def stale_leader(command):
        def lead(lease):
            write(event="started", target=command["id"], **ref_of(lease))
            finish.wait()
            raise fencepost.StaleTokenError("the token is stale", "stale")

        client.elect(command["domain"], lead, **options_of(command))

    def schedule(command, abort):
        def job(lease, run):
            ends = job_ends[command["id"]] = queue.SimpleQueue()
            on_job(command, lease, run)
            if ends.get():
                raise RuntimeError("the job failed")

        client.schedule(command["domain"], job, abort=abort, **options_of(command))

    def terminate(*_):
        client.close()
        os._exit(0)

    def handle(command):
        abort = aborts[command["id"]]

        def work(shard, lease, stop):
            if ends_at_once(command, shard):
                return
            with reporting(command, shard, lease):
                stop.wait()

        def lead(lease):
            with reporting(command, None, lease):
                while lease.state == "held" and not abort.wait(0.05):
                    pass

        try:
            match command["op"]:
                case "acquire":
                    on_grant(command, client.acquire(command["domain"], abort=abort, **options_of(command)))
                case "staleLeader":
                    stale_leader(command)
                case "failingWork":
                    with client.leases(command["domains"], **options_of(command)):
                        raise fencepost.StaleTokenError("a secret", "stale")
                case "slowWork":
                    slow_work(command)
                    write(id=command["id"])
                case "finish":
                    finish.set()
                    write(id=command["id"])
                case "forget":
                    aborts.clear()
                    leases.clear()
                    write(id=command["id"])
                case "close":
                    client.close()
                    write(id=command["id"])
                case "cancel":
                    aborts[command["target"]].set()
                    write(id=command["id"])
                case "shardOf":
                    write(id=command["id"], shard=fencepost.shard_of(command["key"], command["shards"]))
                case "progress":
                    leases[command["target"]][0].progress()
                    write(id=command["id"])
                case "check":
                    check(command)
                case "release":
                    for lease in leases[command["target"]]:
                        lease.release()
                    write(id=command["id"])
                case "acquireAll":
                    on_grants(command, client.acquire_all(command["domains"], **options_of(command)))
                case "list":
                    on_list(command, client.list(command["prefix"]))
                case "watch":
                    for observation in client.observe(command["prefix"], abort=abort):
                        on_observation(command, observation)
                case "group":
                    client.group(command["name"], work, abort=abort, **options_of(command))
                    write(id=command["id"])
                case "elect":
                    client.elect(command["domain"], lead, abort=abort, **options_of(command))
                    write(id=command["id"])
                case "schedule":
                    schedule(command, abort)
                    write(id=command["id"])
                case "endJob":
                    job_ends[command["target"]].put(command["fails"])
                    write(id=command["id"])
        except Exception as error:
            on_error(command, error)

    with fencepost.Client(**SETTINGS) as client:
        signal.signal(signal.SIGTERM, terminate)
        write(event="ready", complete=True)
        for command in map(json.loads, sys.stdin):
            aborts[command["id"]] = threading.Event()
            threading.Thread(target=handle, args=(command,)).start()


async def run_tasks():
    tasks = {}
    finish = asyncio.Event()

    async def slow_work(command):
        async def work(lease):
            write(event="started", target=command["id"], **ref_of(lease))
            with contextlib.suppress(asyncio.CancelledError):
                if command.get("closes"):
                    await client.close()
                await asyncio.Future()
            write(event="stopping", target=command["id"])
            await finish.wait()

        domain, options = command["domain"], options_of(command)
        match command["kind"]:
            case "withLease":
                async with client.lease(domain, cancel_on_loss=True, **options) as lease:
                    await work(lease)
            case "elect":
                await client.elect(domain, work, **options)
            case "group":
                await client.group(domain, lambda _, lease: work(lease), shards=1, **options)

    async def stale_leader(command):
        async def lead(lease):
            write(event="started", target=command["id"], **ref_of(lease))
            await finish.wait()
            raise fencepost.StaleTokenError("the token is stale", "stale")

        await client.elect(command["domain"], lead, **options_of(command))

    async def schedule(command):
        async def job(lease, run):
            ends = job_ends[command["id"]] = asyncio.Queue()
            on_job(command, lease, run)
            if await ends.get():
                raise RuntimeError("the job failed")

        await client.schedule(command["domain"], job, **options_of(command))

    async def terminate():
        await client.close()
        os._exit(0)

    async def handle(command):
        async def work(shard, lease):
            if ends_at_once(command, shard):
                return
            with reporting(command, shard, lease):
                await asyncio.Future()

        try:
            match command["op"]:
                case "acquire":
                    on_grant(command, await client.acquire(command["domain"], **options_of(command)))
                case "staleLeader":
                    await stale_leader(command)
                case "failingWork":
                    async with client.leases(command["domains"], **options_of(command)):
                        raise fencepost.StaleTokenError("a secret", "stale")
                case "slowWork":
                    await slow_work(command)
                    write(id=command["id"])
                case "finish":
                    finish.set()
                    write(id=command["id"])
                case "forget":
                    tasks.clear()
                    leases.clear()
                    write(id=command["id"])
                case "close":
                    await client.close()
                    write(id=command["id"])
                case "cancel":
                    tasks[command["target"]].cancel()
                    write(id=command["id"])
                case "shardOf":
                    write(id=command["id"], shard=fencepost.shard_of(command["key"], command["shards"]))
                case "progress":
                    leases[command["target"]][0].progress()
                    write(id=command["id"])
                case "check":
                    check(command)
                case "release":
                    for lease in leases[command["target"]]:
                        await lease.release()
                    write(id=command["id"])
                case "acquireAll":
                    on_grants(command, await client.acquire_all(command["domains"], **options_of(command)))
                case "list":
                    on_list(command, [each async for each in client.list(command["prefix"])])
                case "watch":
                    async for observation in client.observe(command["prefix"]):
                        on_observation(command, observation)
                case "group":
                    with contextlib.suppress(asyncio.CancelledError):
                        await client.group(command["name"], work, **options_of(command))
                    write(id=command["id"])
                case "elect":
                    with contextlib.suppress(asyncio.CancelledError):
                        await client.elect(command["domain"], lambda lease: work(None, lease), **options_of(command))
                    write(id=command["id"])
                case "schedule":
                    await schedule(command)
                    write(id=command["id"])
                case "endJob":
                    job_ends[command["target"]].put_nowait(command["fails"])
                    write(id=command["id"])
        except (Exception, asyncio.CancelledError) as error:
            on_error(command, error)

    async with fencepost.AsyncClient(**SETTINGS) as client:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, lambda: asyncio.create_task(terminate()))
        write(event="ready", complete=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            command = json.loads(line)
            tasks[command["id"]] = asyncio.create_task(handle(command))


if sys.argv[1:] == ["asyncio"]:
    asyncio.run(run_tasks())
else:
    run_threads()
