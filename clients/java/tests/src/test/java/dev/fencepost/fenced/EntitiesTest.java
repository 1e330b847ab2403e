package dev.fencepost.fenced;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.SpringFence;
import jakarta.persistence.Cacheable;
import jakarta.persistence.CascadeType;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Version;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.logging.Logger;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.hibernate.SessionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.support.TransactionTemplate;

/** Entities that Hibernate loaded before the fence, on each JDBC URL in TEST_DATABASES. */
@ParameterizedClass
@MethodSource("urls")
final class EntitiesTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  /** A warning comes once in a process, so all servers share the list. */
  private static final List<String> WARNINGS = new ArrayList<>();

  @Entity(name = "item")
  @Cacheable
  static class Item {
    @Id String id = UUID.randomUUID().toString();
    int n;
    String note;
  }

  @Entity(name = "part")
  static class Part {
    @Id String id = UUID.randomUUID().toString();
    int n;
  }

  @Entity(name = "kit")
  static class Kit {
    @Id String id = UUID.randomUUID().toString();
    @OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
    @JoinColumn(name = "kit", nullable = false)
    List<Part> parts = new ArrayList<>(List.of(new Part(), new Part()));
  }

  @Entity(name = "versioned")
  static class Versioned {
    @Id String id = UUID.randomUUID().toString();
    @Version int version;
    int n;
  }

  @Embeddable
  record Address(String city) {}

  @Entity(name = "customer")
  static class Customer {
    @Id String id = UUID.randomUUID().toString();
    @Version int version;
    int n;
    Address address = new Address("old");
    @ManyToOne Item favourite;
    @OneToMany(mappedBy = "customer", cascade = CascadeType.ALL)
    List<Invoice> invoices = new ArrayList<>();
    transient int doubled;

    @PostLoad
    void derive() {
      doubled = 2 * n;
    }
  }

  @Entity(name = "invoice")
  static class Invoice {
    @Id String id = UUID.randomUUID().toString();
    @ManyToOne Customer customer;
    int charges;
  }

  private final Grant grant = new Grant(UUID.randomUUID().toString(), 1, "fencepost:test", "first");
  private final DataSource source;
  private final Jpa jpa;
  /** It has its own connections, like the previous holder. */
  private final JdbcTemplate other;
  private final Item item = new Item();
  private final Kit kit = new Kit();

  EntitiesTest(String url) {
    source = new DriverManagerDataSource(url);
    other = new JdbcTemplate(new DriverManagerDataSource(url));
    var properties = Map.of("hibernate.hbm2ddl.auto", "create", "hibernate.javax.cache.missing_cache_strategy", "create");
    jpa = Jpa.start(source, properties, Item.class, Part.class, Kit.class, Versioned.class, Customer.class, Invoice.class);
    inTransaction(() -> List.of(item, kit).forEach(jpa.entities()::persist));
  }

  static Stream<String> urls() {
    return System.getenv("TEST_DATABASES").lines();
  }

  @AfterEach
  void close() {
    jpa.factory().close();
  }

  private void inTransaction(Runnable work) {
    new TransactionTemplate(jpa.manager()).executeWithoutResult(status -> work.run());
  }

  private int fenced(SpringFence.Work<Integer, RuntimeException> work) {
    return SpringFence.fenced(jpa.manager(), FencedLease.of(grant), new FenceOptions().withLimit(LIMIT), work);
  }

  private int fencedOnce(SpringFence.Work<Integer, RuntimeException> work) {
    return SpringFence.fenced(jpa.manager(), FencedLease.of(grant), new FenceOptions().withReloadOnce().withLimit(LIMIT), work);
  }

  private static long warned(String text) {
    return WARNINGS.stream().filter(line -> line.contains(text)).count();
  }

  private Item findItem() {
    return jpa.entities().find(Item.class, item.id);
  }

  private int stored(String sql) {
    return other.queryForObject(sql, Integer.class);
  }

  @Test
  void fencedRefreshesAnOpenView() throws Exception {
    jpa.inView(() -> {
      var held = jpa.entities().find(Kit.class, kit.id);
      var kept = held.parts.get(0);
      var deleted = held.parts.get(1);
      other.update("delete from part where id = ?", deleted.id);
      other.update("update part set n = 10");
      assertEquals(1, fenced(() -> {
        assertNull(jpa.entities().find(Part.class, deleted.id));
        kept.n++;
        return held.parts.size();
      }));
      fenced(() -> kept.n++);
      kept.n = 99;
      return assertThrows(IllegalStateException.class, () -> fenced(() -> 0));
    });
    assertEquals(12, stored("select n from part"));
  }

  @Test
  void fencedFollowsASerializableRead() throws Exception {
    try (var connection = source.getConnection()) {
      connection.setTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
      connection.setAutoCommit(false);
      var shared = new SingleConnectionDataSource(connection, true);
      new JdbcTemplate(shared).queryForList("select n from item");
      var manager = new DataSourceTransactionManager(shared);
      int result = SpringFence.fenced(manager, FencedLease.of(grant), new FenceOptions().withLimit(LIMIT), () -> 1);
      assertEquals(1, result);
    }
  }

  private Customer withUnpaidInvoices() {
    other.update("insert into customer (id, version, n, city) values ('c', 0, 0, 'old')");
    other.update("insert into invoice (id, customer_id, charges) values ('paid', 'c', 1), ('unpaid', 'c', 0)");
    String query = "select c from customer c join fetch c.invoices i where i.charges = 0";
    return jpa.entities().createQuery(query, Customer.class).getSingleResult();
  }

  @Test
  void aLaterCallSeesItsHoldersOtherWrites() throws Exception {
    jpa.inView(() -> {
      fenced(() -> withUnpaidInvoices().n);
      var held = jpa.entities().find(Customer.class, "c");
      var address = held.address;
      var lazyParts = jpa.entities().find(Kit.class, kit.id).parts;
      other.update("update customer set n = 50");
      fenced(() -> {
        assertEquals(List.of(100, 1, 2), List.of(held.doubled, held.invoices.size(), lazyParts.size()));
        assertSame(address, held.address);
        return held.n -= 10;
      });
      other.update("delete from part where id = ?", lazyParts.get(0).id);
      other.update("update part set n = 7");
      return fenced(() -> lazyParts.get(1).n++);
    });
    assertEquals(40, stored("select n from customer where version = 1"));
    assertEquals(8, stored("select n from part"));
  }

  @Test
  void aLaterCallKeepsTheOptimisticLock() throws Exception {
    var row = new Versioned();
    inTransaction(() -> jpa.entities().persist(row));
    assertThrows(OptimisticLockingFailureException.class, () -> jpa.inView(() -> {
      int next = fenced(() -> jpa.entities().find(Versioned.class, row.id).n + 1);
      other.update("update versioned set n = 10, version = version + 1");
      return fenced(() -> jpa.entities().find(Versioned.class, row.id).n = next);
    }));
    assertEquals(10, stored("select n from versioned"));
  }

  @Test
  void aLaterCallRefreshesAllButTheVersion() throws Exception {
    jpa.inView(() -> {
      fenced(() -> withUnpaidInvoices().n);
      var held = jpa.entities().find(Customer.class, "c");
      other.update("update customer set n = 50, city = 'new', version = 1");
      fenced(() -> {
        assertEquals(List.of(100, "new", 0), List.of(held.doubled, held.address.city(), held.version));
        return 0;
      });
      return assertThrows(OptimisticLockingFailureException.class, () -> fenced(() -> held.n = 0));
    });
    assertEquals(50, stored("select n from customer where version = 1"));
  }

  @Test
  void aLaterCallRefreshesInBatches() throws Exception {
    var statistics = jpa.factory().unwrap(SessionFactory.class).getStatistics();
    jpa.inView(() -> {
      fenced(() -> Stream.generate(Versioned::new).limit(50).peek(jpa.entities()::persist).toList().size());
      statistics.setStatisticsEnabled(true);
      return fenced(() -> 0);
    });
    assertEquals(1, statistics.getPrepareStatementCount());
  }

  @Test
  void aLaterAdvanceSeesOtherWritesAndKeepsChanges() throws Exception {
    jpa.inView(() -> {
      fenced(() -> findItem().n);
      other.update("update item set n = 50");
      inTransaction(() -> {
        findItem().note = "kept";
        SpringFence.advance(source, grant, LIMIT);
        findItem().n -= 10;
      });
      return null;
    });
    assertEquals(40, stored("select n from item where note = 'kept'"));
  }

  @Test
  void aLaterCallSurvivesARefreshThatFails() throws Exception {
    jpa.inView(() -> {
      fenced(() -> findItem().n + jpa.entities().find(Part.class, kit.parts.get(0).id).n);
      other.execute("alter table part drop column n");
      return fenced(() -> findItem().n++);
    });
    assertEquals(1, stored("select n from item"));
  }

  @Test
  void costlyRefreshesGetOneWarning() throws Exception {
    var log = Logger.getLogger("dev.fencepost");
    log.setFilter(line -> WARNINGS.add(line.getMessage()));
    try {
      jpa.inView(() -> {
        inTransaction(() -> Stream.generate(Versioned::new).limit(100).forEach(jpa.entities()::persist));
        for (int call = 0; call < 3; call++) fenced(() -> 0);
        return null;
      });
    } finally {
      log.setFilter(null);
    }
    assertEquals(1, warned("withReloadOnce"));
  }

  @Test
  void withReloadOnceLaterCallsLoadNothing() throws Exception {
    var statistics = jpa.factory().unwrap(SessionFactory.class).getStatistics();
    jpa.inView(() -> {
      fenced(() -> withUnpaidInvoices().n);
      statistics.setStatisticsEnabled(true);
      assertEquals(1, fencedOnce(() -> jpa.entities().find(Customer.class, "c").invoices.size()));
      return null;
    });
    assertEquals(0, statistics.getPrepareStatementCount());
  }

  @Test
  void fencedRefreshesOnlyTheColumnsBesideAnOlderCollection() throws Exception {
    var log = Logger.getLogger("dev.fencepost");
    log.setFilter(line -> WARNINGS.add(line.getMessage()));
    try {
      jpa.inView(() -> {
        var held = withUnpaidInvoices();
        other.update("update customer set n = 10, version = 1, city = 'new', favourite_id = ?", item.id);
        return fenced(() -> {
          assertEquals(20, held.doubled);
          assertSame(findItem(), held.favourite);
          for (var invoice : held.invoices) invoice.charges++;
          return held.n++;
        });
      });
    } finally {
      log.setFilter(null);
    }
    assertEquals(11, stored("select n from customer where city = 'new' and version = 2"));
    assertEquals(2, stored("select count(*) from invoice where charges = 1"));
    assertEquals(1, warned("Customer was loaded before the fence"));
  }

  @Test
  void fencedRefreshesWhatTheCacheSuppliedBetweenCalls() throws Exception {
    findItem();
    other.update("update item set n = 10");
    assertEquals(10, jpa.inView(() -> {
      fenced(() -> 0);
      var held = findItem();
      return fencedOnce(() -> held.n);
    }));
  }

  @Test
  void fencedBypassesTheSecondLevelCache() {
    findItem();
    other.update("update item set n = 10");
    assertEquals(0, findItem().n);
    assertEquals(11, fenced(() -> ++findItem().n));
    assertEquals(11, findItem().n);
  }

  @Test
  void advanceRefreshesEntitiesAndKeepsTheirChanges() {
    inTransaction(() -> {
      var held = findItem();
      var parts = jpa.entities().find(Kit.class, kit.id).parts;
      var part = parts.get(0);
      held.note = "kept";
      jpa.entities().persist(new Kit());
      other.update("update item set n = 10");
      other.update("update part set n = 10");
      other.update("delete from part where id = ?", parts.get(1).id);
      SpringFence.advance(source, grant, LIMIT);
      held.n++;
      part.n++;
      parts.add(new Part());
    });
    assertEquals(11, stored("select n from item where note = 'kept'"));
    assertEquals(List.of(0, 0, 0, 11), other.queryForList("select n from part order by n", Integer.class));
  }

  @Test
  void advanceKeepsTheOptimisticLock() {
    var row = new Versioned();
    inTransaction(() -> jpa.entities().persist(row));
    assertThrows(OptimisticLockingFailureException.class, () -> inTransaction(() -> {
      var held = jpa.entities().find(Versioned.class, row.id);
      int next = held.n + 1;
      other.update("update versioned set n = 10, version = version + 1");
      SpringFence.advance(source, grant, LIMIT);
      held.n = next;
    }));
  }
}
