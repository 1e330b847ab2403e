package dev.fencepost.redis;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.fencepost.internal.Guards;
import io.lettuce.core.LettuceFutures;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.cluster.api.StatefulRedisClusterConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import io.netty.buffer.ByteBuf;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.NullMarked;

/** Creates guards for Lettuce. They need no change to its reconnection. */
@NullMarked
public final class LettuceFence {
  private LettuceFence() {}

  /** Returns a guard for one server or a cluster. The connection's timeout applies, and the caller closes it. */
  public static RedisFence of(StatefulConnection<String, String> connection) {
    if (connection instanceof StatefulRedisClusterConnection<String, String> cluster) {
      return new RedisFence(new Cluster(cluster), true);
    }
    return new RedisFence((key, command, args) -> send(connection, key, command, args), false);
  }

  private record Cluster(StatefulRedisClusterConnection<String, String> connection) implements Driver {
    @Override
    public Object send(String key, String command, List<String> args) {
      return LettuceFence.send(connection, key, command, args);
    }

    @Override
    public List<Object> sendToPrimaries(String command, List<String> args) {
      return connection.getPartitions().stream().filter(node -> !node.hasNoSlots())
          .map(node -> LettuceFence.send(connection.getConnection(node.getNodeId()), "", command, args)).toList();
    }
  }

  private static Object send(StatefulConnection<String, String> connection, String key, String name, List<String> words) {
    if (connection instanceof StatefulRedisConnection<?, ?> single && single.isMulti()) {
      throw Guards.unsafeUse("The connection is inside MULTI. Give the guard a connection of its own.");
    }
    var args = new CommandArgs<>(StringCodec.UTF8);
    for (String word : words) {
      if (word.equals(key)) args.addKey(word);
      else args.addValue(word);
    }
    var once = new SentOnce(CommandType.valueOf(name), args);
    var command = new AsyncCommand<>(once);
    connection.dispatch(command);
    var reply = LettuceFutures.awaitOrCancel(command, connection.getTimeout().toNanos(), NANOSECONDS);
    if (!once.lost) return reply;
    throw new RedisConnectionException("The response was lost, so the result is unknown. Read the data before a retry.");
  }

  /** After a reconnect, Lettuce writes its pending commands again. It expects a reply to each, so this one pings. */
  private static final class SentOnce extends Command<String, String, List<Object>> {
    private volatile boolean sent;
    private volatile boolean lost;

    SentOnce(CommandType type, CommandArgs<String, String> args) {
      super(type, null, args);
      setOutput(new NestedMultiOutput<>(StringCodec.UTF8) {
        @Override
        public void setError(ByteBuffer reply) {
          super.setError(reply);
          // A node that redirects has not run the script.
          if (this.getError().matches("(MOVED|ASK) .*")) sent = false;
        }
      });
    }

    @Override
    public void encode(ByteBuf buffer) {
      lost = sent;
      sent = true;
      if (lost) new Command<String, String, Void>(CommandType.PING, null).encode(buffer);
      else super.encode(buffer);
    }
  }
}
