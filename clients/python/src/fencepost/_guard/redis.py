"""The guard for Redis and Valkey. One Lua script checks the fences, raises them and runs the work."""

import hashlib
import math
import sys
from collections.abc import Sequence
from typing import Any

from .._errors import FenceMovedBackError, FenceSetupError, InvalidOptionsError, RedisCommandError, SharedLeaseError
from .committed import CommittedTokens
from .grant import Grant, Leases, grants_of, note_write, reporting
from .sql_errors import rejection
from .support import is_a, run_now, settled, shipped
from .versions import require_usable

Value = str | bytes | int | float

# Lua's `unpack` returns at most 8 000 values.
_MAX_PARTS = 7_000
_FORBIDDEN_WRITE = "not allowed from read-only scripts"
_POLICY = "maxmemory-policy"
_DURABLE = {"appendonly": "yes", "appendfsync": "always", "no-appendfsync-on-rewrite": "no"}
_REJECTIONS = {
    "stale": "is stale: token {token} has already been accepted. Stop the work of this lease.",
    "issuer": "is not from the fence's issuer {issuer}. Acquire the lease there, or run `fencepost fence reset`.",
    "incarnation": "was accepted from another incarnation. Stop the obsolete cluster, and acquire a new lease.",
    "jump": "is too far above the fence {token}. If it is the latest granted token, run `fencepost fence reset`.",
}


class RedisFence:
    """Guards Redis 7 or Valkey through a `Redis` or `RedisCluster` of redis-py. Keep one for each client.

    An operation is never sent twice, whatever the client's retry settings. After a connection error its result is
    unknown. On a cluster, each key needs the domain as its hash tag, as in `{orders/eu}:stock`.

    Args:
        cache: Declares that this Redis is a cache, so that lost fences are acceptable. Otherwise calls fail until the
            guard has verified that no primary can evict a fence, or lose one in a crash.
    """

    def __init__(self, client: Any, *, cache: bool = False) -> None:
        self._guard = _Guard(client, "redis", cache)

    def fenced(self, lease: Leases, commands: Sequence[Sequence[Value]]) -> list[Any]:
        """Atomically checks and raises the fence, runs commands such as `["INCR", "n"]`, and returns their replies.

        Raises:
            FenceRejectedError: The fence rejects the lease. The subclass `StaleTokenError` means a higher token.
            FenceMovedBackError: The server has lost a token that this guard has stored.
            SharedLeaseError: A command wrote under a shared lease.
            RedisCommandError: A command failed. The earlier ones stay applied.
            FenceSetupError: The server can lose fences or hides its settings, or the stored fence is damaged.
        """
        return run_now(self._guard.commands(lease, commands))

    def fenced_script(self, lease: Leases, lua: str, keys: Sequence[Value] = (), args: Sequence[Value] = ()) -> Any:
        """Works like `fenced` for a Lua script with `KEYS` and `ARGV`, and returns its value.

        A script that fails raises the driver's error, and its earlier writes stay applied.
        """
        return run_now(self._guard.script(lease, lua, keys, args))


class AsyncRedisFence:
    """Works like `RedisFence`, for a client of `redis.asyncio`."""

    def __init__(self, client: Any, *, cache: bool = False) -> None:
        self._guard = _Guard(client, "redis.asyncio", cache)

    async def fenced(self, lease: Leases, commands: Sequence[Sequence[Value]]) -> list[Any]:
        """Works like `RedisFence.fenced`."""
        return await self._guard.commands(lease, commands)

    async def fenced_script(
        self, lease: Leases, lua: str, keys: Sequence[Value] = (), args: Sequence[Value] = ()
    ) -> Any:
        """Works like `RedisFence.fenced_script`."""
        return await self._guard.script(lease, lua, keys, args)


