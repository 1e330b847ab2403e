package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What {@link Fence#migrate} sets up beside the guard's schema. Each method returns a copy with one more step. */
public final class Migration {
  /** A null list stands for all columns or operations. */
  private record Table(String name, boolean byColumn, String value, List<String> columns, List<String> operations) {
    String json() {
      return "{\"table\":%s,\"%s\":%s,\"columns\":%s,\"operations\":%s}".formatted(Json.quote(name),
          byColumn ? "domain_column" : "domain", Json.quote(value), Json.array(columns), Json.array(operations));
    }
  }

  private final List<String> roles;
  private final List<Table> tables;

  /** Installs or upgrades only the schema. */
  public Migration() {
    this(List.of(), List.of());
  }

  private Migration(List<String> roles, List<Table> tables) {
    this.roles = roles;
    this.tables = tables;
  }

  /** Lets an existing role use the guard. On MySQL and MariaDB, it is USER or USER@HOST. */
  public Migration withGrant(String role) {
    return new Migration(Stream.concat(roles.stream(), Stream.of(Objects.requireNonNull(role))).toList(), tables);
  }

  /** Makes a table reject every write outside a transaction that is fenced on this domain. */
  public Migration withProtected(String table, String domain) {
    return with(new Table(table, false, Objects.requireNonNull(domain), null, null));
  }

  /** Works like {@link #withProtected}, for a table that has the domain of each row in a column. */
  public Migration withProtectedByColumn(String table, String column) {
    return with(new Table(table, true, Objects.requireNonNull(column), null, null));
  }

  /**
   * Narrows the protected updates of a table to those that change one of these columns, or its domain.
   *
   * @throws IllegalArgumentException unless an earlier step protects the table
   */
  public Migration withOnlyColumns(String table, String... columns) {
    return narrow(table, old -> new Table(table, old.byColumn(), old.value(), List.of(columns), old.operations()));
  }

  /**
   * Narrows the protection of a table to some of {@code insert}, {@code update} and {@code delete}.
   *
   * @throws IllegalArgumentException unless an earlier step protects the table
   */
  public Migration withOnlyOperations(String table, String... operations) {
    return narrow(table, old -> new Table(table, old.byColumn(), old.value(), old.columns(), List.of(operations)));
  }

  private Migration narrow(String table, UnaryOperator<Table> change) {
    if (tables.stream().noneMatch(each -> each.name().equals(table))) {
      throw new IllegalArgumentException(
          "This migration does not protect the table " + table + ". Call withProtected or withProtectedByColumn first.");
    }
    return new Migration(roles, tables.stream().map(each -> each.name().equals(table) ? change.apply(each) : each).toList());
  }

  private Migration with(Table table) {
    if (tables.stream().anyMatch(each -> each.name().equals(table.name()))) {
      throw new IllegalArgumentException("The table " + table.name() + " is named twice. Give it one domain or column.");
    }
    return new Migration(roles, Stream.concat(tables.stream(), Stream.of(table)).toList());
  }

  void apply(Connection connection) throws SQLException {
    try {
      if (Sql.isPostgres(connection)) applyToPostgres(connection);
      else applyToMysql(connection);
      connection.commit();
    } catch (Throwable error) {
      try {
        connection.rollback();
      } catch (SQLException broken) {
        Sql.abort(connection, error);
      }
      throw error;
    }
  }

  private void applyToPostgres(Connection connection) throws SQLException {
    Sql.execute(connection, Guards.file("postgres.sql"));
    for (String role : roles) Sql.column(connection, "select fencing.grant_access(?::name)", role);
    String json = tables.stream().map(Table::json).collect(Collectors.joining(",", "[", "]"));
    Sql.column(connection, "select fencing.protect_all(?)", json);
  }

  private void applyToMysql(Connection connection) throws SQLException {
    var accounts = roles.stream().map(Migration::quoteAccount).toList();
    String mode = Sql.column(connection, "select @@session.sql_mode").get(0);
    try {
      runScript(connection, Guards.file("mysql.sql"));
      for (String account : accounts) runScript(connection, Guards.file("mysql-grant.sql").replace("`ACCOUNT`", account));
      for (var table : tables) {
        String call = table.byColumn() ? "call fencing_protect_by_column_sql(?, ?)" : "call fencing_protect_sql(?, ?)";
        for (String sql : protect(connection, call, table)) Sql.execute(connection, sql);
      }
    } catch (SQLException error) {
      try {
        Sql.execute(connection, "unlock tables");
        Sql.execute(connection, "set session sql_mode = '" + mode + "'");
      } catch (SQLException broken) {
        Sql.abort(connection, error);
      }
      throw error;
    }
  }

  private static List<String> protect(Connection connection, String sql, Table table) throws SQLException {
    try {
      return Sql.column(connection, sql, table.name(), table.value());
    } catch (SQLException error) {
      String message = "The table " + table.name() + " cannot be protected by " + table.value() + ": " + error.getMessage();
      throw new SQLException(message, error.getSQLState(), error.getErrorCode(), error);
    }
  }

  private static void runScript(Connection connection, String script) throws SQLException {
    for (String sql : script.split("(?m)^delimiter //$", 2)[1].split("(?m)^//$", -1)) {
      if (!sql.isBlank()) Sql.execute(connection, sql);
    }
  }

  private static String quoteAccount(String account) {
    return Stream.of(account.split("@(?=[^@]*$)", -1)).map(part -> {
      if (part.matches("[^\\p{Cc}\\\\]{1,255}")) return '`' + part.replace("`", "``") + '`';
      throw new IllegalArgumentException("The account must be USER or USER@HOST, each of 1 to 255 characters without "
          + "backslashes or control characters, not \"" + account + "\".");
    }).collect(Collectors.joining("@"));
  }
}
