package dev.fencepost;

import static dev.fencepost.Support.assertCode;
import static dev.fencepost.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.zaxxer.hikari.HikariDataSource;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceLimitException;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.FenceRejectedException;
import dev.fencepost.jdbc.SpringFence;
import dev.fencepost.jdbc.SqlStatement;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.support.TransactionTemplate;

/** The rules of {@code fenced} that are specific to JDBC and Spring. The guard conformance suite has the others. */
@ParameterizedClass
@MethodSource("dev.fencepost.FenceTest#urls")
final class FencedTest {
  private static final FenceOptions LONG = new FenceOptions().withLimit(Duration.ofMinutes(1));

  private final String domain = UUID.randomUUID().toString();
  private final String insert = "insert into writes values ('" + domain + "')";
  private final FencedLease lease = lease(domain, 2);
  private final String url;
  private final Connection connection;
  private final JdbcTemplate sql;
  private final JdbcTransactionManager manager;

  FencedTest(String url) throws SQLException {
    this.url = url;
    connection = DriverManager.getConnection(url);
    sql = new JdbcTemplate(new SingleConnectionDataSource(connection, true));
    manager = new JdbcTransactionManager(sql.getDataSource());
  }

  @AfterEach
  void close() throws SQLException {
    connection.close();
  }

  private static FencedLease lease(String name, long token) {
    return FencedLease.of(new Grant(name, token, "fencepost:test", "a \"quoted\" \\ one"));
  }

  private int write(Connection db) throws SQLException {
    return db.createStatement().executeUpdate(insert);
  }

  private int writes() {
    return sql.queryForObject("select count(*) from writes where domain = ?", Integer.class, domain);
  }

  private List<?> settings() throws SQLException {
    String query = url.contains("postgresql") ? "show lock_timeout" : "show session variables like '%timeout'";
    return List.of(connection.getAutoCommit(), connection.getTransactionIsolation(), sql.queryForList(query));
  }

  @Test
  void theConnectionKeepsItsSettings() throws SQLException {
    var before = settings();
    var options = LONG.withIsolation(Connection.TRANSACTION_SERIALIZABLE);
    Fence.Work<Void, InterruptedException> interrupted = db -> {
      write(db);
      throw new InterruptedException();
    };
    Fence.fenced(connection, lease, options, this::write);
    SpringFence.fenced(manager, lease, options, () -> sql.update(insert));
    assertThrows(InterruptedException.class, () -> Fence.fenced(connection, lease, options, interrupted));
    assertThrows(InterruptedException.class,
        () -> SpringFence.fenced(manager, lease, options, () -> interrupted.run(connection)));
    assertThrows(FenceRejectedException.class, () -> SpringFence.fenced(manager, lease(domain, 1), options, () -> 0));
    assertThrows(UnexpectedRollbackException.class, () -> SpringFence.fenced(manager, lease, options, () -> {
      new TransactionTemplate(manager).executeWithoutResult(status -> status.setRollbackOnly());
      return sql.update(insert);
    }));
    assertEquals(before, settings());
    assertEquals(2, writes());
  }

  @Test
  void anOpenTransactionIsNeitherCommittedNorDiscarded() {
    new TransactionTemplate(manager).executeWithoutResult(status -> {
      sql.update(insert);
      assertCode("UNSAFE_USE", "open transaction", () -> Fence.fenced(connection, lease, this::write));
      assertCode("UNSAFE_USE", "open transaction", () -> SpringFence.fenced(manager, lease, () -> 0));
      assertEquals(1, writes());
      status.setRollbackOnly();
    });
    assertEquals(0, writes());
  }

  @Test
  void aTransactionThatSpringDoesNotAnnounceSurvives() throws SQLException {
    var silent = new JdbcTransactionManager(sql.getDataSource());
    silent.setTransactionSynchronization(JdbcTransactionManager.SYNCHRONIZATION_NEVER);
    var status = silent.getTransaction(null);
    write(connection);
    assertCode("UNSAFE_USE", "open transaction", () -> SpringFence.fenced(manager, lease, () -> 0));
    silent.rollback(status);
    connection.setAutoCommit(false);
    write(connection);
    assertCode("UNSAFE_USE", "open transaction", () -> SpringFence.fenced(manager, lease, () -> 0));
    connection.rollback();
    assertEquals(0, SpringFence.fenced(manager, lease, LONG, this::writes));
  }

