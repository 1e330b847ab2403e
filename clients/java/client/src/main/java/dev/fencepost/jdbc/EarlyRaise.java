package dev.fencepost.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.Map;

/** The short path of docs/internals/fenced.md. pgjdbc sends one string in one round trip. */
final class EarlyRaise {
  /** It follows a BEGIN, and takes the limit and {@link FencedCall#raiseJson}. */
  static final String SQL = "select fencing.start(?, ?); commit and chain";

  private EarlyRaise() {}

  /** Returns whether the guard may send its own BEGIN in a string of statements. */
  static boolean canBatch(Connection connection) throws SQLException {
    return Pgjdbc.isDriverOf(connection) && !connection.isReadOnly();
  }

  /** Commits the raise, and returns the report of the transaction that is then open. */
  static Map<String, String> start(FencedCall call, Connection connection) throws SQLException {
    // Otherwise the driver's autosave would set a savepoint, and miss it after the commit.
    connection.setAutoCommit(true);
    try (var batch = connection.prepareStatement("begin; " + SQL + "; select fencing.start(?, ?)")) {
      Sql.bind(batch, List.of(call.limitMs, call.raiseJson(), call.limitMs, call.json));
      batch.execute();
      String waited = nextReport(batch).get("waited");
      batch.getMoreResults();
      var report = nextReport(batch);
      // In the simple protocol, the second wait can include the first.
      if (Long.parseLong(waited) > Long.parseLong(report.get("waited"))) report.put("waited", waited);
      return report;
    } finally {
      if (!connection.isClosed()) connection.setAutoCommit(false);
    }
  }

  static Map<String, String> nextReport(Statement batch) throws SQLException {
    batch.getMoreResults();
    try (var rows = batch.getResultSet()) {
      rows.next();
      return Json.fields(rows.getString(1));
    }
  }

  /** Makes the raise durable after a rollback, and returns whether it did. Autocommit must be off. */
  static boolean flush(FencedCall call, Connection connection) throws SQLException {
    var grant = call.grants.getFirst();
    try {
      // A pooler hides a crash after the rollback, so the flush also checks that the raise still exists.
      String flush = "select fencing.flush() where fencing.highest(?) >= ?";
      var rows = Sql.column(connection, flush, grant.domain(), grant.token());
      connection.commit();
      return !rows.isEmpty();
    } catch (SQLException _) {
      // The caller reports the work's own error, which is more useful.
      connection.rollback();
      return false;
    }
  }
}
