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
    OpenTransaction.requireNone(connection);
    autoCommit = connection.getAutoCommit();
    connection.setAutoCommit(false);
  }

  void setIsolation(int level) throws SQLException {
    isolation = connection.getTransactionIsolation();
    connection.setTransactionIsolation(level);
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
