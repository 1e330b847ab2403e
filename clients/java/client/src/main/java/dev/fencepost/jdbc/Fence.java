package dev.fencepost.jdbc;

import dev.fencepost.FenceMovedBackException;
import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.Lease;
import dev.fencepost.internal.Rejections;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import javax.sql.DataSource;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Fences a JDBC transaction on PostgreSQL, MySQL or MariaDB. The database needs {@link #migrate}. */
@NullMarked
public final class Fence {
  /** One statement locks the fence and sets the limit, so that a paused holder never has the lock without a limit. */
  private static final String POSTGRES =
      "select fencing.advance(?, ?, ?, ?), fencing.limit_transaction(?), current_setting('fencing.found')";
  private static final String MYSQL = "call fencing_advance(?, ?, ?, ?)";
  private static final Map<String, String> REJECTIONS =
      Map.of("FT001", "stale", "FT003", "issuer", "FT004", "incarnation", "FT005", "jump");

  /** The reads and writes of one transaction. The connection and its statements are valid until the work ends. */
  @FunctionalInterface
  public interface Work<T extends @Nullable Object, E extends Exception> {
    T run(Connection connection) throws SQLException, E;
  }

  /** The time for one statement, and the previous fence. That is the grant's token on MySQL, which does not report it. */
  record Advanced(long workMs, long found) {}

  private Fence() {}

  /** Works like {@link #fenced(DataSource, List, FenceOptions, Work)}, with the default options. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      DataSource source, FencedLease lease, Work<T, E> work) throws SQLException, E {
    return fenced(source, lease, new FenceOptions(), work);
  }

  /** Works like {@link #fenced(DataSource, List, FenceOptions, Work)}, for one lease. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      DataSource source, FencedLease lease, FenceOptions options, Work<T, E> work) throws SQLException, E {
    return fenced(source, List.of(lease), options, work);
  }

  /**
   * Runs the work in a fenced transaction, commits, and returns the work's value. An exception of the work rolls back.
   * The work sees every commit of earlier holders, and can only read if all leases are shared. On PostgreSQL, a deadlock
   * or a serialization failure repeats it, for five attempts in all.
   *
   * @throws FenceRejectedException if the database rejects a token
   * @throws FenceMovedBackException if the database has lost a raise that this process has committed
   * @throws FenceLimitException if the work outlasts its {@linkplain FenceOptions#withLimit limit}
   * @throws IllegalStateException if a transaction is already open, the database is not set up, or the work leaves its
   *     transaction or writes under a shared lease
   * @throws SQLException for any other error. If the connection is lost during the commit, the result is unknown.
   */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      DataSource source, List<? extends FencedLease> leases, FenceOptions options, Work<T, E> work)
      throws SQLException, E {
    var call = new FencedCall(leases, options.limit);
    call.ownsConnection = true;
    return call.<T, E>runSql(() -> {
      try (var connection = source.getConnection()) {
        return run(call, connection, options, work);
      }
    });
  }

  /** Works like {@link #fenced(Connection, List, FenceOptions, Work)}, with the default options. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      Connection connection, FencedLease lease, Work<T, E> work) throws SQLException, E {
    return fenced(connection, lease, new FenceOptions(), work);
  }

  /** Works like {@link #fenced(Connection, List, FenceOptions, Work)}, for one lease. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      Connection connection, FencedLease lease, FenceOptions options, Work<T, E> work) throws SQLException, E {
    return fenced(connection, List.of(lease), options, work);
  }

  /**
   * Works like {@link #fenced(DataSource, List, FenceOptions, Work)}, on a connection without an open transaction. The
   * connection keeps its settings, and stays open unless the limit passes.
   */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      Connection connection, List<? extends FencedLease> leases, FenceOptions options, Work<T, E> work)
      throws SQLException, E {
    var call = new FencedCall(leases, options.limit);
    return call.<T, E>runSql(() -> run(call, connection, options, work));
  }

  private static <T extends @Nullable Object, E extends Exception> T run(
      FencedCall call, Connection connection, FenceOptions options, Work<T, E> work) throws SQLException, E {
    try (var borrowed = new BorrowedConnection(connection)) {
      if (options.isolation != null) borrowed.setIsolation(options.isolation);
      while (true) {
        var transaction = new FencedTransaction(call, connection, /* managed= */ false);
        try {
          T value;
          try (var handle = new WorkConnection(connection)) {
            if (!transaction.start(kill -> handle.cancel())) continue;
            value = handle.run(work);
          }
          transaction.finish(true);
          return value;
        } catch (Throwable error) {
          transaction.leave();
          transaction.retireIfReadOnly(error);
          transaction.explain(error);
          if (!transaction.mayRepeat(error)) throw error;
        }
      }
    }
  }

  /** Works like {@link #write(DataSource, List, FenceOptions, List)}, for one lease and with the default options. */
  public static long[] write(DataSource source, FencedLease lease, SqlStatement... statements) throws SQLException {
    return write(source, List.of(lease), new FenceOptions(), List.of(statements));
  }

  /**
   * Commits the statements in one transaction, and returns their row counts. A count of 0 does not roll back. The call
   * has the guarantees and the exceptions of {@link #fenced(DataSource, List, FenceOptions, Work)}. A lost connection
   * leaves the result unknown.
   *
   * <p>With pgjdbc it takes one round trip. The statements travel in turn with another driver, or if one has a
   * question mark that is no placeholder.
   */
  public static long[] write(
      DataSource source, List<? extends FencedLease> leases, FenceOptions options, List<SqlStatement> statements)
      throws SQLException {
    var call = new FencedCall(leases, options.limit);
    call.ownsConnection = true;
    return call.runSql(() -> {
      try (var connection = source.getConnection()) {
        return runStatements(call, connection, options, List.copyOf(statements));
      }
    });
  }

  /** Works like {@link #write(Connection, List, FenceOptions, List)}, for one lease and with the default options. */
  public static long[] write(Connection connection, FencedLease lease, SqlStatement... statements) throws SQLException {
    return write(connection, List.of(lease), new FenceOptions(), List.of(statements));
  }

  /** Works like {@link #write(DataSource, List, FenceOptions, List)}, on a connection without an open transaction. */
  public static long[] write(
      Connection connection, List<? extends FencedLease> leases, FenceOptions options, List<SqlStatement> statements)
      throws SQLException {
    var call = new FencedCall(leases, options.limit);
    return call.runSql(() -> runStatements(call, connection, options, List.copyOf(statements)));
  }

  /**
   * Adds a message to the outbox in the work of {@code fenced}, and returns its id. The message is sent only if the
   * transaction commits. {@link SqlStatement#enqueue} does the same in {@code write}.
   *
   * @throws SQLException for an invalid queue, invalid JSON, or a domain that the transaction has not fenced
   * @throws IllegalArgumentException if the database is not PostgreSQL
   * @throws IllegalStateException if the database is not set up for this role and version
   */
  public static String enqueue(Connection connection, OutboxEntry entry) throws SQLException {
    return OutboxEntry.enqueue(connection, entry.values());
  }

  private static long[] runStatements(
      FencedCall call, Connection connection, FenceOptions options, List<SqlStatement> statements) throws SQLException {
    var batched = new FencedBatch(call, connection, statements).commit(options);
    if (batched.isPresent()) return batched.get();
    return run(call, connection, options, db -> {
      var counts = new long[statements.size()];
      for (int at = 0; at < counts.length; at++) counts[at] = statements.get(at).execute(db);
      return counts;
    });
  }

  /**
   * Installs or upgrades the guard's schema, grants access, and protects tables. It may run again. Connect as the owner
   * of the tables. On PostgreSQL these steps are one transaction, and tables with the triggers of an earlier release are
   * then upgraded one at a time. On MySQL and MariaDB, a failure keeps the earlier steps.
   *
   * @throws IllegalStateException if the connection has an open transaction
   */
  public static void migrate(Connection connection, Migration migration) throws SQLException {
    try (var borrowed = new BorrowedConnection(connection)) {
      migration.apply(borrowed.connection);
    }
  }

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
  static Advanced advance(Connection connection, Grant grant, Duration limit, int waitSeconds) throws SQLException {
    FenceOptions.checkLimit(limit);
    if (connection.getAutoCommit()) {
      throw new IllegalStateException("The connection is in autocommit mode, so the fence would end before the next "
          + "statement. Begin a transaction on it first, with setAutoCommit(false) or @Transactional.");
    }
    boolean postgres = Sql.isPostgres(connection);
    try (var statement = connection.prepareStatement(postgres ? POSTGRES : MYSQL)) {
      statement.setString(1, grant.domain());
      statement.setLong(2, grant.token());
      statement.setString(3, grant.issuer());
      statement.setString(4, grant.incarnation());
      if (postgres) statement.setInt(5, (int) limit.toMillis());
      if (waitSeconds > 0) statement.setQueryTimeout(waitSeconds);
      statement.execute();
      if (!postgres) return new Advanced(Long.MAX_VALUE, grant.token());
      try (var row = statement.getResultSet()) {
        row.next();
        return new Advanced(row.getLong(2), row.getLong(3));
      }
    } catch (SQLException error) {
      forbidWrites(connection, postgres, error);
      String state = String.valueOf(error.getSQLState());
      if (REJECTIONS.containsKey(state)) {
        Rejections.report(List.of(grant), REJECTIONS.get(state));
        throw new FenceRejectedException(REJECTIONS.get(state), error);
      }
      Sql.requireSetUp(error);
      throw error;
    }
  }

  /** A transaction survives an error on MySQL, and on PostgreSQL with a savepoint or the driver's autosave. */
  private static void forbidWrites(Connection connection, boolean postgres, SQLException cause) {
    try {
      connection.rollback();
      if (postgres) Sql.setPostgresReadOnly(connection);
      else Sql.execute(connection, "start transaction read only");
    } catch (SQLException failed) {
      cause.addSuppressed(failed);
      // For example, a connection of a distributed transaction rejects the rollback.
      Sql.abort(connection, cause);
    }
  }
}
