package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.util.Optional;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.JdbcTransactionObjectSupport;
import org.springframework.transaction.NoTransactionException;
import org.springframework.transaction.interceptor.TransactionAspectSupport;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Finds the connection of the Spring transaction whose end runs the callbacks that this thread registers now. */
final class InnermostTransaction {
  private InnermostTransaction() {}

  /** Any other source has another connection, whose fence would not cover that transaction. */
  static ConnectionHolder requireHolder(DataSource source) {
    if (!hasTransaction(source)) {
      throw Guards.unsafeUse("The current transaction has no connection of this data source. Pass the data source of its "
          + "transaction manager. With JTA, call JpaFence.advance, or Fence.advance on the enlisted connection.");
    }
    var holder = (ConnectionHolder) TransactionSynchronizationManager.getResource(source);
    boolean isInnermost = declaredTransaction().map(transaction -> owns(transaction, holder))
        .orElseGet(() -> countTransactions() == 1);
    if (isInnermost) return holder;
    throw Guards.unsafeUse("Several transaction managers are active, and this data source may not be that of the innermost "
        + "one. Call advance directly in the @Transactional method that begins the transaction of this data source.");
  }

  /** Spring reveals the transaction of {@code @Transactional}, but not that of a template, which may be inside it. */
  private static Optional<Object> declaredTransaction() {
    String name = TransactionSynchronizationManager.getCurrentTransactionName();
    if (name == null) return Optional.empty();
    try {
      return TransactionAspectSupport.currentTransactionStatus() instanceof DefaultTransactionStatus status
          && status.hasTransaction() && status.isNewSynchronization() && name.equals(status.getTransactionName())
          ? Optional.of(status.getTransaction()) : Optional.empty();
    } catch (NoTransactionException _) {
      return Optional.empty();
    }
  }

  private static boolean owns(Object transaction, ConnectionHolder holder) {
    return transaction instanceof JdbcTransactionObjectSupport jdbc && jdbc.hasConnectionHolder()
        && jdbc.getConnectionHolder().equals(holder);
  }

  private static long countTransactions() {
    return TransactionSynchronizationManager.getResourceMap().keySet().stream()
        .filter(key -> key instanceof DataSource source && hasTransaction(source)).count();
  }

  private static boolean hasTransaction(DataSource source) {
    // A template's use of another source binds a holder too. That one is synchronized, but has no transaction.
    return TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
        && (!holder.isSynchronizedWithTransaction() || new ManagerProbe(source).hasTransaction());
  }

  /** Only a transaction manager may ask a holder whether it has a transaction. */
  private static final class ManagerProbe extends DataSourceTransactionManager {
    private static final long serialVersionUID = 1;

    ManagerProbe(DataSource source) {
      super(source);
    }

    boolean hasTransaction() {
      return isExistingTransaction(doGetTransaction());
    }
  }
}
