package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import jakarta.persistence.EntityManager;
import javax.sql.DataSource;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Applies {@link SessionRules} to the sessions of a Spring transaction that {@code advance} joins. */
final class JoinedSessions {
  private JoinedSessions() {}

  static void guard(DataSource source) {
    TransactionSynchronizationManager.getResourceMap().forEach((key, resource) -> {
      boolean isElsewhere = key instanceof EntityManagerFactoryInfo factory && factory.getDataSource() != null
          && !SpringFence.targetOf(factory.getDataSource()).equals(source);
      if (!isElsewhere && resource instanceof EntityManagerHolder holder) guard(holder.getEntityManager());
    });
  }

  private static void guard(EntityManager entities) {
    if (!SpringFence.HAS_HIBERNATE) {
      throw Guards.unsafeSetup("The guard can find old entities and bypass caches only in Hibernate. Use Fence.fenced.");
    }
    if (!SessionRules.isInTransaction(entities)) return;
    var rules = new SessionRules(entities);
    TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
      @Override
      public void beforeCommit(boolean readOnly) {
        rules.requireUnbroken();
      }

      @Override
      public void afterCompletion(int status) {
        rules.close();
      }
    });
  }
}
