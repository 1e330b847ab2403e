package dev.fencepost.orms;

import com.google.gson.annotations.SerializedName;
import jakarta.persistence.EntityManager;
import jakarta.persistence.LockModeType;
import jakarta.persistence.TypedQuery;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.hibernate.Session;
import org.hibernate.jpa.HibernateHints;

/** The actions of one call. */
final class Work {
  record Action(@SerializedName("do") String verb, String table, String access, int variant, String text, String when) {}

  private static final int RACING_STATEMENTS = 20;

  final List<Integer> seen = new ArrayList<>();
  boolean hasFinished;
  private final int id;
  private final Map<String, Account> held;
  private final List<Action> actions;
  private final Consumer<Consumer<EntityManager>> guard;
  private final CompletableFuture<Void> returned = new CompletableFuture<>();
  private final List<CompletableFuture<Void>> branches = new ArrayList<>();

  Work(int id, Map<String, Account> held, List<Action> actions, Consumer<Consumer<EntityManager>> guard) {
    this.id = id;
    this.held = held;
    this.actions = actions;
    this.guard = guard;
  }

  static TypedQuery<? extends Account> query(EntityManager entities, String table, int id) {
    return entities.createQuery("from " + table + " where id = :id", Account.typeOf(table)).setParameter("id", id)
        .setHint(HibernateHints.HINT_CACHEABLE, true);
  }

  void run(EntityManager entities) {
    seen.clear();
    for (var action : actions) {
      switch (action.verb()) {
        case "read", "add" -> use(entities, action);
        case "sql" -> execute(entities, action.text());
        case "nested" -> nest(action.text());
        case "branch" -> branch(entities.unwrap(Session.class).doReturningWork(connection -> connection), action);
        default -> throw new IllegalStateException("The work failed.");
      }
    }
    hasFinished = true;
  }

  void awaitBranches() {
    returned.complete(null);
    branches.forEach(CompletableFuture::join);
  }

  private void use(EntityManager entities, Action action) {
    boolean isHeld = action.access().equals("held") && held.containsKey(action.table());
    var account = isHeld ? held.get(action.table()) : load(entities, action);
    seen.add(account.balance);
    if (action.verb().equals("add")) {
      account.balance++;
      // Only a merge can save a detached entity. Spring Data's `save` also merges a managed one.
      if (isHeld || action.variant() % 3 == 0) account = entities.merge(account);
      if (action.variant() % 2 == 0) entities.flush();
    }
    held.put(action.table(), account);
  }

  private Account load(EntityManager entities, Action action) {
    if (action.access().equals("query")) return query(entities, action.table(), id).getSingleResult();
    var lock = action.access().equals("locked") ? LockModeType.PESSIMISTIC_WRITE : LockModeType.NONE;
    return entities.find(Account.typeOf(action.table()), id, lock);
  }

  private static void execute(EntityManager entities, String sql) {
    entities.unwrap(Session.class).doWork(connection -> execute(connection, sql));
  }

  private static void execute(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  private void nest(String sql) {
    try {
      guard.accept(inner -> execute(inner, sql));
    } catch (RuntimeException _) {
      // The program ignores this error.
    }
  }

  /** A session is not for several threads, but its connection is. */
  private void branch(Connection connection, Action action) {
    boolean isLate = action.when().equals("late");
    branches.add(CompletableFuture.runAsync(() -> {
      if (isLate) returned.join();
      try {
        for (int left = isLate ? 1 : RACING_STATEMENTS; left > 0; left--) execute(connection, action.text());
      } catch (SQLException | RuntimeException _) {
        // The branch ends at its first error.
      }
    }, Thread.ofPlatform()::start));
  }
}
