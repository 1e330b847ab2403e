package dev.fencepost.jdbc;

import dev.fencepost.GuardException;
import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;

/** Finds a transaction of the caller, which the guard's commit would end. */
final class OpenTransaction {
  private static final String WRITTEN = "select 'transaction' where pg_current_xact_id_if_assigned() is not null";
  /** An advisory lock of the session looks like one of the transaction. */
  private static final String HELD = WRITTEN + """
       union all select case locktype when 'advisory' then 'unknown' else 'transaction' end from pg_locks
      where pid = pg_backend_pid() and locktype in ('advisory', 'relation') and mode not in ('AccessShareLock', 'SIReadLock')""";

  private OpenTransaction() {}

  /** Rejects every transaction that the driver reports. Where a wrapper hides the driver, it also asks the server. */
  static void requireNone(Connection connection) throws SQLException {
    if (isReported(connection)) throw rejection();
    if (hidesDriver(connection)) {
      requireOnlyReads(connection);
      // The query has begun a transaction, whose isolation level could not change.
      if (!connection.getAutoCommit()) connection.commit();
    }
  }

  /** Rejects a transaction that has writes or locks, or may have them. */
  static void requireOnlyReads(Connection connection) throws SQLException {
    boolean isReported = isReported(connection);
    if (!isReported && !hidesDriver(connection)) return;
    // MySQL does not tell an application whether its transaction has only read.
    if (!Sql.isPostgres(connection)) throw rejection();
    var held = Sql.column(connection, HELD);
    boolean mayBeOpen = isReported || !connection.getAutoCommit();
    if (held.contains("transaction") || (mayBeOpen && !held.isEmpty())) throw rejection();
  }

  /**
   * Rejects the writes of an earlier user of a pooled connection, as after a plain BEGIN. A transaction manager has just
   * begun its own transaction, and its hooks may have taken locks.
   */
  static void requireUnwritten(Connection connection) throws SQLException {
    if (!isReported(connection)) return;
    if (Sql.isPostgres(connection) ? !Sql.column(connection, WRITTEN).isEmpty() : hasUsedTable(connection)) throw rejection();
  }

  /** Returns whether the connection is surely outside a transaction. */
  static boolean isAbsent(Connection connection) throws SQLException {
    return !isReported(connection) && (connection.getAutoCommit() || !hidesDriver(connection));
  }

  /** Asks MySQL or MariaDB. */
  static boolean hasUsedTable(Connection connection) throws SQLException {
    Sql.execute(connection, "call fencing_probe()");
    return !Sql.column(connection, "select cast(@fencing_used as char)").contains("0");
  }

  private static boolean hidesDriver(Connection connection) throws SQLException {
    return Sql.isPostgres(connection) && !Pgjdbc.isVisibleIn(connection);
  }

  /** JDBC cannot ask for an open transaction. Setting the access mode fails in one, and leaves it intact. */
  private static boolean isReported(Connection connection) throws SQLException {
    try {
      if (Sql.isPostgres(connection)) {
        // A pool may skip a call that changes nothing.
        var inner = Pgjdbc.unwrap(connection);
        inner.setReadOnly(inner.isReadOnly());
      } else {
        Sql.execute(connection, "set transaction read write");
      }
      return false;
    } catch (SQLException error) {
      if (Sql.hasState(error, "25001")) return true;
      throw error;
    }
  }

  static GuardException rejection() {
    return Guards.unsafeUse("The connection has an open transaction, but this call needs its own. Commit or roll back first.");
  }
}
