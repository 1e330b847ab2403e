package dev.fencepost.jdbc;

import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.EntityManager;
import org.hibernate.CacheMode;
import org.hibernate.ConnectionReleaseMode;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.dao.support.DataAccessUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The steps that {@code fenced} adds for Hibernate. This class is loaded only if the application has it. */
final class JpaCall extends SpringCall {
  private static final String RETRIEVE_MODE = "jakarta.persistence.cache.retrieveMode";

  private final JpaTransactionManager jpa;
  private Runnable restoreCacheMode = () -> {};

  private JpaCall(JpaTransactionManager jpa) {
    super(jpa, jpa.getDataSource());
    this.jpa = jpa;
  }

  static boolean supports(PlatformTransactionManager manager) {
    return manager instanceof JpaTransactionManager jpa && jpa.getDataSource() != null;
  }

  static SpringCall create(PlatformTransactionManager manager) {
    var call = new JpaCall((JpaTransactionManager) manager);
    var view = call.session();
    // A refresh would discard such changes, and a flush would store values that were computed outside the fence.
    if (view != null && new LoadedEntities(view).hasChanges()) {
      throw new IllegalStateException("The open EntityManager has unsaved changes. Change entities inside fenced.");
    }
    return call;
  }

  /** Outside a transaction, only an open view has a session. */
  private SessionImplementor session() {
    return TransactionSynchronizationManager.getResource(jpa.getResourceFactory()) instanceof EntityManagerHolder holder
        ? holder.getEntityManager().unwrap(SessionImplementor.class) : null;
  }

  @Override
  boolean keepsConnection() {
    var handling = session().getJdbcCoordinator().getLogicalConnection().getConnectionHandlingMode();
    return handling.getReleaseMode() == ConnectionReleaseMode.ON_CLOSE;
  }

  @Override
  void beforeWork() {
    var session = session();
    EntityManager entities = session;
    var retrieveMode = entities.getProperties().getOrDefault(RETRIEVE_MODE, CacheRetrieveMode.USE);
    var cacheMode = session.getCacheMode();
    restoreCacheMode = () -> {
      entities.setProperty(RETRIEVE_MODE, retrieveMode);
      session.setCacheMode(cacheMode);
    };
    // The second-level cache misses the writes of other processes. `find` obeys the property, and queries the mode.
    entities.setProperty(RETRIEVE_MODE, CacheRetrieveMode.BYPASS);
    session.setCacheMode(CacheMode.IGNORE);
    translated(new LoadedEntities(session)::refreshAll);
  }

  @Override
  void flush() {
    translated(session()::flush);
  }

  @Override
  void afterWork() {
    restoreCacheMode.run();
  }

  private void translated(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException error) {
      throw DataAccessUtils.translateIfNecessary(error, jpa.getJpaDialect());
    }
  }
}
