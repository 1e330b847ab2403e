package dev.fencepost.jdbc;

import java.sql.Connection;
import java.sql.SQLException;

/** Finds the PostgreSQL driver's own connection behind pools and proxies. */
final class Pgjdbc {
  /** It is null without pgjdbc. */
  private static final Class<?> CONNECTION = findConnectionType();

  private Pgjdbc() {}

  static boolean isDriverOf(Connection connection) throws SQLException {
    return connection.getMetaData().getDriverName().equals("PostgreSQL JDBC Driver");
  }

  static boolean isVisibleIn(Connection connection) throws SQLException {
    return CONNECTION != null && connection.isWrapperFor(CONNECTION);
  }

  /** Returns the driver's connection, or else the innermost one that the wrappers reveal. */
  static Connection unwrap(Connection connection) throws SQLException {
    // A proxy may unwrap a Connection to itself.
    Class<?> type = isVisibleIn(connection) ? CONNECTION : Connection.class;
    return connection.unwrap(type) instanceof Connection found ? found : connection;
  }

  private static Class<?> findConnectionType() {
    try {
      return Class.forName("org.postgresql.PGConnection");
    } catch (ClassNotFoundException _) {
      return null;
    }
  }
}
