package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** What {@link Fence#migrate} sets up beside the guard's schema. Each method returns a copy with one more step. */
@NullMarked
public final class Migration {
  /** A null list stands for all columns or operations. */
  private record Table(
      String name, boolean byColumn, String value, @Nullable List<String> columns, @Nullable List<String> operations) {
    String json() {
      return "{\"table\":%s,\"%s\":%s,\"columns\":%s,\"operations\":%s}".formatted(Json.quote(name),
          byColumn ? "domain_column" : "domain", Json.quote(value), Json.array(columns), Json.array(operations));
    }
  }

  private static final int MYSQL_ATTEMPTS = 4;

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
      } catch (SQLException _) {
        Sql.abort(connection, error);
      }
      throw error;
    }
  }

  private void applyToPostgres(Connection connection) throws SQLException {
    Sql.execute(connection, Guards.file("postgres.sql"));
    for (String role : roles) Sql.column(connection, "select fencing.grant_access(?::name)", role);
    Sql.column(connection, "select fencing.protect_all(?)", tablesJson());
    // Each table gets a transaction of its own, so that the locks of two are never held together.
    for (String statement : Sql.column(connection, "select fencing.upgrade_sql()")) {
      connection.commit();
      Sql.execute(connection, statement);
    }
  }

  private String tablesJson() {
    return tables.stream().map(Table::json).collect(Collectors.joining(",", "[", "]"));
  }

  private void applyToMysql(Connection connection) throws SQLException {
    var accounts = roles.stream().map(Migration::quoteAccount).toList();
    String restore = Sql.column(connection, "select concat('set session sql_mode = ', quote(@@sql_mode), "
        + "', lock_wait_timeout = ', @@lock_wait_timeout, ', innodb_lock_wait_timeout = ', @@innodb_lock_wait_timeout)").getFirst();
    if (!"1".equals(Sql.column(connection, "select get_lock('fencing_migrate', 600)").getFirst())) {
      throw new SQLException("Another session has held the lock fencing_migrate for 10 minutes. End it, and try again.");
    }
    String release = "do release_lock('fencing_migrate')";
    try {
      if (!isInstalled(connection)) runAll(connection, statementsOf(Guards.file("mysql.sql")));
      for (String account : accounts) {
        runAll(connection, statementsOf(Guards.file("mysql-grant.sql").replace("`ACCOUNT`", account)));
      }
      runAll(connection, Sql.column(connection, "call fencing_protect_all_sql(?)", tablesJson()));
      upgradeTriggers(connection, restore);
    } catch (SQLException error) {
      try {
        runAll(connection, List.of("unlock tables", "drop view if exists fencing_locked", restore, release));
      } catch (SQLException _) {
        Sql.abort(connection, error);
      }
      throw error;
    }
    Sql.execute(connection, release);
  }

  private static void upgradeTriggers(Connection connection, String restore) throws SQLException {
    try {
      runAll(connection, Sql.column(connection, "call fencing_upgrade_tables_sql()"));
    } catch (SQLException error) {
      // These tables stay protected, and the caller has not asked to change them. The doctor names them.
      if (!Sql.hasCode(error, FencedTransaction.LOCK_TIMEOUT, FencedTransaction.DEADLOCK)) throw error;
      runAll(connection, List.of("unlock tables", "drop view if exists fencing_locked", restore));
    }
  }

  private static boolean isInstalled(Connection connection) throws SQLException {
    for (String query : statementsOf(Guards.file("mysql-installed.sql"))) {
      if (Sql.column(connection, query).isEmpty()) return false;
    }
    return true;
  }

  /** Each statement waits only a second for its locks. The pauses let the sessions behind it catch up. */
  private static void runAll(Connection connection, List<String> statements) throws SQLException {
    for (String sql : statements) {
      for (int attempt = 1; ; attempt++) {
        try {
          Sql.execute(connection, sql);
          break;
        } catch (SQLException error) {
          if (!Sql.hasCode(error, FencedTransaction.LOCK_TIMEOUT, FencedTransaction.DEADLOCK)) throw error;
          if (attempt == MYSQL_ATTEMPTS) {
            throw new SQLException("An open transaction blocks the migration. Find it in information_schema.innodb_trx, "
                + "and try again when it has ended.", error.getSQLState(), error.getErrorCode(), error);
          }
        }
        Sql.execute(connection, "do sleep(0.5)");
      }
    }
  }

  private static List<String> statementsOf(String script) {
    String body = script.split("(?m)^delimiter //$", 2)[1];
    return Stream.of(body.split("(?m)^//$", -1)).filter(sql -> !sql.isBlank()).toList();
  }

  private static String quoteAccount(String account) {
    return Stream.of(account.split("@(?=[^@]*$)", -1)).map(part -> {
      if (part.matches("[^\\p{Cc}\\\\]{1,255}")) return '`' + part.replace("`", "``") + '`';
      throw new IllegalArgumentException("The account must be USER or USER@HOST, each of 1 to 255 characters without "
          + "backslashes or control characters, not \"" + account + "\".");
    }).collect(Collectors.joining("@"));
  }
}
