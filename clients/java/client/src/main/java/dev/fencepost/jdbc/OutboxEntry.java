package dev.fencepost.jdbc;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Objects;
import org.jspecify.annotations.NullMarked;

/** A message for {@link Fence#enqueue}. The command {@code fencepost outbox run} delivers it after the commit. */
@NullMarked
public final class OutboxEntry {
  static final String SQL = "select fencing.enqueue(?, ?, ?, ?)";

  private final String queue;
  private final String domain;
  private final String json;
  private final boolean cancelIfSuperseded;

  private OutboxEntry(String queue, String domain, String json, boolean cancelIfSuperseded) {
    this.queue = Objects.requireNonNull(queue, "The queue is null.");
    this.domain = Objects.requireNonNull(domain, "The domain is null.");
    this.json = json;
    this.cancelIfSuperseded = cancelIfSuperseded;
  }

  /**
   * Returns a message whose payload is JSON text. Its numbers keep all their digits.
   *
   * @param queue selects the dispatcher: 1 to 200 letters, digits and {@code ._~:@+=-}, in segments separated by a slash
   * @param domain the domain of one of the transaction's leases, whose messages are delivered in transaction order
   * @param json the output of a JSON library
   * @throws IllegalArgumentException if the text has half a surrogate pair, which the driver would replace
   */
  public static OutboxEntry ofJson(String queue, String domain, String json) {
    if (!UTF_8.newEncoder().canEncode(Objects.requireNonNull(json, "The JSON text is null."))) {
      throw new IllegalArgumentException("The JSON text has half a surrogate pair. Cut strings only between code points.");
    }
    return new OutboxEntry(queue, domain, json, false);
  }

  /** Returns a copy. With true, it is cancelled if the domain accepts a higher token before a dispatcher claims it. */
  public OutboxEntry withCancelIfSuperseded(boolean value) {
    return new OutboxEntry(queue, domain, json, value);
  }

  Object[] values() {
    return new Object[] {queue, domain, json, cancelIfSuperseded};
  }

  /** Runs {@link #SQL}, and returns the message's id. */
  static String enqueue(Connection connection, Object[] values) throws SQLException {
    if (!Sql.isPostgres(connection)) {
      throw new IllegalArgumentException(
          "The outbox needs PostgreSQL. On MySQL and MariaDB, insert the message into a table of your own.");
    }
    try {
      return Sql.column(connection, SQL, values).getFirst();
    } catch (SQLException error) {
      Sql.requireSetUp(error);
      throw error;
    }
  }
}
