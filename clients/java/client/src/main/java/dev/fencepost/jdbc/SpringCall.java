package dev.fencepost.jdbc;

import dev.fencepost.FencedLease;
import dev.fencepost.internal.Guards;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Runs {@code fenced} through a transaction manager. This class serves Spring JDBC, and {@link JpaCall} extends it. */
class SpringCall {
  private static final int UNKNOWN_THREAD = 1094;

  private final AbstractPlatformTransactionManager manager;
  private final DataSource source;

  SpringCall(AbstractPlatformTransactionManager manager, DataSource source) {
    this.manager = manager;
    this.source = source;
  }

  static SpringCall of(PlatformTransactionManager manager) {
    if (TransactionSynchronizationManager.isActualTransactionActive()) {
      throw Guards.unsafeUse("This thread has an open transaction, but fenced needs its own. Call fenced "
          + "outside @Transactional and outside another fenced. Its work may call @Transactional methods.");
    }
    if (manager instanceof DataSourceTransactionManager jdbc) return new SpringCall(jdbc, jdbc.getDataSource());
    if (SpringFence.HAS_HIBERNATE && JpaCall.supports(manager)) return JpaCall.create(manager);
    throw new IllegalArgumentException("Pass a JdbcTransactionManager, or a JpaTransactionManager with Hibernate and a "
        + "data source, not " + manager + ". With JTA, call Fence.advance on the enlisted connection.");
  }

  /** Returns whether the thread's current transaction is that of {@code fenced} on this source, and covers the call. */
  static boolean hasFenced(DataSource source, FencedCall call) {
    return TransactionSynchronizationManager.getSynchronizations().stream()
        .anyMatch(each -> each instanceof Restore fenced && fenced.covers(source, call));
  }

  /** Returns whether the manager still has the connection just after its commit. */
  boolean keepsConnection() {
    return true;
  }

  /** Returns the connection that the manager will share with the caller, or null if it takes one from a pool. */
  private Connection sharedConnection() throws SQLException {
    var target = source;
    while (target instanceof DelegatingDataSource wrapper) target = wrapper.getTargetDataSource();
    return target instanceof SingleConnectionDataSource ? target.getConnection() : null;
  }

  void beforeCall() throws SQLException {}

  void beforeWork() {}

  void flush() {}

  void afterWork() {}

  void afterCall() {}

  final <T, E extends Exception> T run(
      List<? extends FencedLease> leases, FenceOptions options, SpringFence.Work<T, E> work) throws E {
    int declared = manager.getDefaultTimeout();
    var limit = options.limit == null && declared > 0 ? Duration.ofSeconds(declared) : options.limit;
    var call = new FencedCall(leases, limit);
    var definition = new DefaultTransactionDefinition();
    if (options.isolation != null) definition.setIsolationLevel(options.isolation);
    // Spring's own timeout includes the wait for the fences. It must not end the work before the limit does.
    if (declared > 0) definition.setTimeout((call.limitMs / 1_000 + 2) * (leases.size() + 1));
    return call.run(() -> {
      prepare(call);
      try {
        return runAttempts(call, definition, work);
      } finally {
        afterCall();
      }
    });
  }

  private void prepare(FencedCall call) {
    try {
      var connection = sharedConnection();
      call.ownsConnection = connection == null;
      if (connection != null) OpenTransaction.requireOnlyReads(connection);
      beforeCall();
    } catch (SQLException error) {
      throw SpringFence.translate("The start of fenced", error);
    }
  }

  private <T, E extends Exception> T runAttempts(
      FencedCall call, DefaultTransactionDefinition definition, SpringFence.Work<T, E> work) throws E {
    while (true) {
      var status = manager.getTransaction(definition);
      // A manager without synchronization does not announce its transaction to the thread.
      if (!status.isNewTransaction()) {
        manager.commit(status);
        throw OpenTransaction.rejection();
      }
      FencedTransaction transaction = null;
      try {
        transaction = start(call);
        T value = transaction == null ? null : runWork(call, status, transaction, work);
        manager.commit(status);
        if (transaction != null) return value;
      } catch (Throwable error) {
        if (transaction != null) transaction.leave();
        // A completed transaction has returned its connection.
        if (transaction != null && !status.isCompleted()) transaction.retireIfReadOnly(error);
        rollBack(status, error);
        if (transaction != null) transaction.explain(error);
        throw error;
      }
    }
  }

