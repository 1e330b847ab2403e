package dev.fencepost.jdbc;

import static org.hibernate.bytecode.enhance.spi.LazyPropertyInitializer.UNFETCHED_PROPERTY;

import dev.fencepost.Grant;
import dev.fencepost.internal.Guards;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.CacheStoreMode;
import jakarta.persistence.LockModeType;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.hibernate.BatchSize;
import org.hibernate.CacheMode;
import org.hibernate.FlushMode;
import org.hibernate.Hibernate;
import org.hibernate.LockMode;
import org.hibernate.Session;
import org.hibernate.SessionBuilder;
import org.hibernate.UnresolvableObjectException;
import org.hibernate.collection.spi.PersistentCollection;
import org.hibernate.engine.spi.EntityEntry;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.engine.spi.Status;
import org.hibernate.event.spi.PostLoadEvent;
import org.hibernate.event.spi.PostLoadEventListener;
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
  /** With this many entities, the refresh takes far longer than the rest of a short call. */
  private static final int COSTLY_ENTITIES = 100;
  private static final int BATCH = 500;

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
      if (each.hasOtherVersionThan(each.entity)) {
        Guards.warnOnce("SpringFence has refreshed an entity of the class " + each.persister.getEntityName()
            + " with a newer version, so @Version cannot reject a value that was computed before the fence. Compute new "
            + "values inside the work.");
      }
    }
  }

  /** Serves a later {@code fenced} under the same tokens, because their own holder may have written. */
  void refreshAgain(Connection connection) throws SQLException {
    copyChanges(entities, connection);
  }

  /**
   * Entities that were loaded under the token are usually current, and the program may rely on them. So this refresh
   * replaces only the values that have changed, keeps each version, detaches nothing, and survives a query that fails.
   */
  private void copyChanges(List<Loaded> chosen, Connection connection) throws SQLException {
    if (chosen.isEmpty()) return;
    warnIfCostly(chosen);
    var savepoint = connection.setSavepoint();
    try (var other = openReader(connection)) {
      preload(other, chosen);
      for (var each : chosen) each.copyChangesFrom(other);
    } catch (RuntimeException | LinkageError error) {
      // On MySQL, a deadlock ends the whole transaction.
      if (Sql.hasCode(error, FencedTransaction.DEADLOCK)) throw error;
      // For example, the caller sets the tenant's schema or role only after the fence.
      connection.rollback(savepoint);
      Guards.warnOnce("SpringFence could not refresh the entities of an open view (" + error.getClass().getName()
          + "), so they may miss a write under this lease. Call EntityManager.refresh after the fence.");
    }
    connection.releaseSavepoint(savepoint);
  }

  /** Loads the rows in batches, so that the reader then finds each entity without a query. */
  private static void preload(Session reader, List<Loaded> chosen) {
    var idsByType = new LinkedHashMap<Class<?>, List<Object>>();
    for (var each : chosen) idsByType.computeIfAbsent(each.persister.getMappedClass(), _ -> new ArrayList<>()).add(each.id);
    idsByType.forEach((type, ids) -> reader.findMultiple(type, ids, CacheMode.IGNORE, new BatchSize(BATCH)));
  }

  /** This session shares the tenant and the connection, but its errors do not mark the transaction for rollback. */
  private Session openReader(Connection connection) {
    Session parent = session;
    SessionBuilder builder = parent.sessionWithOptions();
    return asReader(builder.connection(connection).openSession());
  }

  private static Session asReader(Session other) {
    other.setHibernateFlushMode(FlushMode.MANUAL);
    other.setProperty(JpaCall.RETRIEVE_MODE, CacheRetrieveMode.BYPASS);
    // The transaction may have written these rows, and may still roll back.
    other.setProperty("jakarta.persistence.cache.storeMode", CacheStoreMode.BYPASS);
    return other;
  }

  private static void warnIfCostly(List<Loaded> chosen) {
    if (chosen.size() < COSTLY_ENTITIES) return;
    Guards.warnOnce("An open view holds " + COSTLY_ENTITIES + " or more entities, and each call of SpringFence refreshes "
        + "them all. Clear the EntityManager, or call fenced with FenceOptions.withReloadOnce() if their rows change only "
        + "through these entities.");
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
        if (tokens.refreshed.contains(grant) || tokens.repaired.contains(grant)) {
          new LoadedEntities(session).repairAgain(connection);
          continue;
        }
        var loaded = new LoadedEntities(session);
        loaded.repairable().forEach(Loaded::warnOfCollections);
        loaded.repairAll(connection);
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

  /** An old version already fails the flush. Programs rely on that for values that they read before the fence. */
  private List<Loaded> repairable() {
    return entities.stream().filter(each -> each.stored && !each.persister.isVersioned()).toList();
  }

  private static boolean mayHaveOldSnapshot(Connection connection) throws SQLException {
    return !Sql.isPostgres(connection) && connection.getTransactionIsolation() == Connection.TRANSACTION_REPEATABLE_READ;
  }

  /** Serves a later {@code advance} under the same token. */
  private void repairAgain(Connection connection) throws SQLException {
    var chosen = repairable();
    if (!chosen.isEmpty() && mayHaveOldSnapshot(connection)) {
      // A plain read could replace a value by an older one.
      warnIfCostly(chosen);
      repairAll(connection);
    } else {
      copyChanges(chosen, connection);
    }
  }

  private void repairAll(Connection connection) throws SQLException {
    if (entities.isEmpty()) return;
    boolean oldSnapshot = mayHaveOldSnapshot(connection);
    BooleanSupplier mayCascade = () -> !hasChanges() && !oldSnapshot
        && entities.stream().noneMatch(each -> each.persister.isVersioned() || each.row() == null);
    for (var each : repairable()) {
      if (session.contains(each.entity) && !each.repair(connection, oldSnapshot, mayCascade)) {
        Guards.warnOnce("An entity of the class " + each.persister.getEntityName() + " from before SpringFence.advance "
            + "may keep old values, and so undo a later write to its row. Use SpringFence.fenced, or load it after the "
            + "fence.");
      }
    }
  }

  private final class Loaded {
    final Object entity;
    final EntityEntry entry;
    final Object id;
    final EntityPersister persister;
    /** The version that the session had for the row, or null if the entity has none. */
    final Object version;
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
      version = entry.getVersion();
      stored = entry.isExistsInDatabase() && (entry.getStatus() == Status.MANAGED || entry.getStatus() == Status.READ_ONLY);
      values = persister.getValues(entity);
      original = entry.getLoadedState() == null ? values : entry.getLoadedState().clone();
      edited = stored ? differences(values) : List.of();
    }

    /** The persister's {@code findDirty} would throw for a reference to an entity that is not saved yet. */
    List<Integer> differences(Object[] state) {
      return IntStream.range(0, state.length).filter(at -> differs(at, state[at])).boxed().toList();
    }

    @SuppressWarnings("ReferenceEquality") // Hibernate's placeholders have only their identity.
    private boolean differs(int at, Object value) {
      if (!persister.getPropertyCheckability()[at] || value == original[at] || value == UNFETCHED_PROPERTY) return false;
      var type = persister.getPropertyTypes()[at];
      return original[at] == UNFETCHED_PROPERTY || type.isCollectionType() || !type.isSame(original[at], value);
    }

    boolean hasOtherVersionThan(Object reloaded) {
      return persister.isVersioned()
          && !persister.getVersionType().isEqual(version, persister.getVersion(Hibernate.unproxy(reloaded)));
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
      Object contents = from instanceof Map<?, ?> map ? map.values() : from;
      if (contents instanceof Collection<?> members) {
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
      boolean mayCascadeToCollection = persister.hasCascades() && !ownersOfLoadedCollections.isEmpty();
      if (ownersOfLoadedCollections.contains(entity) || mayCascadeToCollection) {
        refreshColumns(lock);
        runPostLoad();
      } else if (lock == LockModeType.NONE) {
        session.refresh(entity);
      } else {
        session.refresh(entity, lock);
      }
    }

    /** Copies the columns from a second session in the same transaction. */
    private void refreshColumns(LockModeType lock) {
      Session parent = session;
      try (Session other = asReader(parent.sessionWithOptions().connection().openSession())) {
        Object copy = other.find(persister.getMappedClass(), id, lock);
        if (copy == null) throw new UnresolvableObjectException(id, persister.getEntityName());
        copyColumns(copy, List.of());
      }
    }

    void copyChangesFrom(Session other) {
      Object copy = other.find(persister.getMappedClass(), id);
      if (copy == null) {
        // Row-level security may only hide the row. If the entity were detached, its later changes would be lost.
        Guards.warnOnce("An open view holds an entity of the class " + persister.getEntityName() + " whose row is "
            + "deleted or hidden, so it was not refreshed. Detach it, or call EntityManager.refresh after the fence.");
        return;
      }
      var kept = new ArrayList<>(edited);
      if (hasOtherVersionThan(copy)) {
        // The program may have computed new values from the old ones, and relies on the flush to report the conflict.
        kept.add(persister.getVersionPropertyIndex());
        Guards.warnOnce("Another writer has changed the version of an entity of the class " + persister.getEntityName()
            + ". Only its other columns were refreshed, so a change fails the optimistic lock, unless it assigns the row's "
            + "current values. To change it, call EntityManager.refresh in the work, and compute the new values there.");
      }
      if (copyColumns(copy, kept)) runPostLoad();
    }

    private void runPostLoad() {
      var event = new PostLoadEvent(id, persister, entity, session.asEventSource());
      session.getFactory().getEventListenerGroups().eventListenerGroup_POST_LOAD
          .fireEventOnEachListener(event, PostLoadEventListener::onPostLoad);
    }

    /** Returns whether a value has changed. The properties in {@code kept} are not copied. */
    @SuppressWarnings("ReferenceEquality") // Hibernate's placeholders have only their identity.
    private boolean copyColumns(Object copy, List<Integer> kept) {
      var fresh = persister.getValues(Hibernate.unproxy(copy));
      // A read-only entity has no state for the flush.
      var state = entry.getLoadedState();
      boolean changed = false;
      for (int at = 0; at < fresh.length; at++) {
        var type = persister.getPropertyTypes()[at];
        if (type.isCollectionType() || values[at] == UNFETCHED_PROPERTY || kept.contains(at)) continue;
        // This also skips the placeholder that Hibernate keeps for the owner of a one-way collection.
        if (fresh[at] == values[at] && !edited.contains(at)) continue;
        if (fresh[at] == UNFETCHED_PROPERTY) {
          Guards.warnOnce("The lazy column " + persister.getEntityName() + "." + persister.getPropertyNames()[at]
              + " was loaded before the fence, and may be old. Load it after the fence.");
          continue;
        }
        Object value = adopted(type, fresh[at], values[at]);
        if (state != null) state[at] = type.deepCopy(value, session.getFactory());
        // The program may still hold the old object, and change it later.
        if (type.isEqual(value, values[at], session.getFactory())) continue;
        persister.setValue(entity, at, value);
        changed = true;
      }
      if (changed && state != null && persister.isVersioned()) {
        var held = entry.getLockMode();
        entry.postUpdate(entity, state, persister.getVersion(entity));
        entry.setLockMode(held);
      }
      return changed;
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
