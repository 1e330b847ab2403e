package dev.fencepost.jdbc;

import static org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer.UNFETCHED_PROPERTY;

import dev.fencepost.Grant;
import dev.fencepost.internal.Guards;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.LockModeType;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.hibernate.FlushMode;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.Session;
import org.hibernate.UnresolvableObjectException;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.persister.entity.EntityPersister;
import org.hibernate.type.ComponentType;
import org.hibernate.type.Type;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Refreshes the entities that a session loaded before the fence. Clearing the session would not do: the caller may
 * still change such an entity, and that change would be lost. JPA cannot list entities, so this uses Hibernate's SPI.
 *
 * <p>A loaded collection is never reloaded. A filter or a join fetch may have chosen its members, and Hibernate does not
 * record that query.
 */
final class LoadedEntities {
  private final SessionImplementor session;
  private final List<Loaded> entities = new ArrayList<>();
  private final Set<Object> ownersOfChangedCollections = Collections.newSetFromMap(new IdentityHashMap<>());
  private final Set<Object> ownersOfLoadedCollections = Collections.newSetFromMap(new IdentityHashMap<>());

  LoadedEntities(SessionImplementor session) {
    this.session = session;
    var context = session.getPersistenceContextInternal();
    for (var each : context.reentrantSafeEntityEntries()) entities.add(new Loaded(each.getKey(), each.getValue()));
    context.forEachCollectionEntry((collection, entry) -> {
      if (collection.isDirty()) ownersOfChangedCollections.add(collection.getOwner());
      if (collection.wasInitialized()) ownersOfLoadedCollections.add(collection.getOwner());
    }, false);
  }

  /** Hibernate's own {@code isDirty} runs callbacks and cascades. */
  boolean hasChanges() {
    return !ownersOfChangedCollections.isEmpty()
        || entities.stream().anyMatch(each -> !each.stored || !each.edited.isEmpty());
  }

  /** Serves {@code fenced}, whose session has no changes. */
  void refreshAll() {
    // The refresh of a deleted row would fail the transaction, also through a cascade.
    Set<Object> deleted = Collections.newSetFromMap(new IdentityHashMap<>());
    for (var each : entities) {
      if (each.row() == null) deleted.add(each.entity);
    }
    if (!deleted.isEmpty()) {
      for (var each : entities) each.unlink(deleted);
      deleted.forEach(session::detach);
    }
    for (var each : entities) {
      if (!session.contains(each.entity)) continue;
      each.warnOfCollections();
      each.refresh(LockModeType.NONE);
    }
  }

