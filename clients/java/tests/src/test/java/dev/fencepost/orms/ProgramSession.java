package dev.fencepost.orms;

import dev.fencepost.FencedLease;
import dev.fencepost.GuardException;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.JpaFence;
import dev.fencepost.jdbc.SpringFence;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** One session of a program, and the entities that the program holds. With Spring, a kept session is an open view. */
final class ProgramSession {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final FenceOptions OPTIONS = new FenceOptions().withLimit(LIMIT);

  private final EntityManagerFactory factory;
  private final JpaTransactionManager manager;
  private final boolean usesSpring;
  private final String kind;
  private final int id;
  private final Map<String, Account> held = new HashMap<>();
  /** It is null until a read or a call needs it. */
  private EntityManager kept;

  ProgramSession(EntityManagerFactory factory, boolean usesSpring, String kind, int id) {
    this.factory = factory;
    this.usesSpring = usesSpring;
    this.kind = kind;
    this.id = id;
    manager = new JpaTransactionManager(factory);
  }

  private EntityManager kept() {
    if (kept == null) kept = factory.createEntityManager();
    return kept;
  }

  void read(String table) {
    try {
      // Spring has one transaction for each thread, so its joined calls meet earlier reads through an open view.
      if (kind.equals("joined") && !usesSpring && !kept().getTransaction().isActive()) kept().getTransaction().begin();
      held.put(table, Work.query(kept(), table, id).getSingleResult());
      if (kind.equals("fresh")) closeKept();
    } catch (RuntimeException _) {
      // The driver's timeout has passed.
      end();
    }
  }

  Map<String, ?> call(FencedLease lease, List<Work.Action> actions) {
    var work = new Work(id, held, actions, inner -> fenced(lease, inner));
    var result = new HashMap<String, Object>();
    try {
      if (usesSpring && !kind.equals("fresh")) inView(() -> guard(lease, work));
      else guard(lease, work);
      if (kind.equals("joined")) closeKept();
    } catch (RuntimeException error) {
      result.putAll(Map.of("error", error.toString(), "isGuardError", error instanceof GuardException));
      end();
    }
    work.awaitBranches();
    result.putAll(Map.of("seen", work.seen, "hasFinished", work.hasFinished));
    return result;
  }

  private void inView(Runnable request) {
    TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(kept()));
    try {
      request.run();
    } finally {
      TransactionSynchronizationManager.unbindResource(factory);
    }
  }

  private void guard(FencedLease lease, Work work) {
    if (!kind.equals("joined")) {
      fenced(lease, work::run);
    } else if (usesSpring) {
      new TransactionTemplate(manager).executeWithoutResult(_ -> {
        SpringFence.advance(manager.getDataSource(), lease, LIMIT);
        work.run(kept());
      });
    } else {
      var transaction = kept().getTransaction();
      if (!transaction.isActive()) transaction.begin();
      JpaFence.advance(kept(), lease, LIMIT);
      work.run(kept());
      transaction.commit();
    }
  }

  private void fenced(FencedLease lease, Consumer<EntityManager> work) {
    JpaFence.Work<Void, RuntimeException> returning = entities -> {
      work.accept(entities);
      return null;
    };
    if (usesSpring) {
      SpringFence.fenced(
          manager, lease, OPTIONS, () -> returning.run(EntityManagerFactoryUtils.getTransactionalEntityManager(factory)));
    } else {
      JpaFence.fenced(factory, List.of(lease), OPTIONS, returning);
    }
  }

  void end() {
    held.clear();
    closeKept();
  }

  private void closeKept() {
    try (var ending = kept) {
      kept = null;
      if (ending != null && ending.getTransaction().isActive()) ending.getTransaction().rollback();
    } catch (RuntimeException _) {
      // The connection is lost.
    }
  }
}
