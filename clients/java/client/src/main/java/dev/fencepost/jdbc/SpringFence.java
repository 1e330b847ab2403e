package dev.fencepost.jdbc;

import dev.fencepost.Grant;
import dev.fencepost.Lease;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Fences the current Spring transaction. Only this class needs spring-jdbc. */
public final class SpringFence {
  /** The fences of this thread's suspended transactions, as under {@code REQUIRES_NEW}. */
  private static final ThreadLocal<List<Locked>> SUSPENDED = ThreadLocal.withInitial(ArrayList::new);
  /** Only the database knows whether the lock of a suspended transaction is shared, so a short wait tests it. */
  private static final int NESTED_WAIT_SECONDS = 1;

  private record Locked(DataSource source, String domain) {}

  private SpringFence() {}

  /** Works like {@link #advance(DataSource, Grant, Duration)}, with the lease's TTL as the limit. */
  public static void advance(DataSource dataSource, Lease lease) {
    advance(dataSource, lease.grant(), lease.info().ttl());
  }

  /**
   * Calls {@link Fence} on the connection of the current transaction. After a failure, the commit throws the same
   * exception, even if the caller has swallowed it. The transaction's timeout limits the wait for the fence.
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
    var target = dataSource instanceof TransactionAwareDataSourceProxy proxy ? proxy.getTargetDataSource() : dataSource;
    var locked = new Locked(target, grant.domain());
    try {
      fence(locked, grant, limit, waitSeconds(locked));
    } catch (RuntimeException error) {
      register(locked, () -> {
        throw error;
      });
      throw error;
    }
    // The rollback of a savepoint unlocks the fence, and so does a swallowed deadlock on MySQL.
    register(locked, () -> fence(locked, grant, limit, 0));
  }

  /** Any other source gives a second connection. With autocommit off, its fence would pass but never be committed. */
  private static ConnectionHolder requireManaged(DataSource source) {
    if (TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder) return holder;
    throw new IllegalStateException("The current transaction has no connection of this data source. Pass the data "
        + "source of its transaction manager. With JTA, call Fence.advance on the enlisted connection.");
  }

  private static int waitSeconds(Locked locked) {
    var holder = requireManaged(locked.source());
    if (SUSPENDED.get().contains(locked)) return NESTED_WAIT_SECONDS;
    return holder.hasTimeout() ? holder.getTimeToLiveInSeconds() : 0;
  }

  private static void fence(Locked locked, Grant grant, Duration limit, int waitSeconds) {
    var connection = DataSourceUtils.getConnection(locked.source());
    try {
      Fence.advance(connection, grant, limit, waitSeconds);
    } catch (SQLException error) {
      String task = "The fence of " + grant.domain() + hint(locked);
      var translated = new SQLExceptionSubclassTranslator().translate(task, null, error);
      if (translated instanceof ConcurrencyFailureException) throw translated;
      throw new UncategorizedSQLException(task, null, error);
    } finally {
      DataSourceUtils.releaseConnection(connection, locked.source());
    }
  }

  private static String hint(Locked locked) {
    if (TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
      return " may have to be raised, so omit readOnly from its transaction";
    }
    if (!SUSPENDED.get().contains(locked)) return "";
    return " is locked by the outer transaction, so join that one instead of using REQUIRES_NEW";
  }

  private static void register(Locked locked, Runnable beforeCommit) {
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void suspend() {
        SUSPENDED.get().add(locked);
      }

      @Override
      public void resume() {
        SUSPENDED.get().remove(locked);
      }

      @Override
      public void beforeCommit(boolean readOnly) {
        beforeCommit.run();
      }
    });
  }
}
