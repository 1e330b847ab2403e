package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;

/** One call of {@code advance}, with the steps of "Joining a transaction" in docs/internals/fenced.md. */
final class JoinedCall {
  private static final String POSTGRES = "select fencing.advance_all(?, ?)";
  /** JDBC's drivers set the isolation level for the session. */
  private static final String MYSQL = "call fencing_advance_all(?, ?, true)";

  private final FencedCall call;
  private final Connection connection;
  private final boolean postgres;
  private Map<String, String> report;
  /** MySQL has no id for a transaction, but drops its savepoints at its end. */
  private boolean isMarked;

  JoinedCall(FencedCall call, Connection connection) throws SQLException {
    this.call = call;
    this.connection = connection;
    if (connection.getAutoCommit()) {
      throw Guards.unsafeUse("The connection is in autocommit mode, so the fence would end before the next statement. "
          + "Begin a transaction on it first, with setAutoCommit(false) or @Transactional.");
    }
    postgres = Sql.isPostgres(connection);
  }

  /** Locks the fences for a caller who cannot report the commit. */
  void lockAndRemember() throws SQLException {
    abandonAfterFailure(() -> {
      // The status `ready` could otherwise rest on a raise of this very transaction, which may still roll back.
      boolean mayRemember = call.hasUnknownToken() && !mayHaveRaised();
      advance(0);
      if (mayRemember && report.get("status").equals("ready")) remember();
    });
  }

  /** Waits for a locked fence for at most {@code waitSeconds}. With 0, the connection's own limits apply. */
  void lock(int waitSeconds) throws SQLException {
    abandonAfterFailure(() -> advance(waitSeconds));
  }

  /** Lets {@link #requireSameTransaction} notice the end of this transaction. */
  void markTransaction() throws SQLException {
    isMarked = !postgres;
    if (isMarked) Sql.execute(connection, "savepoint fencing_joined");
  }

  /** Locks the fences again, which the rollback of a savepoint has unlocked. It fails if a raise was undone. */
  void requireSameTransaction() throws SQLException {
    String started = report.get("transaction");
    try {
      if (isMarked) Sql.execute(connection, "release savepoint fencing_joined");
      advance(0);
    } catch (SQLException error) {
      throw FencedTransaction.explainLeaving(error);
    }
    boolean isSame = !postgres || started.equals(report.get("transaction"));
    if (isSame && report.get("status").equals("ready")) return;
    throw Guards.leftTransaction("A commit or a rollback has ended the fence of advance. Call advance outside any "
        + "savepoint, and let the transaction manager end the transaction.", null);
  }

  String database() {
    return report.get("database");
  }

  void remember() {
    call.remember(database());
  }

  private boolean mayHaveRaised() throws SQLException {
    if (!postgres) return OpenTransaction.hasUsedTable(connection);
    return !Sql.column(connection, "select 1 where pg_current_xact_id_if_assigned() is not null").isEmpty();
  }

  private void advance(int waitSeconds) throws SQLException {
    FencedCall.requireOutermost();
    var check = call.newCheck();
    try (var statement = connection.prepareStatement(postgres ? POSTGRES : MYSQL)) {
      statement.setInt(1, call.limitMs);
      statement.setString(2, call.json);
      if (waitSeconds > 0) statement.setQueryTimeout(waitSeconds);
      statement.execute();
      report = Json.fields(postgres ? Sql.column(statement.getResultSet()).getFirst()
          : Sql.column(connection, "select cast(@fencing_report as char character set utf8mb4)").getFirst());
    }
    check.accept(report);
    // The driver's autosave undoes the mode that advance_all has set.
    if (postgres && call.readOnly) Sql.setPostgresReadOnly(connection);
  }

  private void abandonAfterFailure(Deadline.Action step) throws SQLException {
    try {
      // PostgreSQL rejects a raise in a savepoint.
      Pgjdbc.withoutAutosave(connection, step);
    } catch (SQLException error) {
      abandon(error);
      Sql.requireSetUp(error);
      throw error;
    } catch (RuntimeException error) {
      abandon(error);
      throw error;
    }
  }

  /** A transaction survives an error on MySQL, and on PostgreSQL with a savepoint or the driver's autosave. */
  private void abandon(Exception cause) {
    try {
      connection.rollback();
      if (postgres) Sql.setPostgresReadOnly(connection);
      else Sql.execute(connection, "start transaction read only");
    } catch (SQLException | RuntimeException failed) {
      cause.addSuppressed(failed);
      // For example, a connection of a distributed transaction rejects the rollback.
      Sql.abort(connection, cause);
    }
  }
}
