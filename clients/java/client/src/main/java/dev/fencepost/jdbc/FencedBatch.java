package dev.fencepost.jdbc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;

/** The batch of {@code write}, as docs/internals/fenced.md specifies it. pgjdbc sends one string in one round trip. */
final class FencedBatch {
  private static final Map<Integer, String> LEVELS = Map.of(Connection.TRANSACTION_READ_COMMITTED, "read committed",
      Connection.TRANSACTION_REPEATABLE_READ, "repeatable read", Connection.TRANSACTION_SERIALIZABLE, "serializable");
  /** pgjdbc limits the values of a whole string to 65 535, of which the guard needs four. */
  private static final int MAX_VALUES = 65_531;

  private final FencedCall call;
  private final Connection connection;
  private final List<SqlStatement> statements;
  private final boolean raises;

  FencedBatch(FencedCall call, Connection connection, List<SqlStatement> statements) {
    this.call = call;
    this.connection = connection;
    this.statements = statements;
    raises = call.hasNewToken();
  }

  /** Returns the row counts. Without them nothing was written, and {@code fenced} must run the statements. */
  Optional<long[]> commit(FenceOptions options) throws SQLException {
    if (!isPossible()) return Optional.empty();
    try (var borrowed = new BorrowedConnection(connection)) {
      // The batch has its own BEGIN and COMMIT.
      borrowed.connection.setAutoCommit(true);
      long sent = System.nanoTime();
      try {
        return Optional.of(send(options.isolation == null ? "begin" : "begin isolation level " + LEVELS.get(options.isolation)));
      } catch (Throwable error) {
        boolean late = System.nanoTime() - sent >= MILLISECONDS.toNanos(call.limitMs);
        rollBack(error);
        // With autosave, the driver repeats a string with an outdated plan in the failed transaction, and gets 25P02.
        if (Sql.hasState(error, "FT009", "40001", "40P01", "55P03", "3F000", "42883", "42501", "25P02")) return Optional.empty();
        // The steps of fenced close a connection to a standby.
        if (Sql.hasState(error, "25006", "0A000")) return Optional.empty();
        if (late && Sql.hasState(error, "57014", "25P03", "25P04")) throw new FenceLimitException(call.limitMs, error);
        throw error;
      }
    }
  }

  private boolean isPossible() throws SQLException {
    // A batch learns its database only after its commit, so it could not reject a nested call.
    return !call.readOnly && !JoinedWork.isRunning() && EarlyRaise.canBatch(connection)
        && (raises || call.grants.stream().allMatch(each -> FencedTransaction.COMMITTED.highest(each) == each.token()))
        && statements.stream().mapToLong(each -> each.values.size()).sum() <= MAX_VALUES
        // In one string, a statement with too few values could take those of the next.
        && statements.stream().allMatch(each -> each.sql.chars().filter(c -> c == '?').count() == each.values.size());
  }

  private long[] send(String begin) throws SQLException {
    // The line break ends a statement's final comment.
    var sql = new StringJoiner("\n;").add(begin);
    var values = new ArrayList<Object>();
    if (raises) {
      sql.add(EarlyRaise.SQL);
      values.addAll(List.of(call.limitMs, call.raiseJson()));
    }
    sql.add("select fencing.start_batch(?, ?)");
    values.addAll(List.of(call.limitMs, call.json));
    for (var statement : statements) {
      sql.add(statement.sql);
      values.addAll(statement.values);
    }
    try (var batch = connection.prepareStatement(sql.add("select fencing.finish_batch()").add("commit").toString())) {
      Sql.bind(batch, values);
      batch.execute();
      int resultsOfRaise = raises ? 2 : 0;
      for (int skipped = 0; skipped < resultsOfRaise; skipped++) batch.getMoreResults();
      String database = EarlyRaise.nextReport(batch).get("database");
      call.remember(database);
      var counts = new long[statements.size()];
      for (int at = 0; at < counts.length; at++) counts[at] = Sql.rowCount(batch, batch.getMoreResults());
      return counts;
    }
  }

  private void rollBack(Throwable cause) {
    try {
      connection.setAutoCommit(false);
      connection.rollback();
      if (raises) EarlyRaise.flush(call, connection);
    } catch (SQLException failed) {
      cause.addSuppressed(failed);
      Sql.abort(connection, cause);
    }
  }
}
