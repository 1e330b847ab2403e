"""The adapter of docs/testing/client-conformance.md. It uses the synchronous API, or asyncio with that argument."""

import asyncio
import json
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


def write(**message):
    with output_lock:
        print(json.dumps(message), flush=True)


def options_of(command):
    return {"ttl": command["ttlMs"] / 1000, "wait": command.get("waitMs", 0) / 1000}


def on_grant(command, lease):
    leases[command["id"]] = lease
    write(id=command["id"], token=str(lease.token))
    lease.on_lost(lambda _: write(event="lost", target=command["id"]))


def on_error(command, error):
    write(id=command["id"], error=ERRORS.get(type(error), "failed"), message=str(error))


def check(command):
    remaining = leases[command["target"]].remaining()
    write(id=command["id"], valid=remaining > 0, remainingMs=remaining * 1000)


def run_threads():
    aborts = {}

    def handle(command):
        try:
            match command["op"]:
                case "acquire":
                    abort = aborts[command["id"]]
                    on_grant(command, client.acquire(command["domain"], abort=abort, **options_of(command)))
                case "cancel":
                    aborts[command["target"]].set()
                    write(id=command["id"])
                case "check":
                    check(command)
                case "release":
                    leases[command["target"]].release()
                    write(id=command["id"])
        except Exception as error:
            on_error(command, error)

    with fencepost.Client() as client:
        write(event="ready")
        for command in map(json.loads, sys.stdin):
            aborts[command["id"]] = threading.Event()
            threading.Thread(target=handle, args=(command,)).start()


async def run_tasks():
    tasks = {}

    async def handle(command):
        try:
            match command["op"]:
                case "acquire":
                    on_grant(command, await client.acquire(command["domain"], **options_of(command)))
                case "cancel":
                    tasks[command["target"]].cancel()
                    write(id=command["id"])
                case "check":
                    check(command)
                case "release":
                    await leases[command["target"]].release()
                    write(id=command["id"])
        except (Exception, asyncio.CancelledError) as error:
            on_error(command, error)

    async with fencepost.AsyncClient() as client:
        write(event="ready")
        while line := await asyncio.to_thread(sys.stdin.readline):
            command = json.loads(line)
            tasks[command["id"]] = asyncio.create_task(handle(command))


if sys.argv[1:] == ["asyncio"]:
    asyncio.run(run_tasks())
else:
    run_threads()
