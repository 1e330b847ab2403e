package dev.fencepost.jdbc;

import dev.fencepost.GuardException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/** Runs the guard's statements, and classifies their errors. */
final class Sql {
  private static final int EXECUTE_DENIED = 1370;

  private Sql() {}

  /** Also rejects a database or a driver that the guard cannot use. */
  static boolean isPostgres(Connection connection) throws SQLException {
    if (Pgjdbc.isDriverOf(connection)) Library.PGJDBC.require(connection.getMetaData().getDriverVersion());
    String product = connection.getMetaData().getDatabaseProductName();
    return switch (product) {
      case "PostgreSQL" -> true;
      case "MySQL", "MariaDB" -> false;
      default -> throw new IllegalArgumentException("A fence needs PostgreSQL, MySQL or MariaDB, not " + product + ".");
    };
  }

  static void execute(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.setEscapeProcessing(false);
      statement.execute(sql);
    }
  }

  /** Returns the first column of a query. */
  static List<String> column(Connection connection, String sql, Object... values) throws SQLException {
    try (var statement = connection.prepareStatement(sql)) {
      bind(statement, Arrays.asList(values));
      return column(statement.executeQuery());
    }
  }

  static List<String> column(ResultSet rows) throws SQLException {
    try (rows) {
      var column = new ArrayList<String>();
      while (rows.next()) column.add(rows.getString(1));
      return column;
    }
  }

  static void bind(PreparedStatement statement, List<Object> values) throws SQLException {
    for (int at = 0; at < values.size(); at++) statement.setObject(at + 1, values.get(at));
  }

  /** Returns the number of rows that the current result has returned or changed. */
  static long rowCount(Statement statement, boolean hasRows) throws SQLException {
    if (!hasRows) return statement.getLargeUpdateCount();
    try (var rows = statement.getResultSet()) {
      long count = 0;
      while (rows.next()) count++;
      return count;
    }
  }

  /** Libraries wrap the driver's error. The depth is bounded, because causes can form a cycle. */
  static Stream<SQLException> causes(Throwable error) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause).limit(20)
        .filter(SQLException.class::isInstance).map(SQLException.class::cast);
  }

  static boolean hasState(Throwable error, String... states) {
    return causes(error).anyMatch(each -> List.of(states).contains(String.valueOf(each.getSQLState())));
  }

  /** Tests for an error number of MySQL. */
  static boolean hasCode(Throwable error, Integer... codes) {
    return causes(error).anyMatch(each -> List.of(codes).contains(each.getErrorCode()));
  }

  /** Throws for an unknown schema, function or setting, a missing privilege, and MySQL's state for all of them. */
  static void requireSetUp(SQLException error) {
    if (!hasState(error, "3F000", "42883", "42704", "42501", "42000")) return;
    String code = hasState(error, "42501") || hasCode(error, EXECUTE_DENIED) ? "NOT_GRANTED" : "NOT_MIGRATED";
    throw new GuardException(code, "The database is not set up for this role and version. Call Fence.migrate, or run "
        + "`fencepost fence migrate --grant ROLE --at URL`.", error);
  }

  /** With autosave and cleanupSavepoints, an older pgjdbc sets the mode in a savepoint, whose release undoes it. */
  static void setPostgresReadOnly(Connection connection) throws SQLException {
    if (isReadOnly(connection)) return;
    execute(connection, "set transaction read only");
    if (!isReadOnly(connection)) throw new SQLException("The transaction stayed writable. Turn off cleanupSavepoints.");
  }

  private static boolean isReadOnly(Connection connection) throws SQLException {
    return column(connection, "show transaction_read_only").contains("on");
  }

  /** Closes a connection whose state is unknown, so that no pool reuses it. */
  static void abort(Connection connection, Throwable cause) {
    try {
      abort(connection);
    } catch (SQLException broken) {
      cause.addSuppressed(broken);
    }
  }

  /** Closes the physical connection, even while another thread uses it. */
  static void abort(Connection connection) throws SQLException {
    connection.abort(Runnable::run);
  }
}
