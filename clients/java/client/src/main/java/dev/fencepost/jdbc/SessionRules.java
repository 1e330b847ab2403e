package dev.fencepost.jdbc;

import com.google.common.collect.MapMaker;
import dev.fencepost.GuardException;
import dev.fencepost.internal.Guards;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.EntityManager;
import java.util.Collections;
import java.util.Deque;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.hibernate.CacheMode;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.SessionEventListener;
import org.hibernate.Version;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.event.spi.MergeContext;
import org.hibernate.event.spi.MergeEvent;
import org.hibernate.event.spi.MergeEventListener;
import org.hibernate.event.spi.PostLoadEvent;
import org.hibernate.event.spi.PostLoadEventListener;
import org.hibernate.event.spi.PreInsertEvent;
import org.hibernate.event.spi.PreInsertEventListener;
import org.hibernate.event.spi.PreUpdateEvent;
import org.hibernate.event.spi.PreUpdateEventListener;
import org.hibernate.event.spi.PreUpsertEvent;
import org.hibernate.event.spi.PreUpsertEventListener;

/**
 * Ensures that a Hibernate session reads every entity from the database after the fence. The session must begin empty,
 * bypasses the caches, and stores no entity from elsewhere. Hibernate itself rejects a detached entity in
 * {@code persist}, {@code lock}, {@code refresh} and {@code remove}.
 */
final class SessionRules implements AutoCloseable {
  private static final String RETRIEVE_MODE = "jakarta.persistence.cache.retrieveMode";
  private static final Map<Session, SessionRules> ACTIVE = new MapMaker().weakKeys().makeMap();
  /** The latest come first. JTA may end a transaction on another thread. */
  private static final ThreadLocal<Deque<SessionRules>> OF_THREAD = ThreadLocal.withInitial(ConcurrentLinkedDeque::new);
  /** The factories and sessions that have the guard's listeners, which Hibernate cannot remove. */
  private static final Set<Object> OBSERVED = weakSet();

  private final SessionImplementor session;
  private final Object retrieveMode;
  private final CacheMode cacheMode;
  private final Deque<SessionRules> ofThread = OF_THREAD.get();
  private final Set<Object> loaded = weakSet();
  private final Set<Object> inserted = weakSet();
  private GuardException violation;

  SessionRules(EntityManager entities) {
    Library.HIBERNATE.require(Version.getVersionString());
    session = entities.unwrap(SessionImplementor.class);
    if (holdsEntities(session)) {
      throw Guards.unsafeUse("The EntityManager holds entities from before the fence, which may miss the previous holder's "
          + "writes. Load them in a new one: JpaFence.fenced(factory, lease, entities -> ...), or with Spring "
          + "guard.fenced(lease, () -> ...) outside @Transactional.");
    }
    observe(session);
    retrieveMode = session.getProperties().getOrDefault(RETRIEVE_MODE, CacheRetrieveMode.USE);
    cacheMode = session.getCacheMode();
    // The caches miss the writes of other processes. `find` obeys the property, and queries obey the mode.
    session.setProperty(RETRIEVE_MODE, CacheRetrieveMode.BYPASS);
    session.setCacheMode(CacheMode.IGNORE);
    ACTIVE.put(session, this);
    ofThread.push(this);
  }

  static boolean holdsEntities(Session session) {
    var held = session.getStatistics();
    return held.getEntityCount() > 0 || held.getCollectionCount() > 0;
  }

  /** JPA's own {@code isJoinedToTransaction} is false in Hibernate's local transactions. */
  static boolean isInTransaction(EntityManager entities) {
    return entities.unwrap(SessionImplementor.class).isTransactionInProgress();
  }

  /** Returns a set that compares by identity. */
  static <T> Set<T> weakSet() {
    return Collections.newSetFromMap(new MapMaker().weakKeys().makeMap());
  }

  private static void observe(SessionImplementor session) {
    if (OBSERVED.add(session)) session.addEventListeners(new CacheReads(session));
    SessionFactoryImplementor factory = session.getFactory();
    synchronized (OBSERVED) {
      if (!OBSERVED.add(factory)) return;
      var listener = new EntityEvents(factory);
      var groups = factory.getEventListenerGroups();
      groups.eventListenerGroup_POST_LOAD.appendListener(listener);
      groups.eventListenerGroup_MERGE.appendListener(listener);
      groups.eventListenerGroup_PRE_INSERT.appendListener(listener);
      groups.eventListenerGroup_PRE_UPDATE.appendListener(listener);
      groups.eventListenerGroup_PRE_UPSERT.appendListener(listener);
    }
  }

  /** Throws again if the work has swallowed a rejection. */
  void requireUnbroken() {
    if (violation != null) throw violation;
  }

