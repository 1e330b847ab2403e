package dev.fencepost.jdbc;

import com.google.common.collect.MapMaker;
import dev.fencepost.internal.Guards;
import jakarta.persistence.EntityManagerFactory;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.hibernate.Session;
import org.hibernate.SessionBuilder;
import org.hibernate.engine.spi.SessionImplementor;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Replaces the session of Spring's "open EntityManager in view" by a new one, for one call of {@code fenced}. A program
 * expects the entities of its earlier calls to be saved, so a change that the new session would not save fails the call.
 */
final class OpenView implements AutoCloseable {
  /** The entities of the earlier calls beside each view. */
  private static final Map<Session, Set<Object>> DETACHED = new MapMaker().weakKeys().makeMap();

  private final EntityManagerFactory factory;
  private final EntityManagerHolder holder;
  private final SessionImplementor view;
  private final Set<Object> detached;
  private final List<EntitySnapshot> snapshots;
  private final Session replacement;

  OpenView(EntityManagerFactory factory, EntityManagerHolder holder) throws SQLException {
    this.factory = factory;
    this.holder = holder;
    view = holder.getEntityManager().unwrap(SessionImplementor.class);
    detached = DETACHED.computeIfAbsent(view, _ -> SessionRules.weakSet());
    snapshots = detached.stream().map(entity -> new EntitySnapshot(view, entity)).toList();
    requireUnchanged();
    replacement = openReplacement();
    TransactionSynchronizationManager.unbindResource(factory);
    TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(replacement));
  }

  /** The new session has the view's tenant and filters, on which the application's access rules may rest. */
  private Session openReplacement() throws SQLException {
    Session parent = view;
    SessionBuilder builder = parent.sessionWithOptions();
    var logical = view.getJdbcCoordinator().getLogicalConnection();
    // If each request held one connection while it waited for a second, a busy pool would deadlock.
    if (logical.isPhysicallyConnected() && OpenTransaction.isAbsent(logical.getPhysicalConnection())) {
      builder = builder.connection(logical.getPhysicalConnection());
    }
    var session = builder.openSession();
    for (String name : view.getFactory().getDefinedFilterNames()) {
      var filter = view.getEnabledFilter(name);
      if (filter == null) continue;
      var copy = session.enableFilter(name);
      for (String parameter : view.getFactory().getFilterDefinition(name).getParameterNames()) {
        switch (filter.getParameterValue(parameter)) {
          case null -> {}
          case Collection<?> values -> copy.setParameterList(parameter, values);
          case Object value -> copy.setParameter(parameter, value);
        }
      }
    }
    return session;
  }

  void requireUnchanged() {
    // No listener sees the work read such an entity. The work can also load one into the view, through a lazy reference.
    if (SessionRules.holdsEntities(view)) {
      throw Guards.unsafeUse("The request's session (Spring's open view) holds entities from outside the fenced work, which "
          + "may miss the previous holder's writes. Save any changes and call entityManager.clear() first, or set "
          + "spring.jpa.open-in-view=false. Then find each entity inside the work: "
          + "guard.fenced(lease, () -> repository.findById(id).orElseThrow().change()).");
    }
    if (snapshots.stream().noneMatch(EntitySnapshot::hasChanged)) return;
    throw Guards.unsafeUse("An entity from outside the fenced work has unsaved changes. The work has a new EntityManager, "
        + "so find the entity inside it: guard.fenced(lease, () -> repository.findById(id).orElseThrow().change()).");
  }

  @Override
  public void close() {
    TransactionSynchronizationManager.unbindResourceIfPossible(factory);
    TransactionSynchronizationManager.bindResource(factory, holder);
    // Hibernate fails to list the entities of a session that has none.
    boolean hasEntities = replacement.isOpen() && replacement.getStatistics().getEntityCount() > 0;
    if (hasEntities) detached.addAll(replacement.getManagedEntities());
    // This method ignores errors, which would make a committed call look failed.
    EntityManagerFactoryUtils.closeEntityManager(replacement);
  }
}
