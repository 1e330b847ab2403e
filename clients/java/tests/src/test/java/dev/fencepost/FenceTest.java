package dev.fencepost;

import static dev.fencepost.Support.assertCode;
import static dev.fencepost.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.FenceRejectedException;
import dev.fencepost.jdbc.SpringFence;
import dev.fencepost.jdbc.SqlStatement;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Phaser;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs on each JDBC URL in TEST_DATABASES. The table is not protected, so only the guard can stop a write. */
@ParameterizedClass
@MethodSource("urls")
final class FenceTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  private final String domain = UUID.randomUUID().toString();
  private final String insert = "insert into writes values ('" + domain + "')";
  private final String url;
  private final DataSource source;
  private final JdbcTemplate sql;
  private final TransactionTemplate transaction;

  FenceTest(String url) {
    // On MySQL and MariaDB, advance needs a connection that already has the limit.
    this.url = url.contains("postgresql") ? url : url + "&sessionVariables=wait_timeout=" + LIMIT.toSeconds();
    source = new DriverManagerDataSource(this.url);
    sql = new JdbcTemplate(source);
    transaction = new TransactionTemplate(new DataSourceTransactionManager(source));
  }

  static Stream<String> urls() {
    return System.getenv("TEST_DATABASES").lines();
  }

  private FencedLease lease(long token) {
    return lease(domain, token);
  }

  private static FencedLease lease(String name, long token) {
    return FencedLease.of(new Grant(name, 1_796_000_000_000_000L + token, "fencepost:test", "first"));
  }

  private static Connection begin(String target) throws SQLException {
    var connection = DriverManager.getConnection(target);
    connection.setAutoCommit(false);
    return connection;
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private Void raise(FencedLease lease) throws SQLException {
    try (var connection = begin(url)) {
      Fence.advance(connection, lease, LIMIT);
      connection.commit();
      return null;
    }
  }

  private void fenceIn(TransactionTemplate template) {
    template.executeWithoutResult(status -> SpringFence.advance(source, lease(1), LIMIT));
  }

  private int writes() {
    return sql.queryForObject("select count(*) from writes where domain = ?", Integer.class, domain);
  }

  @Test
  void aSwallowedRejectionAllowsNoWrite() throws SQLException {
    raise(lease(2));
    try (var connection = begin(url); var statement = connection.createStatement()) {
      statement.execute(insert);
      var error = assertThrows(FenceRejectedException.class, () -> Fence.advance(connection, lease(1), LIMIT));
      assertEquals(List.of("stale", "FT001"), List.of(error.reason(), error.code()));
      assertThrows(SQLException.class, () -> statement.execute(insert));
      assertThrows(SQLException.class, () -> statement.execute(insert));
      connection.commit();
      assertEquals(0, writes());

      Fence.advance(connection, lease(2), LIMIT);
      statement.execute(insert);
      connection.commit();
      assertEquals(1, writes());
    }
  }

  @Test
  void aDriverThatUndoesReadOnlyAllowsNoWrite() throws SQLException {
    raise(lease(2));
    try (var connection = begin(url); var statement = connection.createStatement()) {
      // Like pgjdbc 42.7.4 with autosave, this statement runs every SET in a savepoint, and then releases that.
      var wrapping = proxy(Statement.class, (self, method, args) -> {
        if (args != null && args[0].toString().startsWith("set ")) args[0] = "savepoint a; " + args[0] + "; release a";
        return method.invoke(statement, args);
      });
      var old = proxy(Connection.class, (self, method, args) ->
          method.getName().equals("createStatement") ? wrapping : method.invoke(connection, args));
      assertThrows(FenceRejectedException.class, () -> Fence.advance(old, lease(1), LIMIT));
      assertThrows(SQLException.class, () -> connection.createStatement().execute(insert));
    }
  }

  @Test
  void aSnapshotFromBeforeTheRaiseIsRejected() throws SQLException {
    raise(lease(1));
    try (var connection = begin(url); var statement = connection.createStatement()) {
      connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
      statement.execute("select count(*) from writes");
      assertCode("UNSAFE_USE", "snapshot", () -> Fence.advance(connection, lease(2), LIMIT));
      assertThrows(SQLException.class, () -> statement.execute(insert));
    }
  }

  @Test
  void aSharedLeaseAllowsNoWrite() {
    var headers = new HashMap<>(lease(1).toHeaders());
    headers.put("Fencing-Shared", "\"true\"");
    var shared = FencedLease.fromHeaders(headers);
    // MySQL rejects the call itself.
    if (url.contains("postgresql")) transaction.executeWithoutResult(status -> SpringFence.advance(source, shared, LIMIT));
    assertThrows(RuntimeException.class, () -> transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, shared, LIMIT);
      sql.update(insert);
    }));
    assertEquals(0, writes());
  }

  @Test
  void onlyACommittedRaiseCanMoveBack() throws SQLException {
    try (var connection = begin(url)) {
      for (int call = 0; call < 2; call++) Fence.advance(connection, lease(2), LIMIT);
      connection.rollback();
    }
    // The second call sees that the first one has committed.
    for (int call = 0; call < 2; call++) raise(lease(2));
    String fences = url.contains("postgresql") ? "fencing.fence" : "fencing_fence";
    sql.update("update " + fences + " set token = token - 1 where domain = ?", domain);
    assertCode("MOVED_BACK", "new lease", () -> raise(lease(2)));
  }

  @Test
  void theIssuerAndTheIncarnationAreCompared() throws SQLException {
    var own = lease(1).grant();
    raise(lease(1));
    Map.of("issuer", new Grant(domain, own.token(), "fencepost:other", own.incarnation()),
            "incarnation", new Grant(domain, own.token(), own.issuer(), "second"))
        .forEach((why, each) ->
            assertEquals(why, assertThrows(FenceRejectedException.class, () -> raise(FencedLease.of(each))).reason()));
  }

  @Test
  void aWrongSetupNamesTheNextStep() throws SQLException {
    try (var automatic = source.getConnection(); var bare = begin(url.replaceFirst("/\\w+\\?", "/bare?"))) {
      assertCode("UNSAFE_USE", "autocommit", () -> Fence.advance(automatic, lease(1), LIMIT));
      assertCode("NOT_MIGRATED", "fence migrate", () -> Fence.advance(bare, lease(1), LIMIT));
      assertCode("UNSAFE_USE", "another bean", () -> SpringFence.advance(source, lease(1), LIMIT));
    }
  }

  @Test
  @Tag("full")
  void aPausedHolderCannotBlockItsSuccessor() throws SQLException {
    try (var paused = begin(url); var statement = paused.createStatement()) {
      if (!url.contains("postgresql")) statement.execute("call fencing_limit_transaction(3000, @work_ms)");
      Fence.advance(paused, lease(1), Duration.ofSeconds(3));
      raise(lease(2));
      assertThrows(SQLException.class, () -> statement.execute(insert));
      // MySQL's driver would try a rollback at the close.
      paused.abort(Runnable::run);
    }
  }

  @Test
  void springCommitsOnlyUnderAnAcceptedToken() {
    transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, lease(2), LIMIT);
      sql.update(insert);
    });
    assertThrows(FenceRejectedException.class, () -> transaction.executeWithoutResult(status -> {
      sql.update(insert);
      assertThrows(FenceRejectedException.class, () -> SpringFence.advance(source, lease(1), LIMIT));
    }));
    assertEquals(1, writes());
  }

  @Test
  void springRejectsADataSourceOutsideItsTransaction() throws SQLException {
    // Like a pool with autocommit off, this source has a transaction that Spring would never commit.
    try (var connection = begin(url)) {
      var outside = new SingleConnectionDataSource(connection, true);
      assertCode("UNSAFE_USE", "transaction manager", () -> transaction.executeWithoutResult(status -> {
        new JdbcTemplate(outside).execute("select 1");
        SpringFence.advance(outside, lease(1), LIMIT);
        sql.update(insert);
      }));
    }
    var proxy = new TransactionAwareDataSourceProxy(source);
    transaction.executeWithoutResult(status -> SpringFence.advance(proxy, lease(2), LIMIT));
    assertThrows(FenceRejectedException.class, () -> raise(lease(1)));
  }

  /** Runs the work as a method with {@code @Transactional}. */
  private static void asTransactional(TransactionManager manager, Runnable work) {
    var proxies = new ProxyFactory(work);
    proxies.addAdvice(new TransactionInterceptor(manager, new MatchAlwaysTransactionAttributeSource()));
    ((Runnable) proxies.getProxy()).run();
  }

  @Test
  void springRejectsTheDataSourceOfAnOuterManager() {
    var innerSource = new DriverManagerDataSource(url);
    var inner = new DataSourceTransactionManager(innerSource);
    Runnable fenceOuter = () -> SpringFence.advance(source, lease(1), LIMIT);
    asTransactional(transaction.getTransactionManager(), () -> {
      assertCode("UNSAFE_USE", "innermost", () -> new TransactionTemplate(inner).executeWithoutResult(status -> fenceOuter.run()));
      assertCode("UNSAFE_USE", "innermost", () -> asTransactional(inner, fenceOuter));
      asTransactional(inner, () -> SpringFence.advance(innerSource, lease(1), LIMIT));
    });
  }

  @Test
  void springRejectsACallOnAnotherConnectionInsideItsFence() throws SQLException {
    var statement = SqlStatement.of(insert);
    transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, lease(1), LIMIT);
      var other = lease(domain + "/other", 1);
      assertCode("UNSAFE_USE", "nested", () -> Fence.fenced(source, other, connection -> null));
      assertCode("UNSAFE_USE", "nested", () -> Fence.write(source, other, statement));
    });
    assertEquals(0, writes());
    Fence.write(source, lease(1), statement);
  }

  @Test
  void aCallbackAfterTheCommitIsOutsideTheFence() {
    var fresh = new TransactionTemplate(transaction.getTransactionManager());
    fresh.setPropagationBehaviorName("PROPAGATION_REQUIRES_NEW");
    SpringFence.fenced(transaction.getTransactionManager(), lease(1), new FenceOptions().withLimit(LIMIT), () -> {
      TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
        @Override
        public void afterCommit() {
          assertAll(() -> fenceIn(fresh), () -> assertCode("UNSAFE_USE", "REQUIRES_NEW", () -> fenceIn(transaction)));
        }
      });
      return null;
    });
  }

  @Test
  void springCanRetryADeadlock() throws SQLException {
    String first = domain;
    String second = domain + "/second";
    raise(lease(first, 1));
    raise(lease(second, 1));
    transaction.setIsolationLevel(Connection.TRANSACTION_READ_COMMITTED);
    var locked = new Phaser(2);
    var tasks = Stream.of(List.of(first, second), List.of(second, first))
        .map(order -> new Task<>(() -> transaction.execute(status -> {
          for (var each : order) {
            SpringFence.advance(source, lease(each, 2), LIMIT);
            if (each.equals(order.get(0))) locked.arriveAndAwaitAdvance();
          }
          return null;
        })).result).toList();
    var error = assertThrows(CompletionException.class, Task.all(tasks)::join);
    assertInstanceOf(ConcurrencyFailureException.class, error.getCause());
  }

  @Test
  void springDoesNotWaitForItsOwnOuterTransaction() {
    var inner = new TransactionTemplate(transaction.getTransactionManager());
    inner.setPropagationBehaviorName("PROPAGATION_REQUIRES_NEW");
    transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, lease(1), LIMIT);
      assertCode("UNSAFE_USE", "REQUIRES_NEW", () -> fenceIn(inner));
      sql.update(insert);
    });
    assertEquals(1, writes());
  }

  @Test
  void springsTimeoutEndsTheWaitForAFence() throws SQLException {
    try (var holder = begin(url)) {
      Fence.advance(holder, lease(1), LIMIT);
      transaction.setTimeout(2);
      // MySQL's own lock wait timeout would be a ConcurrencyFailureException.
      assertThrows(UncategorizedSQLException.class, () -> fenceIn(transaction));
    }
  }

  @Test
  void springAcceptsTheSameLeaseAgain() {
    SpringFence.fenced(transaction.getTransactionManager(), lease(1), new FenceOptions().withLimit(LIMIT), () -> {
      fenceIn(transaction);
      return sql.update(insert);
    });
    transaction.executeWithoutResult(status -> {
      for (int call = 0; call < 2; call++) fenceIn(transaction);
      sql.update(insert);
    });
    assertEquals(2, writes());
  }

  @Test
  void springNamesAReadOnlyTransaction() {
    transaction.setReadOnly(true);
    assertFails(UncategorizedSQLException.class, "omit readOnly", () -> fenceIn(transaction));
  }

  @Test
  void springChecksAnUnlockedFenceAgain() throws SQLException {
    raise(lease(1));
    assertThrows(GuardException.class, () -> transaction.executeWithoutResult(status -> {
      var savepoint = status.createSavepoint();
      SpringFence.advance(source, lease(1), LIMIT);
      status.rollbackToSavepoint(savepoint);
      new Task<>(() -> raise(lease(2))).result.join();
      sql.update(insert);
    }));
    assertEquals(0, writes());
  }
}