  /** A merge copies its argument onto its result. That is harmless if the row is new. */
  private void checkMerge(Object argument, Object result) {
    if (Hibernate.isInitialized(result) && loaded.contains(Hibernate.unproxy(result))) requireFromWork(argument);
  }

  private void requireFromWork(Object entityOrProxy) {
    if (!Hibernate.isInitialized(entityOrProxy)) return;
    Object entity = Hibernate.unproxy(entityOrProxy);
    if (loaded.contains(entity) || inserted.contains(entity)) return;
    reject("This " + entity.getClass().getName() + " was not loaded by the EntityManager of the fenced work, so saving it "
        + "could undo a later write to its row. Find the entity with that EntityManager, and change that one.");
  }

  private boolean sharesConnectionWith(SessionImplementor other) {
    var own = session.getJdbcCoordinator().getLogicalConnection();
    var others = other.getJdbcCoordinator().getLogicalConnection();
    return own.isPhysicallyConnected() && others.isPhysicallyConnected()
        && own.getPhysicalConnection().equals(others.getPhysicalConnection());
  }

  private void reject(String message) {
    violation = Guards.unsafeUse(message);
    throw violation;
  }

  @Override
  public void close() {
    ACTIVE.remove(session, this);
    ofThread.remove(this);
    // If the rules of an earlier call in this transaction have restored the modes, those of this call are outdated.
    if (!session.isOpen() || session.getCacheMode() != CacheMode.IGNORE) return;
    session.setProperty(RETRIEVE_MODE, retrieveMode);
    session.setCacheMode(cacheMode);
  }

  /** It follows Hibernate's own listeners, and ignores the threads without a fence. It vetoes nothing silently. */
  private record EntityEvents(SessionFactoryImplementor factory) implements PostLoadEventListener, MergeEventListener,
      PreInsertEventListener, PreUpdateEventListener, PreUpsertEventListener {
    /** A {@code StatelessSession} can be in the fenced transaction without sharing anything but the thread, as with JTA. */
    private Optional<SessionRules> rulesOfThread() {
      return OF_THREAD.get().stream().filter(rules -> rules.session.getFactory().equals(factory)).findFirst();
    }

    @Override
    public void onPostLoad(PostLoadEvent event) {
      var rules = event.getSession() == null ? null : ACTIVE.get(event.getSession());
      if (rules != null) rules.loaded.add(event.getEntity());
    }

    @Override
    public void onMerge(MergeEvent event) {
      if (event.getResult() == null) return;
      var own = ACTIVE.get(event.getSession());
      if (own != null) {
        own.checkMerge(event.getOriginal(), event.getResult());
      } else {
        rulesOfThread().filter(rules -> rules.sharesConnectionWith(event.getSession()))
            .ifPresent(rules -> rules.requireFromWork(event.getOriginal()));
      }
    }

    @Override
    public void onMerge(MergeEvent event, MergeContext cascade) {
      onMerge(event);
    }

    @Override
    public boolean onPreInsert(PreInsertEvent event) {
      rulesOfThread().ifPresent(rules -> rules.inserted.add(event.getEntity()));
      return false;
    }

    /** A {@code StatelessSession} and {@code replicate} overwrite a row without its loaded state. */
    @Override
    public boolean onPreUpdate(PreUpdateEvent event) {
      if (event.getOldState() == null) rulesOfThread().ifPresent(rules -> rules.requireFromWork(event.getEntity()));
      return false;
    }

    @Override
    public boolean onPreUpsert(PreUpsertEvent event) {
      rulesOfThread().ifPresent(rules -> rules.requireFromWork(event.getEntity()));
      return false;
    }
  }

  /** Notices the reads that the session's cache mode does not prevent. */
  private record CacheReads(SessionImplementor session) implements SessionEventListener {
    @Override
    public void cacheGetEnd(boolean hit) {
      var rules = ACTIVE.get(session);
      if (rules == null) return;
      if (session.getCacheMode().isGetEnabled()) {
        // A query or a `find` can have its own cache mode, which replaces that of the session while it runs.
        if (hit) {
          rules.reject("The fenced work has read from Hibernate's cache, which misses the writes of other processes. Remove "
              + "the cache mode from this query or call.");
        }
      } else if (session.getPersistenceContext().isLoadFinished()) {
        // Only the cache of natural ids ignores the mode. During a load, Hibernate reads it just to skip a needless put.
        // A miss fails too, or else the work would pass its tests and fail with a warm cache.
        rules.reject("The fenced work has looked up a natural id in Hibernate's cache, which misses the writes of other "
            + "processes. Find the entity with a query, or remove its @NaturalIdCache.");
      }
    }
  }
}
