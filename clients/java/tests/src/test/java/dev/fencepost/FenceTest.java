package dev.fencepost;

import static dev.fencepost.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceRejectedException;
import dev.fencepost.jdbc.SpringFence;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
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
import org.springframework.dao.ConcurrencyFailureException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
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
    this.url = url;
    source = new DriverManagerDataSource(url);
    sql = new JdbcTemplate(source);
    transaction = new TransactionTemplate(new DataSourceTransactionManager(source));
  }

  static Stream<String> urls() {
    return System.getenv("TEST_DATABASES").lines();
  }

  private Grant grant(long token) {
    return new Grant(domain, 1_796_000_000_000_000L + token, "fencepost:test", "first");
  }

  private static Connection begin(String target) throws SQLException {
    var connection = DriverManager.getConnection(target);
    connection.setAutoCommit(false);
    return connection;
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private Void raise(Grant grant) throws SQLException {
    try (var connection = begin(url)) {
      Fence.advance(connection, grant, LIMIT);
      connection.commit();
      return null;
    }
  }

  private void fenceIn(TransactionTemplate template) {
    template.executeWithoutResult(status -> SpringFence.advance(source, grant(1), LIMIT));
  }

  private int writes() {
    return sql.queryForObject("select count(*) from writes where domain = ?", Integer.class, domain);
  }

  @Test
  void aSwallowedRejectionAllowsNoWrite() throws SQLException {
    raise(grant(2));
    try (var connection = begin(url); var statement = connection.createStatement()) {
      statement.execute(insert);
      var error = assertThrows(FenceRejectedException.class, () -> Fence.advance(connection, grant(1), LIMIT));
      assertEquals("stale", error.reason());
      assertThrows(SQLException.class, () -> statement.execute(insert));
      assertThrows(SQLException.class, () -> statement.execute(insert));
      connection.commit();
      assertEquals(0, writes());

      Fence.advance(connection, grant(2), LIMIT);
      statement.execute(insert);
      connection.commit();
      assertEquals(1, writes());
    }
  }

  @Test
  void aDriverThatUndoesReadOnlyAllowsNoWrite() throws SQLException {
    raise(grant(2));
    try (var connection = begin(url); var statement = connection.createStatement()) {
      // Like pgjdbc 42.7.4 with autosave, this statement runs every SET in a savepoint, and then releases that.
      var wrapping = proxy(Statement.class, (self, method, args) -> {
        if (args != null && args[0].toString().startsWith("set ")) args[0] = "savepoint a; " + args[0] + "; release a";
        return method.invoke(statement, args);
      });
      var old = proxy(Connection.class, (self, method, args) ->
          method.getName().equals("createStatement") ? wrapping : method.invoke(connection, args));
      assertThrows(FenceRejectedException.class, () -> Fence.advance(old, grant(1), LIMIT));
      assertThrows(SQLException.class, () -> connection.createStatement().execute(insert));
    }
  }

  @Test
  void aSchemaThatDoesNotReportThePreviousFenceNeedsAMigration() throws SQLException {
    // MySQL's procedure has never reported it.
    if (!url.startsWith("jdbc:postgresql")) return;
    try (var connection = begin(url); var statement = connection.createStatement()) {
      // The guard's rollback restores the function.
      statement.execute("""
          create or replace function fencing.advance(
            domain text, token bigint, issuer text default null, incarnation text default null
          ) returns bigint language sql as 'select token'""");
      assertFails(IllegalStateException.class, "fence migrate", () -> Fence.advance(connection, grant(1), LIMIT));
    }
  }

  @Test
  void theIssuerAndTheIncarnationAreCompared() throws SQLException {
    var own = grant(1);
    raise(own);
    Map.of("issuer", new Grant(domain, own.token(), "fencepost:other", own.incarnation()),
            "incarnation", new Grant(domain, own.token(), own.issuer(), "second"))
        .forEach((why, each) ->
            assertEquals(why, assertThrows(FenceRejectedException.class, () -> raise(each)).reason()));
  }

  @Test
  void aWrongSetupNamesTheNextStep() throws SQLException {
    try (var automatic = source.getConnection(); var bare = begin(url.replaceFirst("/\\w+\\?", "/bare?"))) {
      assertFails(IllegalStateException.class, "autocommit", () -> Fence.advance(automatic, grant(1), LIMIT));
      assertFails(IllegalStateException.class, "fence migrate", () -> Fence.advance(bare, grant(1), LIMIT));
      assertFails(IllegalStateException.class, "another bean", () -> SpringFence.advance(source, grant(1), LIMIT));
    }
  }

  @Test
  @Tag("full")
  void aPausedHolderCannotBlockItsSuccessor() throws SQLException {
    try (var paused = begin(url); var statement = paused.createStatement()) {
      if (!url.contains("postgresql")) statement.execute("call fencing_limit_transaction(3000, @work_ms)");
      Fence.advance(paused, grant(1), Duration.ofSeconds(3));
      raise(grant(2));
      assertThrows(SQLException.class, () -> statement.execute(insert));
      // MySQL's driver would try a rollback at the close.
      paused.abort(Runnable::run);
    }
  }

  @Test
  void springCommitsOnlyUnderAnAcceptedToken() {
    transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, grant(2), LIMIT);
      sql.update(insert);
    });
    assertThrows(FenceRejectedException.class, () -> transaction.executeWithoutResult(status -> {
      sql.update(insert);
      assertThrows(FenceRejectedException.class, () -> SpringFence.advance(source, grant(1), LIMIT));
    }));
    assertEquals(1, writes());
  }

  @Test
  void springRejectsADataSourceOutsideItsTransaction() throws SQLException {
    // Like a pool with autocommit off, this source has a transaction that Spring would never commit.
    try (var connection = begin(url)) {
      var outside = new SingleConnectionDataSource(connection, true);
      assertFails(IllegalStateException.class, "transaction manager", () -> transaction.executeWithoutResult(status -> {
        SpringFence.advance(outside, grant(1), LIMIT);
        sql.update(insert);
      }));
    }
    var proxy = new TransactionAwareDataSourceProxy(source);
    transaction.executeWithoutResult(status -> SpringFence.advance(proxy, grant(2), LIMIT));
    assertThrows(FenceRejectedException.class, () -> raise(grant(1)));
  }

  @Test
  void springCanRetryADeadlock() throws SQLException {
    var first = grant(1);
    var second = new Grant(domain + "/second", first.token(), first.issuer(), first.incarnation());
    raise(first);
    raise(second);
    var locked = new Phaser(2);
    var tasks = Stream.of(List.of(first, second), List.of(second, first))
        .map(order -> new Task<>(() -> transaction.execute(status -> {
          for (var each : order) {
            SpringFence.advance(source, new Grant(each.domain(), grant(2).token(), each.issuer(), "first"), LIMIT);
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
      SpringFence.advance(source, grant(1), LIMIT);
      assertFails(UncategorizedSQLException.class, "REQUIRES_NEW", () -> fenceIn(inner));
      sql.update(insert);
    });
    assertEquals(1, writes());
  }

  @Test
  void springsTimeoutEndsTheWaitForAFence() throws SQLException {
    try (var holder = begin(url)) {
      Fence.advance(holder, grant(1), LIMIT);
      transaction.setTimeout(2);
      // MySQL's own lock wait timeout would be a ConcurrencyFailureException.
      assertThrows(UncategorizedSQLException.class, () -> fenceIn(transaction));
    }
  }

  @Test
  void springNamesAReadOnlyTransaction() {
    transaction.setReadOnly(true);
    assertFails(UncategorizedSQLException.class, "omit readOnly", () -> fenceIn(transaction));
  }

  @Test
  void springChecksAnUnlockedFenceAgain() {
    assertThrows(FenceRejectedException.class, () -> transaction.executeWithoutResult(status -> {
      var savepoint = status.createSavepoint();
      SpringFence.advance(source, grant(1), LIMIT);
      status.rollbackToSavepoint(savepoint);
      new Task<>(() -> raise(grant(2))).result.join();
      sql.update(insert);
    }));
    assertEquals(0, writes());
  }
}