  /** Serves {@code advance}, for this thread's sessions on a data source. It keeps their unsaved changes. */
  static void repair(DataSource source, Connection connection, Grant grant) throws SQLException {
    for (var resource : List.copyOf(TransactionSynchronizationManager.getResourceMap().entrySet())) {
      if (resource.getKey() instanceof EntityManagerFactoryInfo factory && factory.getDataSource() != null
          && !SpringFence.targetOf(factory.getDataSource()).equals(source)) {
        continue;
      }
      if (resource.getValue() instanceof EntityManagerHolder holder
          && holder.getEntityManager().getDelegate() instanceof SessionImplementor session
          && session.isTransactionInProgress()) {
        var tokens = SessionTokens.of(session);
        if (tokens.refreshed.contains(grant) || tokens.repaired.contains(grant)) continue;
        new LoadedEntities(session).repairAll(connection);
        tokens.repaired.add(grant);
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
          @Override
          public void afterCompletion(int status) {
            // A rollback undoes the raise.
            if (status != STATUS_COMMITTED) tokens.repaired.remove(grant);
          }
        });
      }
    }
  }

  private void repairAll(Connection connection) throws SQLException {
    if (entities.isEmpty()) return;
    boolean oldSnapshot =
        !Sql.isPostgres(connection) && connection.getTransactionIsolation() == Connection.TRANSACTION_REPEATABLE_READ;
    BooleanSupplier mayCascade = () -> !hasChanges() && !oldSnapshot
        && entities.stream().noneMatch(each -> each.persister.isVersioned() || each.row() == null);
    for (var each : entities) {
      // An old version already fails the flush. Programs rely on that for values that they read before the fence.
      if (!each.stored || each.persister.isVersioned() || !session.contains(each.entity)) continue;
      each.warnOfCollections();
      if (!each.repair(connection, oldSnapshot, mayCascade)) {
        Guards.warnOnce("A " + each.persister.getEntityName() + " from before SpringFence.advance may keep old "
            + "values, and so undo the previous holder's write. Use SpringFence.fenced, or load it after the fence.");
      }
    }
  }

  private final class Loaded {
    final Object entity;
    final EntityEntry entry;
    final Object id;
    final EntityPersister persister;
    /** It is false while an insert or a delete is pending. */
    final boolean stored;
    final Object[] values;
    final Object[] original;
    /** The properties with unsaved changes. */
    final List<Integer> edited;

    Loaded(Object entity, EntityEntry entry) {
      this.entity = entity;
      this.entry = entry;
      id = entry.getId();
      persister = entry.getPersister();
      stored = entry.isExistsInDatabase() && (entry.getStatus() == Status.MANAGED || entry.getStatus() == Status.READ_ONLY);
      values = persister.getValues(entity);
      original = entry.getLoadedState() == null ? values : entry.getLoadedState();
      edited = stored ? differences(values) : List.of();
    }

    /** The persister's {@code findDirty} would throw for a reference to an entity that is not saved yet. */
    List<Integer> differences(Object[] state) {
      return IntStream.range(0, state.length).filter(at -> differs(at, state[at])).boxed().toList();
    }

    private boolean differs(int at, Object value) {
      if (!persister.getPropertyCheckability()[at] || value == original[at] || value == UNFETCHED_PROPERTY) return false;
      var type = persister.getPropertyTypes()[at];
      return original[at] == UNFETCHED_PROPERTY || type.isCollectionType() || !type.isSame(original[at], value);
    }

    Object[] row() {
      return persister.getDatabaseSnapshot(id, session);
    }

    /** Reads past the snapshot. In the caller's session, a missing row would fail the transaction. */
    private boolean stillExists(Connection connection) {
      try (var probe = session.getSessionFactory().openStatelessSession(connection)) {
        return probe.get(persister.getEntityName(), id, LockMode.PESSIMISTIC_READ) != null;
      }
    }

    /** Drops the references to deleted entities, which no query would return. A cascade would fail on them. */
    void unlink(Set<Object> gone) {
      if (gone.contains(entity)) return;
      for (int at = 0; at < values.length; at++) {
        if (values[at] == null || !Hibernate.isInitialized(values[at])) continue;
        if (values[at] instanceof PersistentCollection<?> collection) {
          remove(collection, gone);
          // The flush must not take the removal for a change of the caller.
          remove(collection.getStoredSnapshot(), gone);
          collection.clearDirty();
        } else if (gone.contains(Hibernate.unproxy(values[at]))) {
          persister.setValue(entity, at, null);
        }
      }
    }

    private static void remove(Object from, Set<Object> gone) {
      if ((from instanceof Map<?, ?> map ? map.values() : from) instanceof Collection<?> members) {
        members.removeIf(member -> Hibernate.isInitialized(member) && gone.contains(Hibernate.unproxy(member)));
      }
    }

    void warnOfCollections() {
      if (!ownersOfLoadedCollections.contains(entity)) return;
      Guards.warnOnce("A collection of " + persister.getEntityName() + " was loaded before the fence, and may miss the "
          + "previous holder's changes. Its query is unknown, so it was not reloaded. Load it after the fence, or call "
          + "EntityManager.refresh on its owner there.");
    }

    /** Hibernate's own refresh reloads the collections of the entity, and of those that a cascade reaches. */
    void refresh(LockModeType lock) {
      if (ownersOfLoadedCollections.contains(entity) || (persister.hasCascades() && !ownersOfLoadedCollections.isEmpty())) {
        refreshColumns(lock);
        session.getFactory().getEventEngine().getCallbackRegistry().postLoad(entity);
      } else if (lock == LockModeType.NONE) {
        session.refresh(entity);
      } else {
        session.refresh(entity, lock);
      }
    }

    /** Copies the columns from a second session in the same transaction. */
    private void refreshColumns(LockModeType lock) {
      Session parent = session;
      try (Session other = parent.sessionWithOptions().connection().openSession()) {
        other.setHibernateFlushMode(FlushMode.MANUAL);
        other.setProperty(JpaCall.RETRIEVE_MODE, CacheRetrieveMode.BYPASS);
        Object copy = other.find(persister.getMappedClass(), id, lock);
        if (copy == null) throw new UnresolvableObjectException(id, persister.getEntityName());
        var fresh = persister.getValues(Hibernate.unproxy(copy));
        var state = original.clone();
        for (int at = 0; at < fresh.length; at++) {
          var type = persister.getPropertyTypes()[at];
          if (type.isCollectionType() || values[at] == UNFETCHED_PROPERTY) continue;
          if (fresh[at] == UNFETCHED_PROPERTY) {
            Guards.warnOnce("The lazy column " + persister.getEntityName() + "." + persister.getPropertyNames()[at]
                + " was loaded before the fence, and may be old. Load it after the fence.");
            continue;
          }
          Object value = adopted(type, fresh[at], values[at]);
          persister.setValue(entity, at, value);
          state[at] = type.deepCopy(value, session.getFactory());
        }
        // A read-only entity has no state for the flush.
        if (entry.getLoadedState() == null) return;
        var held = entry.getLockMode();
        entry.postUpdate(entity, state, persister.isVersioned() ? persister.getVersion(entity) : null);
        entry.setLockMode(held);
      }
    }

    /** Returns a value of the second session with the references of this one. An embeddable keeps its collections. */
    private Object adopted(Type type, Object fresh, Object old) {
      if (type.isCollectionType()) return old;
      if (!(type instanceof ComponentType embeddable) || fresh == null || old == null) {
        return type.replace(fresh, null, session, entity, new IdentityHashMap<>());
      }
      var parts = embeddable.getPropertyValues(fresh);
      var oldParts = embeddable.getPropertyValues(old);
      for (int at = 0; at < embeddable.getSubtypes().length; at++) {
        parts[at] = adopted(embeddable.getSubtypes()[at], parts[at], oldParts[at]);
      }
      return embeddable.replacePropertyValues(fresh, parts, session);
    }

    /** Returns whether the entity is now known to have the values of its row, apart from its own changes. */
    boolean repair(Connection connection, boolean oldSnapshot, BooleanSupplier mayCascade) {
      var row = row();
      if (row == null) return false;
      // A refresh replaces collections that the caller may still hold, so it needs evidence of a change.
      if (persister.findModified(row, original, entity, session) == null) {
        if (!oldSnapshot) return true;
        if (persister.hasCollections()) return false;
      }
      if (ownersOfChangedCollections.contains(entity)) return false;
      if (persister.hasCascades() && !mayCascade.getAsBoolean()) return false;
      if (oldSnapshot && !stillExists(connection)) return false;
      // On MySQL, only a locking read sees past the transaction's snapshot.
      refresh(oldSnapshot ? LockModeType.PESSIMISTIC_READ : LockModeType.NONE);
      var overwritten = differences(persister.getValues(entity));
      for (int at : edited) persister.setValue(entity, at, values[at]);
      return Collections.disjoint(edited, overwritten);
    }
  }
}
