package dev.fencepost.jdbc;

import dev.fencepost.FenceMovedBackException;
import dev.fencepost.FencedLease;
import dev.fencepost.GuardException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** Fences a JDBC transaction on PostgreSQL, MySQL or MariaDB. The database needs {@link #migrate}. */
@NullMarked
public final class Fence {
  /** The reads and writes of one transaction. The connection and its statements are valid until the work ends. */
  @FunctionalInterface
  public interface Work<T extends @Nullable Object, E extends Exception> {
    T run(Connection connection) throws SQLException, E;
  }

  /** Runs the work in one transaction, and commits through the connection. */
  interface Attempt<T extends @Nullable Object, E extends Exception> {
    T run(WorkConnection lent) throws SQLException, E;
  }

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
   * @throws GuardException with another code if a transaction is already open, the database is not set up, or the work
   *     leaves its transaction, writes under a shared lease, or returns a lazy stream or a pending future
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
    return Fence.<T, E>runAttempts(call, connection, options, lent -> {
      T value = FinishedValue.require(work.run(lent.handle()));
      lent.commit();
      return value;
    });
  }

  static <T extends @Nullable Object, E extends Exception> T runAttempts(
      FencedCall call, Connection connection, FenceOptions options, Attempt<T, E> attempt) throws SQLException, E {
    try (var borrowed = new BorrowedConnection(connection)) {
      if (options.isolation != null) borrowed.setIsolation(options.isolation);
      while (true) {
        var transaction = new FencedTransaction(call, connection, /* managed= */ false);
        try (var lent = new WorkConnection(connection, transaction)) {
          if (transaction.start(kill -> lent.cancel())) return attempt.run(lent);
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
   * @throws GuardException if the database is not set up for this role and version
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
   * @throws GuardException if the connection has an open transaction
   */
  public static void migrate(Connection connection, Migration migration) throws SQLException {
    try (var borrowed = new BorrowedConnection(connection)) {
      migration.apply(borrowed.connection);
    }
  }

  /** Works like {@link #advance(Connection, List, Duration)}, for one lease and with its TTL as the limit. */
  public static void advance(Connection connection, FencedLease lease) throws SQLException {
    new JoinedCall(new FencedCall(List.of(lease), null), connection).lockAndRemember();
  }

  /** Works like {@link #advance(Connection, List, Duration)}, for one lease. */
  public static void advance(Connection connection, FencedLease lease, Duration limit) throws SQLException {
    advance(connection, List.of(lease), limit);
  }

  /**
   * Checks and raises the fences, and locks them until the caller's transaction ends. Call it first in the transaction,
   * before any savepoint. If all leases are shared, PostgreSQL makes the transaction read-only.
   *
   * <p>If the call fails, the transaction is rolled back and replaced by a read-only one. A caller that swallows the
   * exception therefore cannot write until it has ended that transaction. If the replacement fails, the connection is
   * closed.
   *
   * @param limit how long the transaction may block the next holder, from 100 ms to a day. On MySQL and MariaDB, the
   *     connection's idle timeout must not exceed it.
   * @throws FenceRejectedException if the database rejects a token
   * @throws FenceMovedBackException if the database has lost a raise that this process has seen committed
   * @throws GuardException with another code if the database is not set up, or if the transaction would be less safe than
   *     that of {@code fenced}, for example because its snapshot is older than the raise
   * @throws IllegalArgumentException for another database, or a limit outside its range
   */
  public static void advance(Connection connection, List<? extends FencedLease> leases, Duration limit) throws SQLException {
    FenceOptions.checkLimit(limit);
    new JoinedCall(new FencedCall(leases, limit), connection).lockAndRemember();
  }
}
