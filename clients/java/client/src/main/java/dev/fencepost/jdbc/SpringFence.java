package dev.fencepost.jdbc;

import dev.fencepost.FencedLease;
import dev.fencepost.GuardException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import javax.sql.DataSource;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.support.SQLExceptionSubclassTranslator;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ClassUtils;

/** Fences Spring transactions, with {@code JdbcTemplate} or with JPA on Hibernate. It needs spring-jdbc. */
@NullMarked
public final class SpringFence {
  static final boolean HAS_JPA =
      isPresent("jakarta.persistence.EntityManager") && isPresent("org.springframework.orm.jpa.JpaDialect");
  static final boolean HAS_HIBERNATE = HAS_JPA && isPresent("org.hibernate.Session");

  /** The reads and writes of one transaction. Templates, repositories and {@code @Transactional} methods join it. */
  @FunctionalInterface
  public interface Work<T extends @Nullable Object, E extends Exception> {
    T run() throws E;
  }

  private SpringFence() {}

  /** Works like {@link #fenced(PlatformTransactionManager, List, FenceOptions, Work)}, with the default options. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      PlatformTransactionManager manager, FencedLease lease, Work<T, E> work) throws E {
    return fenced(manager, lease, new FenceOptions(), work);
  }

  /** Works like {@link #fenced(PlatformTransactionManager, List, FenceOptions, Work)}, for one lease. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      PlatformTransactionManager manager, FencedLease lease, FenceOptions options, Work<T, E> work) throws E {
    return fenced(manager, List.of(lease), options, work);
  }

  /** Takes the manager and the isolation level from a template, and its timeout as the limit. */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      TransactionTemplate template, FencedLease lease, Work<T, E> work) throws E {
    if (template.isReadOnly() && !lease.isShared()) {
      throw new IllegalArgumentException("The lease decides whether fenced may write. Omit readOnly, or share the lease.");
    }
    var options = new FenceOptions();
    if (template.getTimeout() > 0) options = options.withLimit(Duration.ofSeconds(template.getTimeout()));
    int level = template.getIsolationLevel();
    if (level != TransactionDefinition.ISOLATION_DEFAULT) options = options.withIsolation(level);
    var manager = Objects.requireNonNull(template.getTransactionManager(), "The template has no transaction manager.");
    return fenced(manager, lease, options, work);
  }

  /**
   * Runs the work in a new transaction of the manager, with the promises and errors of {@link Fence#fenced(DataSource,
   * List, FenceOptions, Fence.Work)}. Any exception rolls it back, also a checked one. The work runs at most once.
   *
   * <p>With JPA, the work has a new entity manager, and an open view must hold no entity. The work bypasses Hibernate's
   * caches, and cannot save an entity that it has not loaded or created. Its entities are detached afterwards.
   *
   * @throws GuardException with the code {@code UNSAFE_USE} inside another transaction, or for an entity from outside
   * @throws IllegalArgumentException unless the manager is for JDBC, or for JPA on Hibernate
   * @throws ConcurrencyFailureException after a deadlock or a serialization failure
   */
  public static <T extends @Nullable Object, E extends Exception> T fenced(
      PlatformTransactionManager manager, List<? extends FencedLease> leases, FenceOptions options, Work<T, E> work)
      throws E {
    return SpringCall.of(manager).run(leases, options, work);
  }

  /**
   * Works like {@link #advance(DataSource, List, Duration)}, for one lease. The limit is the transaction's timeout or the
   * lease's TTL, whichever is longer.
   */
  public static void advance(DataSource dataSource, FencedLease lease) {
    new JoinedFence(dataSource, List.of(lease), null).advance();
  }

  /** Works like {@link #advance(DataSource, List, Duration)}, for one lease. */
  public static void advance(DataSource dataSource, FencedLease lease, Duration limit) {
    advance(dataSource, List.of(lease), limit);
  }

  /**
   * Works like {@link Fence#advance(Connection, List, Duration)}, in the current transaction. After a failure, the commit
   * throws the same exception, even if the caller has swallowed it. The transaction's timeout limits the wait for the
   * fences. With JPA, the rest of the transaction follows the rules of {@code fenced} for caches and entities.
   *
   * @throws FenceRejectedException if the database rejects a token, now or at the commit
   * @throws GuardException with the code {@code UNSAFE_USE} if the data source is not that of the current transaction, an
   *     outer transaction is fenced, or the entity manager already holds an entity
   * @throws ConcurrencyFailureException after a deadlock or a serialization failure; repeat the transaction
   * @throws UncategorizedSQLException for any other error of the database
   */
  public static void advance(DataSource dataSource, List<? extends FencedLease> leases, Duration limit) {
    FenceOptions.checkLimit(limit);
    new JoinedFence(dataSource, leases, limit).advance();
  }

  /**
   * Calls {@link Fence#enqueue} in the current transaction, also under JPA. Pass the data source of the transaction
   * manager. An error of the database becomes a {@code DataAccessException}.
   */
  public static String enqueue(DataSource dataSource, OutboxEntry entry) {
    String id = new JdbcTemplate(dataSource).execute((Connection connection) -> Fence.enqueue(connection, entry));
    return Objects.requireNonNull(id);
  }

  private static boolean isPresent(String type) {
    return ClassUtils.isPresent(type, SpringFence.class.getClassLoader());
  }

  static DataSource targetOf(DataSource source) {
    if (!(source instanceof TransactionAwareDataSourceProxy proxy)) return source;
    return Objects.requireNonNull(proxy.getTargetDataSource(), "The proxy has no target data source.");
  }

  static RuntimeException translate(String task, SQLException error) {
    var translated = new SQLExceptionSubclassTranslator().translate(task, null, error);
    return translated instanceof ConcurrencyFailureException ? translated : new UncategorizedSQLException(task, null, error);
  }
}
