package dev.fencepost.jdbc;

import dev.fencepost.Grant;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.EntityManager;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import org.hibernate.CacheMode;
import org.hibernate.ConnectionReleaseMode;
import org.hibernate.Version;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.dao.support.DataAccessUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** The steps that {@code fenced} adds for Hibernate. This class is loaded only if the application has it. */
final class JpaCall extends SpringCall {
  static final String RETRIEVE_MODE = "jakarta.persistence.cache.retrieveMode";

  private final JpaTransactionManager jpa;
  /** It is null unless a session outlasts the transaction. */
  private final SessionImplementor view;
  private Runnable restoreCacheMode = () -> {};

  private JpaCall(JpaTransactionManager jpa) {
    super(jpa, jpa.getDataSource());
    this.jpa = jpa;
    view = session();
  }

  static boolean supports(PlatformTransactionManager manager) {
    return manager instanceof JpaTransactionManager jpa && jpa.getDataSource() != null;
  }

  static SpringCall create(PlatformTransactionManager manager) {
    Library.HIBERNATE.require(Version.getVersionString());
    var call = new JpaCall((JpaTransactionManager) manager);
    call.withEntities(() -> {
      // A refresh would discard such changes, and a flush would store values that were computed outside the fence.
      if (new LoadedEntities(call.view).hasChanges()) {
        throw new IllegalStateException("The open EntityManager has unsaved changes. Change entities inside fenced.");
      }
    });
    return call;
  }

  /** Runs a step that needs Hibernate's SPI, unless there are no entities. */
  private void withEntities(Runnable step) {
    if (view == null || view.getStatistics().getEntityCount() == 0) return;
    try {
      step.run();
    } catch (LinkageError unsupported) {
      throw new IllegalStateException("SpringFence cannot refresh the entities of this Hibernate version. Clear the "
          + "EntityManager before fenced, and load them inside the work.", unsupported);
    }
  }

  /** Outside a transaction, only an open view has a session. */
  private SessionImplementor session() {
    return TransactionSynchronizationManager.getResource(jpa.getResourceFactory()) instanceof EntityManagerHolder holder
        ? holder.getEntityManager().unwrap(SessionImplementor.class) : null;
  }

  @Override
  boolean keepsConnection() {
    try {
      var handling = session().getJdbcCoordinator().getLogicalConnection().getConnectionHandlingMode();
      return handling.getReleaseMode() == ConnectionReleaseMode.ON_CLOSE;
    } catch (LinkageError _) {
      // The guard then commits by itself, which is safe in either mode.
      return false;
    }
  }

  @Override
  Connection sharedConnection() throws SQLException {
    if (view != null && keepsConnection()) {
      // Taking a connection before the transaction would bypass a data source's routing.
      var logical = view.getJdbcCoordinator().getLogicalConnection();
      if (logical.isPhysicallyConnected()) return logical.getPhysicalConnection();
    }
    return super.sharedConnection();
  }

  @Override
  void beforeWork(List<Grant> grants, FenceOptions options) {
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
    if (view == null) return;
    var refreshed = SessionTokens.of(view).refreshed;
    if (!refreshed.containsAll(grants)) {
      withEntities(() -> translated(new LoadedEntities(view)::refreshAll));
      refreshed.addAll(grants);
    } else if (!options.reloadOnce) {
      withEntities(() -> translated(() -> view.doWork(new LoadedEntities(view)::refreshAgain)));
    }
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
