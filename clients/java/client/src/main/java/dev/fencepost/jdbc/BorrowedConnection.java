package dev.fencepost.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/** Prepares a caller's connection for transactions of the guard, and restores its settings afterwards. */
final class BorrowedConnection implements AutoCloseable {
  final Connection connection;
  private final boolean autoCommit;
  private Integer isolation;

  BorrowedConnection(Connection connection) throws SQLException {
    this.connection = connection;
    requireIdle(connection);
    autoCommit = connection.getAutoCommit();
    connection.setAutoCommit(false);
  }

  void setIsolation(int level) throws SQLException {
    isolation = connection.getTransactionIsolation();
    connection.setTransactionIsolation(level);
  }

  /** JDBC cannot ask for an open transaction. Setting the access mode fails in one, and leaves it intact. */
  private static void requireIdle(Connection connection) throws SQLException {
    try {
      // A pool may skip a call that changes nothing.
      if (Sql.isPostgres(connection)) connection.unwrap(Connection.class).setReadOnly(connection.isReadOnly());
      else Sql.execute(connection, "set transaction read write");
    } catch (SQLException error) {
      if (!Sql.hasState(error, "25001")) throw error;
      throw new IllegalStateException(
          "The connection has an open transaction, but this call needs its own. Commit or roll back first.", error);
    }
  }

  /** It never throws, because the caller would take a committed transaction for a failed one. */
  @Override
  public void close() {
    try {
      if (isolation != null) connection.setTransactionIsolation(isolation);
      connection.setAutoCommit(autoCommit);
    } catch (SQLException error) {
      Sql.abort(connection, error);
    }
  }
}