  /** Returns null if the work needs another transaction. */
  private FencedTransaction start(FencedCall call) {
    if (!(TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder)) {
      throw Guards.unsafeSetup("The transaction manager hides its connection. Use HibernateJpaVendorAdapter.");
    }
    var connection = holder.getConnection();
    try {
      if (call.ownsConnection) OpenTransaction.requireUnwritten(connection);
      var transaction = new FencedTransaction(call, connection, /* managed= */ true);
      try {
        return transaction.start(kill -> cancel(connection, kill)) ? transaction : null;
      } catch (SQLException error) {
        transaction.retireIfReadOnly(error);
        throw error;
      } catch (RuntimeException error) {
        transaction.leave();
        throw error;
      }
    } catch (SQLException error) {
      throw SpringFence.translate("The start of fenced", error);
    }
  }

  private <T, E extends Exception> T runWork(
      FencedCall call, TransactionStatus status, FencedTransaction transaction, SpringFence.Work<T, E> work) throws E {
    var restore = new Restore(call, transaction);
    TransactionSynchronizationManager.registerSynchronization(restore);
    beforeWork();
    T value = FinishedValue.require(work.run());
    // This callback is the last one, so the checks cover the application's own.
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void beforeCommit(boolean readOnly) {
        try {
          SpringCall.this.flush();
        } catch (RuntimeException error) {
          restore.flushFailure = error;
          throw error;
        }
        // JPA's manager notices this mark only in its commit, which would come after the guard's own on MySQL.
        if (status.isRollbackOnly()) return;
        try {
          // MySQL's session must be restored before the pool gets it back.
          transaction.finish(!transaction.postgres && !keepsConnection());
        } catch (SQLException error) {
          throw SpringFence.translate("The commit of fenced", error);
        }
        restore.committing = true;
      }
    });
    return value;
  }

  /** The limit closes the connection. The rollback then fails, and must not hide the reason. */
  private void rollBack(TransactionStatus status, Throwable cause) {
    try {
      if (!status.isCompleted()) manager.rollback(status);
    } catch (RuntimeException failed) {
      cause.addSuppressed(failed);
    }
  }

  private void cancel(Connection connection, String kill) throws SQLException {
    Sql.abort(connection);
    if (kill == null) return;
    // MySQL would finish a running write. A full pool has a connection only after the work has returned its own.
    Deadline.inBackground(() -> {
      try (var other = source.getConnection()) {
        Sql.execute(other, kill);
      } catch (SQLException error) {
        if (!Sql.hasCode(error, UNKNOWN_THREAD)) throw error;
      }
    });
  }

  /** Restores the session before the application's callbacks run, which are outside the fence. */
  private final class Restore implements TransactionSynchronization {
    private final FencedCall call;
    private final FencedTransaction transaction;
    private boolean committing;
    private RuntimeException flushFailure;

    Restore(FencedCall call, FencedTransaction transaction) {
      this.call = call;
      this.transaction = transaction;
    }

    boolean covers(DataSource otherSource, FencedCall other) {
      if (!source.equals(otherSource)) return false;
      if (!call.hasEnded) return call.covers(other);
      throw Guards.unsafeUse("The fenced transaction has already committed. Give this callback its own, with REQUIRES_NEW.");
    }

    private void end() {
      transaction.leave();
      call.hasEnded = true;
      afterWork();
    }

    @Override
    public int getOrder() {
      return HIGHEST_PRECEDENCE;
    }

    @Override
    public void beforeCompletion() {
      if (!committing) transaction.leave();
    }

    @Override
    public void afterCommit() {
      transaction.remember();
      end();
    }

    @Override
    public void afterCompletion(int status) {
      end();
      // An earlier close would fail Spring's rollback, whose error would then replace that of the flush.
      if (flushFailure != null && keepsConnection()) transaction.retireIfReadOnly(flushFailure);
    }
  }
}
