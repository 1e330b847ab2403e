package dev.fencepost.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A statement with its values, for {@link Fence#write(javax.sql.DataSource, List, FenceOptions, List)}. */
@NullMarked
public final class SqlStatement {
  /** These commands cannot end a transaction block. A nested comment could hide another command, and does not match. */
  private static final Pattern COMMAND = Pattern.compile(
      "(?i)(?:\\s|--[^\\n\\r]*[\\n\\r]|/\\*[^*]*[^*/]\\*/)*+(?:insert|update|delete|merge|select|with)\\b");

  final String sql;
  final List<Object> values;

  private SqlStatement(String sql, List<Object> values) {
    this.sql = sql;
    this.values = values;
  }

  /**
   * Returns a statement whose placeholders {@code ?} get the values through {@code setObject}.
   *
   * @throws IllegalArgumentException unless the SQL is one INSERT, UPDATE, DELETE, MERGE, SELECT or WITH, with no
   *     semicolon inside
   */
  public static SqlStatement of(String sql, @Nullable Object... values) {
    Objects.requireNonNull(values, "The array of values is null. For one NULL value, pass (Object) null.");
    String text = sql.strip();
    if (text.endsWith(";")) text = text.substring(0, text.length() - 1);
    if (!COMMAND.matcher(text).lookingAt() || text.contains(";")) {
      throw new IllegalArgumentException("A statement must be one INSERT, UPDATE, DELETE, MERGE, SELECT or WITH, with no "
          + "semicolon inside. Pass strings as values, and use fenced for other commands.");
    }
    return new SqlStatement(text, Arrays.asList(values.clone()));
  }

  /** Returns the statement of {@link Fence#enqueue}, with the same exceptions. It counts as one row. */
  public static SqlStatement enqueue(OutboxEntry entry) {
    return of(OutboxEntry.SQL, entry.values());
  }

  /** Returns the row count. */
  long execute(Connection connection) throws SQLException {
    if (sql.equals(OutboxEntry.SQL)) {
      OutboxEntry.enqueue(connection, values.toArray());
      return 1;
    }
    try (var statement = connection.prepareStatement(sql)) {
      Sql.bind(statement, values);
      return Sql.rowCount(statement, statement.execute());
    }
  }
}
