"""The Redis guard with redis-py's retries and cluster clients. The guard conformance suite has the other rules."""

import asyncio
import contextlib

import pytest
import redis.asyncio
from guard_libraries import settled
from support import SERVERS

import fencepost


@pytest.fixture
def admin():
    with redis.RedisCluster("127.0.0.1", SERVERS["redis"]) as admin:
        yield admin


@contextlib.asynccontextmanager
async def incrementer(module, kind, port, domain, **options):
    client = getattr(module, kind)(host="127.0.0.1", port=port)
    guard = (fencepost.RedisFence if module is redis else fencepost.AsyncRedisFence)(client, **options)
    lease = fencepost.Grant(domain, 5, "fencepost:prod", "a")
    yield lambda: settled(guard.fenced(lease, [["INCR", f"{{{domain}}}:n"]]))
    await settled(getattr(client, "aclose", client.close)())


@pytest.mark.parametrize("module", [redis, redis.asyncio])
@pytest.mark.parametrize("kind", ["Redis", "RedisCluster"])
def test_a_lost_response_is_not_retried(module, kind, admin, domain, monkeypatch):
    read = module.Connection.read_response

    def lose_second(reply):
        if reply == [b"applied", [], [[2]]]:
            raise redis.ConnectionError("lost")
        return reply

    def read_sync(*arguments, **named):
        return lose_second(read(*arguments, **named))

    async def read_async(*arguments, **named):
        return lose_second(await read(*arguments, **named))

    async def main():
        async with incrementer(module, kind, admin.get_node_from_key(domain).port, domain) as increment:
            assert await increment() == [1]
            with pytest.raises(redis.ConnectionError, match="lost"):
                await increment()
            assert await increment() == [3]

    monkeypatch.setattr(module.Connection, "read_response", read_sync if module is redis else read_async)
    asyncio.run(main())


@pytest.mark.parametrize("module", [redis, redis.asyncio])
def test_every_primary_must_keep_its_fences(module, admin, domain):
    own = admin.get_node_from_key(domain)
    other = next(node for node in admin.get_primaries() if node != own)

    async def main():
        async with incrementer(module, "RedisCluster", own.port, domain) as increment:
            admin.config_set("maxmemory-policy", "allkeys-lru", "appendfsync", "no", target_nodes=other)
            try:
                for _ in range(2):
                    with pytest.raises(fencepost.FenceSetupError, match=r"fsync is no.*lru.*cache=True") as caught:
                        await increment()
                assert caught.value.code == "UNSAFE_SETUP"
                async with incrementer(module, "Redis", own.port, domain) as alone:
                    assert await alone() == [1]
                async with incrementer(module, "RedisCluster", own.port, domain, cache=True) as in_cache:
                    assert await in_cache() == [2]
            finally:
                admin.config_set("maxmemory-policy", "noeviction", "appendfsync", "always", target_nodes=other)
            assert await increment() == [3]

    asyncio.run(main())


def test_hidden_settings_are_rejected(admin, lease):
    node = admin.get_node_from_key(lease.domain)
    admin.execute_command("ACL SETUSER", "managed", "on", "nopass", "~*", "+@all", "-config", target_nodes=node)
    client = redis.Redis("127.0.0.1", node.port, username="managed", password="unused")
    with client, pytest.raises(fencepost.FenceSetupError, match="appendonly is hidden"):
        fencepost.RedisFence(client).fenced(lease, [])


@pytest.mark.parametrize("module", [redis, redis.asyncio])
def test_no_work_starts_while_the_slot_moves(module, admin, domain):
    source, slot = admin.get_node_from_key(domain), admin.keyslot(domain)
    target = admin.cluster_myid(next(node for node in admin.get_primaries() if node != source))

    async def main():
        async with incrementer(module, "RedisCluster", source.port, domain) as increment:
            assert await increment() == [1]
            admin.cluster_setslot(source, target, slot, "MIGRATING")
            with pytest.raises(redis.exceptions.ClusterError):
                await increment()
            admin.cluster_setslot_stable(slot)
            assert await increment() == [2]

    asyncio.run(main())
