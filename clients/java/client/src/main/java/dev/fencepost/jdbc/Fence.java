package dev.fencepost.jdbc;

import dev.fencepost.Grant;
import dev.fencepost.Lease;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/** Fences a JDBC transaction on PostgreSQL, MySQL or MariaDB. The database needs {@code fencepost fence migrate}. */
public final class Fence {
  /** One statement locks the fence and sets the limit, so that a paused holder never has the lock without a limit. */
  private static final String POSTGRES = "select fencing.advance(?, ?, ?, ?), fencing.limit_transaction(?)";
  private static final String MYSQL = "call fencing_advance(?, ?, ?, ?)";
  private static final Map<String, String> REJECTIONS =
      Map.of("FT001", "stale", "FT003", "issuer", "FT004", "incarnation", "FT005", "jump");
  /** An unknown schema, an unknown function, a missing privilege, and MySQL's state for all of them. */
  private static final Set<String> NOT_SET_UP = Set.of("3F000", "42883", "42501", "42000");

  private Fence() {}

  /** Works like {@link #advance(Connection, Grant, Duration)}, with the lease's TTL as the limit. */
  public static void advance(Connection connection, Lease lease) throws SQLException {
    advance(connection, lease.grant(), lease.info().ttl());
  }

  /**
   * Checks and raises the fence of the domain, and locks it until the caller's transaction ends. Call it first in the
   * transaction, before any savepoint. The database decides, so a lost lease passes until a higher token has arrived.
   *
   * <p>If the database fails the call, the transaction is rolled back and replaced by a read-only one. A caller that
   * swallows the exception therefore cannot write until it has ended that transaction. If the replacement fails, the
   * connection is closed.
   *
   * @param limit how long the transaction may block the next holder, from 100 ms to a day. Before PostgreSQL 17, each
   *     statement and each idle period gets a third of it. MySQL and MariaDB ignore it.
   * @throws FenceRejectedException if the database rejects the token
   * @throws IllegalStateException if the connection is in autocommit mode, or the database is not set up
   * @throws IllegalArgumentException for another database, or a limit outside its range
   */
  public static void advance(Connection connection, Grant grant, Duration limit) throws SQLException {
    advance(connection, grant, limit, 0);
  }

  /** Waits for a locked fence for at most {@code waitSeconds}. With 0, the connection's own limits apply. */
  static void advance(Connection connection, Grant grant, Duration limit, int waitSeconds) throws SQLException {
    if (limit.compareTo(Duration.ofMillis(100)) < 0 || limit.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException("The limit must be from 100 ms to a day, not " + limit + ".");
    }
    if (connection.getAutoCommit()) {
      throw new IllegalStateException("The connection is in autocommit mode, so the fence would end before the next "
          + "statement. Begin a transaction on it first, with setAutoCommit(false) or @Transactional.");
    }
    boolean postgres = isPostgres(connection.getMetaData().getDatabaseProductName());
    try (var statement = connection.prepareStatement(postgres ? POSTGRES : MYSQL)) {
      statement.setString(1, grant.domain());
      statement.setLong(2, grant.token());
      statement.setString(3, grant.issuer());
      statement.setString(4, grant.incarnation());
      if (postgres) statement.setInt(5, (int) limit.toMillis());
      if (waitSeconds > 0) statement.setQueryTimeout(waitSeconds);
      statement.execute();
    } catch (SQLException error) {
      forbidWrites(connection, postgres, error);
      String state = String.valueOf(error.getSQLState());
      if (REJECTIONS.containsKey(state)) throw new FenceRejectedException(REJECTIONS.get(state), error);
      if (!NOT_SET_UP.contains(state)) throw error;
      throw new IllegalStateException(
          "The database is not set up for this role. Run `fencepost fence migrate --grant ROLE --at URL`.", error);
    }
  }

  private static boolean isPostgres(String product) {
    return switch (product) {
      case "PostgreSQL" -> true;
      case "MySQL", "MariaDB" -> false;
      default -> throw new IllegalArgumentException("A fence needs PostgreSQL, MySQL or MariaDB, not " + product + ".");
    };
  }

  /** A transaction survives an error on MySQL, and on PostgreSQL with a savepoint or the driver's autosave. */
  private static void forbidWrites(Connection connection, boolean postgres, SQLException cause) {
    try (var statement = connection.createStatement()) {
      connection.rollback();
      statement.execute(postgres ? "set transaction read only" : "start transaction read only");
      if (postgres) requireReadOnly(statement);
    } catch (SQLException failed) {
      cause.addSuppressed(failed);
      try {
        // For example, a connection of a distributed transaction rejects the rollback.
        connection.abort(Runnable::run);
      } catch (SQLException broken) {
        cause.addSuppressed(broken);
      }
    }
  }

  /** With autosave and cleanupSavepoints, an older pgjdbc sets the mode in a savepoint, whose release undoes it. */
  private static void requireReadOnly(Statement statement) throws SQLException {
    try (var mode = statement.executeQuery("show transaction_read_only")) {
      if (!mode.next() || !mode.getString(1).equals("on")) throw new SQLException("The transaction stayed writable.");
    }
  }
}