  @Test
  void writeLeavesTheConnectionAsItWas() throws SQLException {
    var options = LONG.withIsolation(Connection.TRANSACTION_SERIALIZABLE);
    var leases = List.of(lease, lease(domain + "/second", 2));
    var good = SqlStatement.of("insert into writes values (?)", domain);
    var bad = SqlStatement.of("insert into writes (absent) values (1)");
    var before = settings();
    for (boolean autoCommit : List.of(true, false, true)) {
      connection.setAutoCommit(autoCommit);
      assertEquals(1, Fence.write(connection, leases, options, List.of(good))[0]);
      assertThrows(SQLException.class, () -> Fence.write(connection, leases, options, List.of(good, bad)));
      assertEquals(autoCommit, connection.getAutoCommit());
    }
    assertEquals(before, settings());
    connection.setAutoCommit(false);
    write(connection);
    assertCode("UNSAFE_USE", "open transaction", () -> Fence.write(connection, lease, good));
    assertEquals(4, writes());
    connection.rollback();
    assertEquals(3, writes());
  }

  @Test
  void severalLeasesTakeOneCall() throws SQLException {
    var second = lease(domain + "/second", 2);
    assertCode("UNSAFE_USE", "nested",
        () -> Fence.fenced(connection, lease, LONG, db -> Fence.fenced(db, second, this::write)));
    Fence.fenced(connection, List.of(second, lease), LONG, this::write);
    assertThrows(FenceRejectedException.class,
        () -> Fence.fenced(connection, List.of(lease, lease(domain + "/second", 1)), LONG, this::write));
    assertEquals(1, writes());
  }

  @Test
  void theConnectionAndItsStatementsEndWithTheWork() throws SQLException {
    var kept = Fence.fenced(connection, lease, LONG, db -> db);
    var statement = Fence.fenced(connection, lease, LONG, Connection::createStatement);
    assertCode("UNSAFE_USE", "has ended", () -> write(kept));
    assertCode("UNSAFE_USE", "has ended", () -> statement.execute(insert));
    assertCode("UNSAFE_USE", "has ended", () -> write(statement.getConnection()));
  }

  @Test
  void unfinishedWorkIsRolledBack() throws SQLException {
    for (Object value : List.of(Stream.of(1), new CompletableFuture<>(), CompletableFuture.failedStage(new SQLException()))) {
      Fence.Work<Object, RuntimeException> work = db -> write(db) == 1 ? value : null;
      assertCode("UNSAFE_USE", "lazy", () -> Fence.fenced(connection, lease, LONG, work));
      assertCode("UNSAFE_USE", "lazy", () -> SpringFence.fenced(manager, lease, LONG, () -> work.run(connection)));
    }
    assertEquals(0, Fence.fenced(connection, lease, LONG, _ -> CompletableFuture.completedFuture(writes())).join());
  }

  @Test
  void springCommitsNoTransactionThatWasLeftInThePool() {
    try (var pool = new HikariDataSource()) {
      pool.setJdbcUrl(url.replace("autosave=always", "autosave=never"));
      pool.setMaximumPoolSize(1);
      List.of("begin", insert).forEach(new JdbcTemplate(pool)::execute);
      assertCode("UNSAFE_USE", "open transaction", () -> SpringFence.fenced(new JdbcTransactionManager(pool), lease, () -> 0));
    }
    assertEquals(0, writes());
  }

  @Test
  void aSharedLeaseCannotWriteWithAutosave() {
    var headers = new HashMap<>(lease.toHeaders());
    headers.put("Fencing-Shared", "\"true\"");
    var shared = FencedLease.fromHeaders(headers::get);
    assertCode("SHARED_LEASE", "shared", () -> Fence.fenced(connection, shared, LONG, this::write));
  }

  @Test
  @Timeout(120) // Without the limit, the work never ends.
  void aDeclaredTimeoutIsTheLimit() {
    var own = new JdbcTemplate(new DriverManagerDataSource(url));
    SpringFence.Work<Void, InterruptedException> endless = () -> {
      while (true) {
        own.update(insert);
        Thread.sleep(50);
      }
    };
    manager.setDataSource(own.getDataSource());
    var template = new TransactionTemplate(manager);
    template.setTimeout(1);
    assertFails(FenceLimitException.class, "1000 ms", () -> SpringFence.fenced(template, lease, endless));
    manager.setDefaultTimeout(1);
    assertFails(FenceLimitException.class, "1000 ms", () -> SpringFence.fenced(manager, lease, endless));
    assertEquals(0, writes());
  }
}
