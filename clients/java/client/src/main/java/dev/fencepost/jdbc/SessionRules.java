package dev.fencepost.jdbc;

import com.google.common.collect.MapMaker;
import dev.fencepost.GuardException;
import dev.fencepost.internal.Guards;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.EntityManager;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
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

/**
 * Ensures that a Hibernate session reads every entity from the database after the fence. The session must begin empty,
 * bypasses the caches, and merges no entity from elsewhere. Hibernate itself rejects a detached entity in
 * {@code persist}, {@code lock}, {@code refresh} and {@code remove}.
 */
final class SessionRules implements AutoCloseable {
  private static final String RETRIEVE_MODE = "jakarta.persistence.cache.retrieveMode";
  private static final Map<Session, SessionRules> ACTIVE = new MapMaker().weakKeys().makeMap();
  /** The factories and sessions that have the guard's listeners, which Hibernate cannot remove. */
  private static final Set<Object> OBSERVED = weakSet();

  private final SessionImplementor session;
  private final Object retrieveMode;
  private final CacheMode cacheMode;
  private final Set<Object> loaded = weakSet();
  private GuardException violation;

  SessionRules(EntityManager entities) {
    Library.HIBERNATE.require(Version.getVersionString());
    session = entities.unwrap(SessionImplementor.class);
    var held = session.getStatistics();
    if (held.getEntityCount() > 0 || held.getCollectionCount() > 0) {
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
    if (OBSERVED.add(session)) session.addEventListeners(new CacheHits(session));
    SessionFactoryImplementor factory = session.getFactory();
    synchronized (OBSERVED) {
      if (!OBSERVED.add(factory)) return;
      var listener = new EntityEvents();
      factory.getEventListenerGroups().eventListenerGroup_POST_LOAD.appendListener(listener);
      factory.getEventListenerGroups().eventListenerGroup_MERGE.appendListener(listener);
    }
  }

  /** Throws again if the work has swallowed a rejection. */
  void requireUnbroken() {
    if (violation != null) throw violation;
  }

  /** A merge copies its argument onto its result. That is harmless if the row is new, or the argument was loaded here. */
  private void checkMerge(Object argument, Object result) {
    if (!Hibernate.isInitialized(argument) || !Hibernate.isInitialized(result)) return;
    if (!loaded.contains(Hibernate.unproxy(result)) || loaded.contains(Hibernate.unproxy(argument))) return;
    reject("This " + Hibernate.getClass(argument).getName() + " was not loaded inside the fenced work, so saving it could "
        + "undo a later write to its row. Find the entity inside the work, and change that one.");
  }

  private void reject(String message) {
    violation = Guards.unsafeUse(message);
    throw violation;
  }

  @Override
  public void close() {
    ACTIVE.remove(session, this);
    // If the rules of an earlier call in this transaction have restored the modes, those of this call are outdated.
    if (!session.isOpen() || session.getCacheMode() != CacheMode.IGNORE) return;
    session.setProperty(RETRIEVE_MODE, retrieveMode);
    session.setCacheMode(cacheMode);
  }

  /** It follows Hibernate's own listeners, and ignores the sessions without a fence. */
  private static final class EntityEvents implements PostLoadEventListener, MergeEventListener {
    @Override
    public void onPostLoad(PostLoadEvent event) {
      var rules = event.getSession() == null ? null : ACTIVE.get(event.getSession());
      if (rules != null) rules.loaded.add(event.getEntity());
    }

    @Override
    public void onMerge(MergeEvent event) {
      var rules = ACTIVE.get(event.getSession());
      if (rules != null && event.getResult() != null) rules.checkMerge(event.getOriginal(), event.getResult());
    }

    @Override
    public void onMerge(MergeEvent event, MergeContext cascade) {
      onMerge(event);
    }
  }

  /** A query or a {@code find} can have its own cache mode, which replaces that of the session while it runs. */
  private record CacheHits(Session session) implements SessionEventListener {
    @Override
    public void cacheGetEnd(boolean hit) {
      var rules = ACTIVE.get(session);
      if (!hit || rules == null || !session.getCacheMode().isGetEnabled()) return;
      rules.reject("The fenced work has read from Hibernate's cache, which misses the writes of other processes. Remove "
          + "the cache mode from this query or call.");
    }
  }
}
