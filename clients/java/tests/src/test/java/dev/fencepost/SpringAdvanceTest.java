package dev.fencepost;

import static dev.fencepost.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import dev.fencepost.jdbc.SpringFence;
import dev.fencepost.junit.FencepostCluster;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The limit, the warnings and the failover check of {@code SpringFence.advance}, on PostgreSQL. */
final class SpringAdvanceTest {
  @RegisterExtension static final FencepostCluster CLUSTER = new FencepostCluster(1);
  private static final Logger LOG = Logger.getLogger("dev.fencepost");

  private final DataSource source = new DriverManagerDataSource(FenceTest.urls().findFirst().orElseThrow());
  private final JdbcTemplate sql = new JdbcTemplate(source);
  private final TransactionTemplate transaction = new TransactionTemplate(new JdbcTransactionManager(source));
  private final List<String> warnings = new CopyOnWriteArrayList<>();
  private Lease lease;

  @BeforeEach
  void start() throws InterruptedException {
    lease = CLUSTER.client().acquire("advance");
    LOG.setFilter(entry -> !warnings.add(entry.getMessage()));
  }

  @AfterEach
  void stop() {
    LOG.setFilter(null);
    lease.close();
  }

  private void advance() {
    transaction.executeWithoutResult(status -> SpringFence.advance(source, lease));
  }

  private long warningsWith(String text) {
    return warnings.stream().filter(each -> each.contains(text)).count();
  }

  private int statementLimitMs(int timeout) {
    transaction.setTimeout(timeout);
    return transaction.execute(status -> {
      SpringFence.advance(source, lease);
      return sql.queryForObject("select max(setting::integer) from pg_settings "
          + "where name in ('statement_timeout', 'transaction_timeout')", Integer.class);
    });
  }

  @Test
  void aDeclaredTimeoutOnlyRaisesTheLimit() {
    assertTrue(statementLimitMs(600) > 150_000);
    assertEquals(statementLimitMs(-1), statementLimitMs(12));
  }

  @Test
  void aFailureAfterTheLimitNamesIt() {
    assertThrows(RuntimeException.class, () -> transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, lease, Duration.ofMillis(900));
      sql.execute("select pg_sleep(60)");
    }));
    assertEquals(1, warningsWith("limit of 900 ms"));
  }

  @Test
  void onlyACommittedRaiseCanMoveBack() {
    transaction.executeWithoutResult(status -> {
      SpringFence.advance(source, lease);
      status.setRollbackOnly();
    });
    advance();
    sql.update("update fencing.fence set token = token - 1 where domain = 'advance'");
    for (int call = 0; call < 2; call++) assertFails(FenceMovedBackException.class, "new lease", this::advance);
  }
}