class _Guard:
    def __init__(self, client: Any, module: str, cache: bool) -> None:
        if not isinstance(cache, bool):
            raise InvalidOptionsError(f"cache must be True or False, not {cache!r:.100}.")
        pipeline = is_a(client, f"{module}.client", "Pipeline") or is_a(client, f"{module}.cluster", "ClusterPipeline")
        if pipeline or not is_a(client, module, "Redis", "RedisCluster"):
            raise InvalidOptionsError(
                f"The client must be a {module}.Redis or {module}.RedisCluster, not {type(client)}. "
                "RedisFence takes a synchronous client, and AsyncRedisFence an asynchronous one."
            )
        require_usable("redis")
        self._client = client
        self._cluster = is_a(client, module, "RedisCluster")
        self._errors = sys.modules["redis.exceptions"]
        self._committed = CommittedTokens()
        self._must_verify = not cache

    async def commands(self, leases: Leases, commands: Sequence[Sequence[Value]]) -> list[Any]:
        args: list[Value] = []
        for number, command in enumerate(commands, 1):
            _check_values(f"Command {number}", command)
            if not 1 <= len(command) <= _MAX_PARTS:
                raise InvalidOptionsError(f"Command {number} must have 1 to {_MAX_PARTS} parts, not {len(command)}.")
            if (name := _text(command[0]).upper()) in ("FLUSHALL", "FLUSHDB", "SWAPDB"):
                raise InvalidOptionsError(f"Command {number}, {name}, would delete or move the fences. Leave it out.")
            args += [len(command), *command]
        with reporting(leases):
            replies, *failure = await self._run(grants_of(leases), shipped("redis.lua"), [] if args else None, args)
        note_write(leases)
        if failure:
            reply = _text(failure[0])
            raise SharedLeaseError if _FORBIDDEN_WRITE in reply else RedisCommandError(reply, replies)
        return list(replies)

    async def script(self, leases: Leases, lua: str, keys: Sequence[Value], args: Sequence[Value]) -> Any:
        if not isinstance(lua, str):
            raise InvalidOptionsError(f"lua must be the text of a script, not {type(lua)}.")
        _check_values("keys", keys)
        _check_values("args", args)
        before, _, after = shipped("redis.lua").split("--[[work]]")
        try:
            with reporting(leases):
                result = await self._run(grants_of(leases), f"{before}{lua}\n{after}", keys, args)
        except self._errors.ResponseError as error:
            if _FORBIDDEN_WRITE in str(error):
                raise SharedLeaseError from error
            # Redis keeps the writes that precede a script's error.
            note_write(leases)
            raise
        note_write(leases)
        return result

    async def _run(self, grants: list[Grant], lua: str, keys: Sequence[Value] | None, args: Sequence[Value]) -> Any:
        if self._must_verify:
            await self._verify_settings()
            self._must_verify = False
        if all(grant.shared for grant in grants):
            # A script that cannot write cannot raise a fence either.
            if not all(map(self._committed.reached, grants)):
                await self._evaluate(grants, shipped("redis.lua"), None, [])
            lua = lua.replace("#!lua", "#!lua flags=no-writes", 1)
        return await self._evaluate(grants, lua, keys, args)

    async def _evaluate(
        self, grants: list[Grant], lua: str, keys: Sequence[Value] | None, args: Sequence[Value]
    ) -> Any:
        """`keys` is None if the script only raises the fences."""
        first = _fence_key(grants[0])
        reached = [self._committed.reached(grant).get("", 0) for grant in grants]
        all_keys = [*map(_fence_key, grants), *(keys or ())]
        if self._cluster and keys is not None:
            # A node starts no script with a missing key while the slot moves, so the work cannot fail halfway.
            all_keys.append(first + ":{absent}")
        sent: list[Value] = [len(all_keys), *all_keys, len(grants), first]
        for grant, token in zip(grants, reached, strict=True):
            sent += [f"{grant.token}/{token}" if token else grant.token, grant.issuer, grant.incarnation]
        try:
            digest = hashlib.sha1(lua.encode(), usedforsecurity=False).hexdigest()
            reply = await self._send_once(first, "EVALSHA", digest, *sent, *args)
        except self._errors.NoScriptError:
            reply = await self._send_once(first, "EVAL", lua, *sent, *args)
        if _text(reply[0]) != "applied":
            raise _error_of([_text(part) for part in reply], grants, reached)
        self._committed.remember(grants, "")
        return reply[2] if len(reply) > 2 else None

    async def _send_once(self, key: str, *command: Value) -> Any:
        """By default, redis-py sends a command again after a lost response, which would repeat the work."""
        client = self._client
        if self._cluster:
            # Awaiting an asynchronous client loads its slots.
            await settled(client)
            # With a named node, the client follows redirections but makes no retry.
            return await settled(client.execute_command(*command, target_nodes=client.get_node_from_key(key)))
        connection = await settled(client.connection_pool.get_connection())
        try:
            await settled(connection.send_command(*command))
            return await settled(client.parse_response(connection, command[0]))
        except BaseException as error:
            # The connection's next user must not read this command's response.
            if not isinstance(error, self._errors.ResponseError):
                await settled(connection.disconnect())
            raise
        finally:
            await settled(client.connection_pool.release(connection))

    async def _verify_settings(self) -> None:
        client = self._client
        if self._cluster:
            await settled(client)
            primaries = {f"The Redis primary {node.name}": {"target_nodes": node} for node in client.get_primaries()}
        else:
            primaries = {"Redis": {}}
        for name, target in primaries.items():
            try:
                reply = await settled(client.execute_command("CONFIG GET", _POLICY, *_DURABLE, **target))
            except self._errors.ResponseError:
                # Managed services hide their settings.
                reply = {}
            if problems := _unsafe_settings({_text(key): _text(value) for key, value in reply.items()}):
                raise FenceSetupError(
                    f"{name} may lose fences, and then accept stale writes: {'; '.join(problems)}. Correct these "
                    "settings, and allow CONFIG GET. If this Redis is a cache, so that lost fences are acceptable, "
                    "create the guard with cache=True.",
                    "UNSAFE_SETUP",
                )


