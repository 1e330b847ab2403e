package dev.fencepost.jdbc;

import dev.fencepost.FencedLease;
import dev.fencepost.GuardException;
import dev.fencepost.internal.Guards;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceUnitTransactionType;
import jakarta.persistence.RollbackException;
import jakarta.transaction.Synchronization;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.engine.spi.SessionImplementor;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/**
 * Fences the transactions of JPA on Hibernate, without Spring. The work reads every entity from the database after the
 * fence: it bypasses Hibernate's caches, and cannot merge an entity from elsewhere.
 */
@NullMarked
public final class JpaFence {
  /** The reads and writes of one transaction. The entity manager is new, and is closed when the work ends. */
  @FunctionalInterface
  public interface Work<T extends @Nullable Object, E extends Exception> {
    T run(EntityManager entities) throws E;
  }

  private JpaFence() {}

  /** Works like {@link #fenced(EntityManagerFactory, List, FenceOptions, Work)}, with the default options. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      EntityManagerFactory factory, FencedLease lease, Work<T, E> work) throws E {
    return fenced(factory, List.of(lease), new FenceOptions(), work);
  }

  /**
   * Runs the work with a new entity manager, flushes and commits. The call has the promises and errors of {@link
   * Fence#fenced(javax.sql.DataSource, List, FenceOptions, Fence.Work)}, but reports an error of the database as a
   * {@code PersistenceException}.
   *
   * @throws IllegalArgumentException if the factory's transactions belong to JTA
   */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      EntityManagerFactory factory, List<? extends FencedLease> leases, FenceOptions options, Work<T, E> work) throws E {
    if (factory.getTransactionType() == PersistenceUnitTransactionType.JTA) {
      throw new IllegalArgumentException("JTA owns the transactions of this factory. Call JpaFence.advance inside one.");
    }
    var call = new FencedCall(leases, options.limit);
    call.ownsConnection = true;
    var sessions = factory.unwrap(SessionFactory.class);
    // This session only lends its connection. The work's own session gets the guard's handle, which ends with the work.
    try (var lender = sessions.openSession().unwrap(SessionImplementor.class)) {
      try {
        return call.<T, E>runSql(() -> {
          var connection = lender.getJdbcCoordinator().getLogicalConnection().getPhysicalConnection();
          return Fence.<T, E>runAttempts(call, connection, options, lent -> attempt(sessions, lent, work));
        });
      } catch (SQLException error) {
        throw lender.getJdbcServices().getSqlExceptionHelper().convert(error, "The fenced transaction failed");
      }
    }
  }

  private static <T extends @Nullable Object, E extends Exception> T attempt(
      SessionFactory sessions, WorkConnection lent, Work<T, E> work) throws E {
    try (Session session = sessions.withOptions().connection(lent.handle()).openSession();
        var rules = new SessionRules(session)) {
      var transaction = session.beginTransaction();
      try {
        T value = FinishedValue.require(work.run(session));
        rules.requireUnbroken();
        if (!transaction.isActive() || transaction.getRollbackOnly()) {
          throw Guards.leftTransaction("The work ended its transaction, or swallowed an error that marked it for "
              + "rollback. Return to commit, or throw to roll back.", null);
        }
        session.flush();
        lent.letLibraryFinish();
        // Hibernate must send the commit, because its caches and listeners act on the result.
        transaction.commit();
        return value;
      } catch (Throwable error) {
        lent.letLibraryFinish();
        try {
          if (transaction.isActive()) transaction.rollback();
        } catch (RuntimeException failed) {
          error.addSuppressed(failed);
        }
        if (error instanceof RollbackException && error.getCause() instanceof GuardException own) throw own;
        throw error;
      }
    }
  }

  /** Works like {@link #advance(EntityManager, FencedLease, Duration)}, with the lease's TTL as the limit. */
  public static void advance(EntityManager entities, FencedLease lease) {
    join(entities, lease, null);
  }

  /**
   * Calls {@link Fence#advance(java.sql.Connection, List, Duration)} in the entity manager's transaction, which JTA or the
   * caller has begun. Any failure marks that transaction for rollback.
   *
   * @throws GuardException with the code {@code UNSAFE_USE} if the entity manager already holds an entity
   */
  public static void advance(EntityManager entities, FencedLease lease, Duration limit) {
    FenceOptions.checkLimit(limit);
    join(entities, lease, limit);
  }

  private static void join(EntityManager entities, FencedLease lease, @Nullable Duration limit) {
    if (!SessionRules.isInTransaction(entities)) throw Guards.unsafeUse("A fence needs a transaction. Begin one first.");
    var session = entities.unwrap(SessionImplementor.class);
    try {
      var rules = new SessionRules(session);
      // Hibernate calls no synchronization after a rollback that failed, as on a lost connection.
      var work = new JoinedWork(() -> session.isOpenOrWaitingForAutoClose() && session.isTransactionInProgress());
      session.accessTransaction().registerSynchronization(new Synchronization() {
        @Override
        public void beforeCompletion() {
          rules.requireUnbroken();
        }

        @Override
        public void afterCompletion(int status) {
          work.end();
          rules.close();
        }
      });
      session.doWork(connection -> {
        var joined = new JoinedCall(new FencedCall(List.of(lease), limit), connection);
        joined.lockAndRemember();
        work.begin(joined.database());
      });
    } catch (RuntimeException error) {
      session.markForRollbackOnly();
      throw error;
    }
  }
}
