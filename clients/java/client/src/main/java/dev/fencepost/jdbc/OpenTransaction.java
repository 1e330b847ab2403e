package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;

/** Finds a transaction of the caller, which the guard's commit would end. */
final class OpenTransaction {
  /** An advisory lock of the session looks like one of the transaction. */
  private static final String HELD = """
      select 'transaction' where pg_current_xact_id_if_assigned() is not null union all
      select case locktype when 'advisory' then 'unknown' else 'transaction' end from pg_locks
      where pid = pg_backend_pid() and locktype in ('advisory', 'relation') and mode not in ('AccessShareLock', 'SIReadLock')""";

  private OpenTransaction() {}

  /** Rejects every transaction that the driver reports. Where a wrapper hides the driver, it also asks the server. */
  static void requireNone(Connection connection) throws SQLException {
    if (isReported(connection)) throw rejection();
    if (Sql.isPostgres(connection) && !Pgjdbc.isVisibleIn(connection) && !connection.getAutoCommit()) {
      requireOnlyReads(connection);
      // The query has begun a transaction, whose isolation level could not change.
      connection.commit();
    }
  }

  /** Rejects a transaction with writes or locks, and warns if the server cannot tell. */
  static void requireOnlyReads(Connection connection) throws SQLException {
    if (connection.getAutoCommit()) return;
    if (!Sql.isPostgres(connection)) {
      if (isReported(connection)) warn();
    } else if (!Pgjdbc.isVisibleIn(connection) || isReported(connection)) {
      var held = Sql.column(connection, HELD);
      if (held.contains("transaction")) throw rejection();
      if (!held.isEmpty()) warn();
    }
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

  static IllegalStateException rejection() {
    return new IllegalStateException(
        "The connection has an open transaction, but this call needs its own. Commit or roll back first.");
  }

  private static void warn() {
    Guards.warnOnce("The guard commits the open transaction of its connection, which may hold locks or writes of the "
        + "caller. End that transaction first, and take such locks inside the work.");
  }
}
