package dev.fencepost.jdbc;

import dev.fencepost.Grant;
import dev.fencepost.Lease;
import java.sql.SQLException;
import java.time.Duration;
import javax.sql.DataSource;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Fences the current Spring transaction. Only this class needs spring-jdbc. */
public final class SpringFence {
  private SpringFence() {}

  /** Works like {@link #advance(DataSource, Grant, Duration)}, with the lease's TTL as the limit. */
  public static void advance(DataSource dataSource, Lease lease) {
    advance(dataSource, lease.grant(), lease.info().ttl());
  }

  /**
   * Calls {@link Fence} on the connection of the current transaction. After a failure, the commit throws the same
   * exception, even if the caller has swallowed it.
   *
   * @throws FenceRejectedException if the database rejects the token, now or at the commit
   * @throws IllegalStateException if no transaction is active on this data source, or the database is not set up
   * @throws ConcurrencyFailureException after a deadlock or a serialization failure; repeat the transaction
   * @throws UncategorizedSQLException for any other error of the database
   */
  public static void advance(DataSource dataSource, Grant grant, Duration limit) {
    if (!TransactionSynchronizationManager.isActualTransactionActive()) {
      throw new IllegalStateException("A fence needs a transaction. Mark the method with @Transactional, and call it "
          + "from another bean: Spring ignores the annotation on a call within one bean.");
    }
    try {
      requireManaged(dataSource);
      fence(dataSource, grant, limit);
    } catch (RuntimeException error) {
      beforeCommit(() -> {
        throw error;
      });
      throw error;
    }
    // The rollback of a savepoint unlocks the fence, and so does a swallowed deadlock on MySQL.
    beforeCommit(() -> fence(dataSource, grant, limit));
  }

  /** Any other source gives a second connection. With autocommit off, its fence would pass but never be committed. */
  private static void requireManaged(DataSource dataSource) {
    var target = dataSource instanceof TransactionAwareDataSourceProxy proxy ? proxy.getTargetDataSource() : dataSource;
    if (TransactionSynchronizationManager.hasResource(target)) return;
    throw new IllegalStateException("The current transaction has no connection of this data source. Pass the data "
        + "source of its transaction manager. With JTA, call Fence.advance on the enlisted connection.");
  }

  private static void fence(DataSource dataSource, Grant grant, Duration limit) {
    var connection = DataSourceUtils.getConnection(dataSource);
    try {
      Fence.advance(connection, grant, limit);
    } catch (SQLException error) {
      String task = "The fence of " + grant.domain();
      var translated = new SQLExceptionSubclassTranslator().translate(task, null, error);
      if (translated instanceof ConcurrencyFailureException) throw translated;
      throw new UncategorizedSQLException(task, null, error);
    } finally {
      DataSourceUtils.releaseConnection(connection, dataSource);
    }
  }

  private static void beforeCommit(Runnable check) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void beforeCommit(boolean readOnly) {
        check.run();
      }
    });
  }
}
