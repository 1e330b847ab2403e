package dev.fencepost.jdbc;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import dev.fencepost.GuardException;
import dev.fencepost.internal.CommittedTokens;
import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;

/** One transaction of {@code fenced}, with the steps of docs/internals/fenced.md. Autocommit must be off. */
final class FencedTransaction {
  static final CommittedTokens COMMITTED = new CommittedTokens();
  private static final int RECORD_CHANGED = 1020;
  static final int LOCK_TIMEOUT = 1205;
  static final int DEADLOCK = 1213;
  private static final int NO_SAVEPOINT = 1305;
  private static final int READ_ONLY_OPTION = 1290;
  private static final int READ_ONLY_MODE = 1836;

  final boolean postgres;
  private final FencedCall call;
  private final Connection connection;
  private final boolean raisesEarly;
  private Map<String, String> report;
  /** Whether the transaction, or MySQL's changed settings, still need {@link #leave}. */
  private boolean open = true;
  /** It is set only while the work runs, because a failed commit may have written. */
  private Deadline deadline;

  /** Ends a transaction from another thread. {@code kill} is MySQL's statement for that, or null. */
  interface Cancel {
    void run(String kill) throws SQLException;
  }

  /** A {@code managed} transaction belongs to a library, which may have prepared it. */
  FencedTransaction(FencedCall call, Connection connection, boolean managed) throws SQLException {
    this.call = call;
    this.connection = connection;
    postgres = Sql.isPostgres(connection);
    raisesEarly = !managed && call.hasNewToken() && EarlyRaise.canBatch(connection);
  }

  /** Returns whether the work may run. Otherwise this transaction has ended, and the caller begins another. */
  boolean start(Cancel cancel) throws SQLException {
    try {
      long sent = System.nanoTime();
      if (!lock()) {
        commit();
        return false;
      }
      // The driver's autosave undoes the mode that fencing.start has set.
      if (postgres && call.readOnly) Sql.setPostgresReadOnly(connection);
      long end = sent + MILLISECONDS.toNanos(Long.parseLong(report.get("waited")) + call.limitMs);
      deadline = new Deadline(end, () -> cancel.run(report.get("cancel")));
      return true;
    } catch (SQLException error) {
      // If MySQL cannot call fencing_start, it has changed nothing, and cannot call fencing_leave either.
      if (report == null && Sql.hasState(error, "42000")) open = false;
      leave();
      Sql.requireSetUp(error);
      boolean timedOut = Sql.hasState(error, "55P03") || Sql.hasCode(error, LOCK_TIMEOUT);
      if ((timedOut || isConflict(error)) && call.backOff()) return false;
      report = null;
      throw error;
    }
  }

  private boolean lock() throws SQLException {
    var check = call.newCheck();
    String sql = postgres ? "select fencing.start(?, ?)" : "call fencing_start(?, ?, null, false)";
    // MySQL's procedure commits an early raise by itself.
    String leases = !postgres && call.hasNewToken() ? call.raiseJson() : call.json;
    report = raisesEarly ? EarlyRaise.start(call, connection)
        : Json.fields(Sql.column(connection, sql, call.limitMs, leases).getFirst());
    check.accept(report);
    JoinedWork.requireNoneOn(report.get("database"));
    if ("true".equals(report.get("durable"))) remember();
    return report.get("status").equals("ready");
  }

  /** Checks that the work has kept its limit and its transaction. Without {@code commits}, a library commits next. */
  void finish(boolean commits) throws SQLException {
    if (deadline.stop()) throw new FenceLimitException(call.limitMs, null);
    deadline = null;
    try {
      if (postgres) {
        // One string takes one round trip.
        String check = "select fencing.finish('" + Long.parseLong(report.get("transaction")) + "')";
        Sql.execute(connection, commits ? check + "; commit" : check);
        if (commits) remember();
      } else if (commits) {
        commit();
      } else {
        Sql.execute(connection, "release savepoint fencing_guard");
      }
      // PostgreSQL has nothing to restore, and the library may return the connection to its pool at the commit.
      if (postgres) open = false;
    } catch (SQLException error) {
      throw explainLeaving(error);
    }
  }

