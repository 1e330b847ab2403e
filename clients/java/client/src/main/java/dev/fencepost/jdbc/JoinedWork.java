package dev.fencepost.jdbc;

import dev.fencepost.internal.Guards;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/** The rest of a framework's transaction after {@code advance}. A call of {@code fenced} inside it could commit alone. */
final class JoinedWork {
  /** JTA may end a transaction on another thread. */
  private static final ThreadLocal<Set<JoinedWork>> RUNNING = ThreadLocal.withInitial(ConcurrentHashMap::newKeySet);

  private final Set<JoinedWork> running = RUNNING.get();
  private final BooleanSupplier isOpen;
  private String database;

  JoinedWork() {
    this(() -> true);
  }

  /** Takes a test of whether the transaction is open, for a framework that can end it without a callback. */
  JoinedWork(BooleanSupplier isOpen) {
    this.isOpen = isOpen;
  }

  static boolean isRunning() {
    return open().findAny().isPresent();
  }

  private static Stream<JoinedWork> open() {
    RUNNING.get().removeIf(work -> !work.isOpen.getAsBoolean());
    return RUNNING.get().stream();
  }

  static void requireNoneOn(String database) {
    if (open().noneMatch(work -> work.database.equals(database))) return;
    throw Guards.unsafeUse("Guarded calls cannot be nested, and advance has fenced an open transaction on this database. "
        + "Write in that transaction, and pass all leases to advance.");
  }

  void begin(String fencedDatabase) {
    database = fencedDatabase;
    running.add(this);
  }

  void end() {
    running.remove(this);
  }
}