def _unsafe_settings(found: dict[str, str]) -> list[str]:
    problems = [
        f"{name} is {found.get(name, 'hidden')}, and must be {safe}"
        for name, safe in _DURABLE.items()
        if found.get(name) != safe
    ]
    if _POLICY not in found or found[_POLICY].startswith("allkeys-"):
        problems.append(f"{_POLICY} is {found.get(_POLICY, 'hidden')}, and must not be allkeys-*")
    return problems


def _error_of(reply: list[str], grants: list[Grant], reached: list[int]) -> Exception:
    if reply[0] == "prefixed":
        return InvalidOptionsError(f"The client changed the fence's key to {reply[1]}. Use one without a key prefix.")
    grant = grants[at := int(reply[1]) - 1]
    if reply[0] == "moved":
        return FenceMovedBackError(grant.domain, reached[at], int(reply[2]))
    if reply[0] == "damaged":
        return FenceSetupError(
            f"The fence of {grant.domain} is damaged: {reply[2]}. Run `fencepost fence reset`.", "UNSAFE_SETUP"
        )
    problem = _REJECTIONS[reply[5]].format(token=reply[2], issuer=reply[3])
    return rejection(f"Token {grant.token} of {grant.domain} {problem}", reply[5])


def _check_values(name: str, values: Sequence[Value]) -> None:
    if isinstance(values, str | bytes) or not isinstance(values, Sequence):
        raise InvalidOptionsError(f"{name} must be a list of values, not {values!r:.100}.")
    for each in values:
        if isinstance(each, bool) or not isinstance(each, Value) or (type(each) is float and not math.isfinite(each)):
            raise InvalidOptionsError(f"{name} may hold only strings, bytes and finite numbers, not {each!r:.100}.")


def _fence_key(grant: Grant) -> str:
    return f"fencepost:fence:{{{grant.domain}}}"


def _text(value: object) -> str:
    return value.decode(errors="replace") if isinstance(value, bytes) else str(value)