  /** Throws if the error of a check before the commit shows that the transaction has ended. Returns any other error. */
  static SQLException explainLeaving(SQLException error) {
    GuardException left;
    if (Sql.hasState(error, "25P02")) {
      left = Guards.leftTransaction("The work swallowed an error that aborted its fenced transaction.", null);
    } else if (Sql.hasState(error, "FT008") || Sql.hasCode(error, NO_SAVEPOINT)) {
      left = Guards.leftTransaction("The work left its fenced transaction by a commit, a rollback or a swallowed error. "
          + "If it has committed by itself, check the data. Let the guard or its framework end the transaction.", null);
    } else {
      return error;
    }
    // As a cause, a swallowed deadlock would make the call repeat the work.
    left.addSuppressed(error);
    throw left;
  }

  private void commit() throws SQLException {
    if (postgres) connection.commit();
    else Sql.execute(connection, "call fencing_leave(true)");
    open = false;
    remember();
  }

  void remember() {
    call.remember(report.get("database"));
  }

  /** Rolls back what is not committed, and restores the session. If that fails, it closes the connection. */
  void leave() {
    if (deadline != null) deadline.stop();
    if (!open) return;
    open = false;
    try {
      if (postgres) connection.rollback();
      else restoreMysql();
      boolean mustFlush = raisesEarly && report != null && report.get("status").equals("ready");
      if (mustFlush && EarlyRaise.flush(call, connection)) remember();
    } catch (SQLException error) {
      Sql.abort(connection, error);
    }
  }

  private void restoreMysql() throws SQLException {
    // Hibernate turns autocommit on again in its commit. The procedure restores the mode of the transaction, which is off.
    boolean autoCommit = connection.getAutoCommit();
    Sql.execute(connection, "call fencing_leave(false)");
    if (autoCommit) Sql.execute(connection, "set autocommit = 1");
  }

  /** After a switchover, a connection to the standby stays healthy, so its pool would lend it out for ever. */
  void retireIfReadOnly(Throwable error) {
    boolean isSharedWork = call.readOnly && deadline != null;
    if (!call.ownsConnection || isSharedWork) return;
    boolean isReadOnly = Sql.hasState(error, "25006") || Sql.hasCode(error, READ_ONLY_OPTION, READ_ONLY_MODE);
    // A standby rejects the level serializable as an unsupported feature, before it sees a write.
    boolean cannotBegin = report == null && Sql.hasState(error, "0A000");
    if (!isReadOnly && !cannotBegin) return;
    Sql.abort(connection, error);
    try {
      Sql.execute(connection, "select 1");
    } catch (SQLException _) {
      // A pool such as HikariCP drops a connection only when it sees a statement fail.
    }
  }

  /** Throws an error that names the rule behind a failure of the work, if there is one. */
  void explain(Throwable error) {
    if (deadline == null || error instanceof FenceLimitException) return;
    if (error instanceof Error || error instanceof InterruptedException) return;
    if (deadline.stop()) throw new FenceLimitException(call.limitMs, error);
    if (call.readOnly && Sql.hasState(error, "25006")) throw Guards.sharedLease(error);
    if (Sql.hasState(error, "FT008")) {
      throw Guards.leftTransaction("Fenced work cannot commit. Return to commit, or throw to roll back.", error);
    }
  }

  /** Returns whether contention has undone all of the work, and an attempt is left. Call it after {@link #leave}. */
  boolean mayRepeat(Throwable error) {
    // After a deadlock, MySQL cannot tell whether an earlier statement of the work has committed.
    if (!postgres || report == null || !isConflict(error)) return false;
    try {
      var status = Sql.column(connection, "select pg_xact_status(?::text::xid8)", report.get("transaction"));
      connection.rollback();
      return status.contains("aborted") && call.backOff();
    } catch (SQLException unknown) {
      Sql.abort(connection, unknown);
      error.addSuppressed(unknown);
      return false;
    }
  }

  private boolean isConflict(Throwable error) {
    return postgres ? Sql.hasState(error, "40001", "40P01") : Sql.hasCode(error, DEADLOCK, RECORD_CHANGED);
  }
}
