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

  /** Runs a step outside the savepoints that the driver's option {@code autosave} sets around each statement. */
  static void withoutAutosave(Connection connection, Deadline.Action step) throws SQLException {
    if (!isVisibleIn(connection)) {
      step.run();
      return;
    }
    try {
      Object driver = connection.unwrap(CONNECTION);
      var getter = CONNECTION.getMethod("getAutosave");
      var setter = CONNECTION.getMethod("setAutosave", getter.getReturnType());
      Object mode = getter.invoke(driver);
      setter.invoke(driver, getter.getReturnType().getField("NEVER").get(null));
      try {
        step.run();
      } finally {
        setter.invoke(driver, mode);
      }
    } catch (ReflectiveOperationException unsupported) {
      throw new SQLException("The guard cannot pause the autosave of this pgjdbc.", unsupported);
    }
  }

  private static Class<?> findConnectionType() {
    try {
      return Class.forName("org.postgresql.PGConnection");
    } catch (ClassNotFoundException _) {
      return null;
    }
  }
}
