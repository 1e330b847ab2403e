package dev.fencepost.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import org.jspecify.annotations.NullMarked;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Connection;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.exceptions.JedisMovedDataException;
import redis.clients.jedis.util.JedisClusterCRC16;
import redis.clients.jedis.util.Pool;

/** Creates guards for Jedis. They use its connections directly, because its retries could apply an operation twice. */
@NullMarked
public final class JedisFence {
  private JedisFence() {}

  /** Returns a guard for one server. Pass a client's {@code getPool()}, a {@code JedisPool} or a {@code JedisSentinelPool}. */
  public static RedisFence of(Pool<?> pool) {
    return new RedisFence((key, command, args) -> {
      Object resource = pool.getResource();
      if (resource instanceof Jedis jedis) {
        try (jedis) {
          return send(jedis.getConnection(), command, args);
        }
      }
      try (var connection = (Connection) resource) {
        return send(connection, command, args);
      }
    }, false);
  }

  /**
   * Returns a guard for a cluster. While a domain's slot moves, an operation fails unapplied after five attempts.
   *
   * @param bySlot {@code client::getConnectionFromSlot}, for which the cluster clients of Jedis have no common type
   */
  public static RedisFence ofCluster(UnifiedJedis client, IntFunction<Connection> bySlot) {
    return new RedisFence(new Cluster(client, bySlot, new AtomicBoolean()), true);
  }

  private record Cluster(UnifiedJedis client, IntFunction<Connection> bySlot, AtomicBoolean outdated) implements Driver {
    @Override
    public Object send(String key, String command, List<String> args) {
      // A read may be retried, and makes the client find the slot's new node.
      if (outdated.getAndSet(false)) client.pttl(key);
      return sendToSlot(JedisClusterCRC16.getSlot(key), command, args);
    }

    @Override
    public List<Object> sendToPrimaries(String command, List<String> args) {
      // Each range has its first slot, its last slot and its primary.
      var slotByPrimary = new HashMap<Object, Integer>();
      for (Object each : (List<?>) send("", "CLUSTER", List.of("SLOTS"))) {
        var range = (List<?>) each;
        slotByPrimary.put(range.get(2), ((Long) range.get(0)).intValue());
      }
      return slotByPrimary.values().stream().map(slot -> sendToSlot(slot, command, args)).toList();
    }

    private Object sendToSlot(int slot, String command, List<String> args) {
      try (var connection = bySlot.apply(slot)) {
        return JedisFence.send(connection, command, args);
      } catch (JedisException error) {
        if (error instanceof JedisMovedDataException || !(error instanceof JedisDataException)) outdated.set(true);
        throw error;
      }
    }
  }

  private static Object send(Connection connection, String command, List<String> args) {
    return decode(connection.executeCommand(new CommandArguments(Protocol.Command.valueOf(command)).addObjects(args)));
  }

  private static Object decode(Object reply) {
    return switch (reply) {
      case byte[] bytes -> new String(bytes, UTF_8);
      case Map.Entry<?, ?> pair -> decode(Arrays.asList(pair.getKey(), pair.getValue()));
      case List<?> list -> list.stream().map(JedisFence::decode).toList();
      case null, default -> reply;
    };
  }
}
