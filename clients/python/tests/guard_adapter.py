"""The adapter of test/guard/fenced/README.md. With a synchronous library, each command has its own thread."""

import asyncio
import base64
import contextlib
import json
import os
import re
import sys
import threading
from concurrent.futures import Future
from decimal import Decimal

from guard_libraries import connect, set_up_django, settled

import fencepost

LIBRARY, URL = os.environ["GUARD_LIBRARY"], os.environ["GUARD_URL"]
client, resumes, held, output = fencepost.Client(), {}, {}, threading.Lock()


class WorkError(Exception):
    pass


KINDS = {
    WorkError: "work",
    fencepost.LeaseLostError: "lost",
    fencepost.StaleTokenError: "stale",
    fencepost.FenceRejectedError: "rejected",
    fencepost.FenceMovedBackError: "moved_back",
    fencepost.WorkTimeoutError: "limit",
}


def write(**message):
    with output:
        print(json.dumps(message), flush=True)


def received(shape, headers):
    if headers is None:
        return None
    # aio-pika delivers a bytearray.
    collect, binary = (dict, bytearray) if shape == "map" else (list, bytes)
    return collect(
        (each["name"], binary(base64.b64decode(each["base64"])) if "base64" in each else each.get("value"))
        for each in headers
    )


def lease_of(command):
    if "shape" in command:
        return fencepost.from_headers(received(command["shape"], command["headers"]))
    if wanted := command.get("acquire"):
        held[command["id"]] = client.acquire(wanted["domain"], ttl=wanted["ttlMs"] / 1000, shared=wanted["shared"])
        return held[command["id"]]
    if "leases" in command:
        return [fencepost.from_headers(each) for each in command["leases"]]
    return fencepost.from_headers(command["lease"])


def entry_of(fields):
    text, cancel = fields["json"], fields.get("cancelIfSuperseded", False)
    body = {"payload": json.loads(text, parse_float=Decimal)} if fields.get("asValue") else {"json": text}
    return fencepost.OutboxEntry(fields["queue"], fields["domain"], **body, cancel_if_superseded=cancel)


async def wait(target):
    resumes[target] = Future()
    write(event="waiting", target=target)
    await asyncio.wrap_future(resumes[target])


async def work(db, command):
    value = None
    for step in command["steps"]:
        match step:
            case {"read": row}:
                value = await db.read(row)
            case {"increment": row}:
                await db.increment(row)
            case {"sql": text}:
                await db.sql(text)
            case {"enqueue": fields}:
                value = await db.enqueue(entry_of(fields))
            case {"swallow": text}:
                with contextlib.suppress(Exception):
                    await db.sql(text)
            case {"busy": text}:
                while True:
                    await db.sql(text)
                    await asyncio.sleep(0.05)
            case {"commit": _}:
                await db.commit()
            case {"wait": _}:
                await wait(command["id"])
            case {"fail": _}:
                raise WorkError
    return value


def statement(text=None, values=(), enqueue=None):
    if enqueue:
        return entry_of(enqueue)
    uses_asyncpg = URL.startswith("postgres") and "async" in LIBRARY and "psycopg" not in LIBRARY
    return text if uses_asyncpg else re.sub(r"\$\d", "%s", text), values


async def call(db, command):
    limit = command["limitMs"] / 1000 if "limitMs" in command else None
    options = {"limit": limit, "isolation": command.get("isolation")}
    if command["op"] == "write":
        return await db.write(lease_of(command), [statement(**each) for each in command["statements"]], **options)
    async with db.fenced(lease_of(command), **options):
        return await work(db, command)


async def nested(db, command):
    await db.begin()
    await db.sql(command["before"])
    try:
        return await call(db, command)
    finally:
        await wait(command["id"])
        await db.rollback()


async def block(db, command):
    wanted = command["acquire"]
    with client.lease(wanted["domain"], ttl=wanted["ttlMs"] / 1000) as lease:
        async with db.fenced(lease):
            await work(db, command)
        await wait(command["id"])
        if "stepsAfter" in command:
            async with db.fenced(lease):
                await work(db, {"steps": command["stepsAfter"]})


async def on_database(command):
    db = await connect(LIBRARY, command.get("url", URL))
    try:
        if command["op"] == "migrate":
            tables = {"protect": command["protect"], "protect_column": command["protectColumn"]}
            only = {"only_columns": command.get("onlyColumns"), "only_operations": command.get("onlyOperations")}
            return await db.migrate(grant=command["grant"], **tables, **only)
        if command["op"] == "nested":
            return await nested(db, command)
        if command["op"] == "block":
            return await block(db, command)
        if "preload" in command:
            await db.read(command["preload"])
            await wait(command["id"])
        return [await call(db, command) for _ in range(command.get("repeat", 1))][-1]
    finally:
        await db.close()


async def perform(command):
    response = {}
    try:
        match command:
            case {"op": "resume", "target": target}:
                resumes[target].set_result(None)
            case {"op": "release", "target": target}:
                held.pop(target).release()
            case {"op": "headers"}:
                headers = fencepost.to_headers(lease_of(command))
                response["lease"] = {name.lower(): value for name, value in headers.items()}
            case {"op": "redis", "commands": commands}:
                response["value"] = await settled(guard.fenced(lease_of(command), commands))
            case {"op": "redis", "script": lua, "keys": keys, "args": args}:
                response["value"] = await settled(guard.fenced_script(lease_of(command), lua, keys, args))
            case _:
                response["value"] = await on_database(command)
    except Exception as error:
        response = {"error": KINDS.get(type(error), "failed"), "message": str(error)}
        response["notDone"] = getattr(error, "outcome", None) == "not-done"
    write(id=command["id"], **response)


async def main():
    tasks = []
    write(event="ready")
    while line := await asyncio.to_thread(sys.stdin.readline):
        steps = perform(json.loads(line))
        if "async" in LIBRARY:
            tasks.append(asyncio.create_task(steps))
        else:
            threading.Thread(target=asyncio.run, args=(steps,), daemon=True).start()


if LIBRARY == "django":
    os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "1"
    set_up_django(default=URL, mariadb=URL)
elif LIBRARY == "redis":
    import redis

    guard = fencepost.RedisFence(redis.from_url(URL))
elif LIBRARY == "redis-async":
    import redis.asyncio

    guard = fencepost.AsyncRedisFence(redis.asyncio.from_url(URL))
asyncio.run(main())
