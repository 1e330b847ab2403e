package dev.fencepost.fenced;

import static org.junit.jupiter.api.Assertions.assertAll;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.zaxxer.hikari.HikariDataSource;
import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.GuardException;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.JpaFence;
import dev.fencepost.jdbc.SpringFence;
import jakarta.persistence.CacheRetrieveMode;
import jakarta.persistence.Cacheable;
import jakarta.persistence.CascadeType;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import jakarta.persistence.OneToMany;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.KeyType;
import org.hibernate.ReplicationMode;
import org.hibernate.Session;
import org.hibernate.StatelessSession;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.NaturalId;
import org.hibernate.annotations.NaturalIdCache;
import org.hibernate.annotations.ParamDef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.interceptor.MatchAlwaysTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionInterceptor;
import org.springframework.transaction.support.TransactionTemplate;

/** The rules for entities that the generated programs of test/guard/orms do not reach, on each URL in TEST_DATABASES. */
@ParameterizedClass
@MethodSource("urls")
final class EntitiesTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final FenceOptions OPTIONS = new FenceOptions().withLimit(LIMIT);

  @Entity(name = "item")
  @Cacheable
  @FilterDef(name = "above", parameters = @ParamDef(name = "least", type = Integer.class))
  @Filter(name = "above", condition = "n > :least")
  static class Item {
    @Id String id = UUID.randomUUID().toString();
    int n;
  }

  @Entity(name = "kit")
  static class Kit {
    @Id String id = UUID.randomUUID().toString();
    @OneToMany(cascade = CascadeType.ALL) List<Item> items = new ArrayList<>();
  }

  @Entity(name = "label")
  @NaturalIdCache
  static class Label {
    @Id String id = UUID.randomUUID().toString();
    @NaturalId(mutable = true) String name = "current";
  }

  private final FencedLease lease = FencedLease.of(new Grant(UUID.randomUUID().toString(), 1, "fencepost:test", "first"));
  private final HikariDataSource source = new HikariDataSource();
  private final Jpa jpa;
  /** It has its own connections, like the previous holder. */
  private final JdbcTemplate other;
  private final Item item = new Item();

  EntitiesTest(String url) {
    source.setJdbcUrl(url.contains("postgresql") ? url : url + "&sessionVariables=wait_timeout=" + LIMIT.toSeconds());
    // The work must share the connection of an open view.
    source.setMaximumPoolSize(1);
    other = new JdbcTemplate(new DriverManagerDataSource(url));
    var properties = Map.of("hibernate.hbm2ddl.auto", "create", "hibernate.javax.cache.missing_cache_strategy", "create");
    jpa = Jpa.start(source, properties, Item.class, Kit.class, Label.class);
    inTransaction(() -> jpa.entities().persist(item));
  }

  static Stream<String> urls() {
    return System.getenv("TEST_DATABASES").lines();
  }

  @AfterEach
  void close() {
    jpa.factory().close();
    source.close();
  }

  private void inTransaction(Runnable work) {
    new TransactionTemplate(jpa.manager()).executeWithoutResult(status -> work.run());
  }

  private <T> T fenced(SpringFence.Work<T, RuntimeException> work) {
    return SpringFence.fenced(jpa.manager(), lease, OPTIONS, work);
  }

  private <T> T withoutSpring(JpaFence.Work<T, RuntimeException> work) {
    return JpaFence.fenced(jpa.factory(), List.of(lease), OPTIONS, work);
  }

  private Item findItem() {
    return jpa.entities().find(Item.class, item.id);
  }

  private int total() {
    return other.queryForObject("select sum(n) from item", Integer.class);
  }

  private static void assertRejected(String code, Executable call) {
    assertEquals(code, assertThrows(GuardException.class, call).code());
  }

  @Test
  void fencedNeedsAnOpenViewWithoutEntities() throws Exception {
    jpa.inView(() -> {
      var held = findItem();
      other.update("update item set n = 10");
      assertRejected("UNSAFE_USE", () -> fenced(() -> findItem().n = held.n + 1));
      jpa.entities().clear();
      assertEquals(11, fenced(() -> ++findItem().n));
      assertEquals(11, fenced(this::findItem).n);
      assertEquals(11, findItem().n);
      return null;
    });
    assertEquals(11, total());
  }

  @Test
  void thePoolGetsItsConnectionBackWithAutocommit() {
    fenced(this::findItem);
    new JdbcTemplate(source).update("update item set n = 10");
    assertEquals(10, total());
  }

  @Test
  void theWorkHasTheFiltersOfTheView() throws Exception {
    assertNull(jpa.inView(() -> {
      jpa.entities().unwrap(Session.class).enableFilter("above").setParameter("least", 5);
      return fenced(() -> jpa.entities().createQuery("from item", Item.class).getSingleResultOrNull());
    }));
  }

  @Test
  void aChangeThatWouldNotBeSavedFailsTheCall() throws Exception {
    jpa.inView(() -> {
      var earlier = fenced(this::findItem);
      assertRejected("UNSAFE_USE", () -> fenced(() -> findItem().n++ + earlier.n++));
      return null;
    });
    assertEquals(0, total());
  }

  @Test
  void theWorkCannotLoadALazyReferenceOfTheView() throws Exception {
    jpa.inView(() -> {
      var reference = jpa.entities().getReference(Item.class, item.id);
      assertRejected("UNSAFE_USE", () -> fenced(() -> ++((Item) Hibernate.unproxy(reference)).n));
      return null;
    });
    assertEquals(0, total());
  }

  @Test
  void aMergeSavesOnlyNewRows() {
    var kit = new Kit();
    kit.items.add(new Item());
    kit.items.getFirst().n = 1;
    withoutSpring(entities -> entities.merge(kit));
    var holder = new Kit();
    holder.items.add(item);
    item.n = 100;
    assertRejected("UNSAFE_USE", () -> withoutSpring(entities -> entities.merge(holder)));
    assertRejected("UNSAFE_USE", () -> fenced(() -> assertThrows(GuardException.class, () -> jpa.entities().merge(item))));
    assertEquals(1, total());
  }

  @Test
  void theWorkCanMergeAnEntityThatItHasCreated() {
    withoutSpring(entities -> {
      var created = new Item();
      entities.persist(created);
      entities.flush();
      entities.clear();
      created.n = 1;
      return entities.merge(created);
    });
    assertEquals(1, total());
  }

  @Test
  @SuppressWarnings("deprecation") // Hibernate 7 still has replicate.
  void noOtherCallStoresAnEntityFromOutside() {
    other.update("update item set n = 10");
    List<Consumer<Session>> stores = List.of(
        session -> session.replicate(item, ReplicationMode.OVERWRITE),
        session -> inStateless(session, stateless -> stateless.update(item)),
        session -> inStateless(session, stateless -> stateless.upsert(item)),
        session -> {
          try (var child = session.sessionWithOptions().connection().openSession()) {
            child.merge(item);
            child.flush();
          }
        });
    assertAll(stores.stream().map(store -> () -> assertRejected("UNSAFE_USE", () -> fenced(() -> {
      store.accept(jpa.entities().unwrap(Session.class));
      return null;
    }))));
    assertEquals(10, total());
    inTransaction(() -> inStateless(jpa.entities().unwrap(Session.class), stateless -> stateless.update(item)));
    assertEquals(0, total());
  }

  private static void inStateless(Session session, Consumer<StatelessSession> work) {
    try (var stateless = session.statelessWithOptions().connection().open()) {
      work.accept(stateless);
    }
  }

  @Test
  void onlyALookupIsRejectedForTheCacheOfNaturalIds() {
    var label = new Label();
    inTransaction(() -> jpa.entities().persist(label));
    other.update("update label set name = 'former'");
    assertRejected("UNSAFE_USE", () -> withoutSpring(entities ->
        entities.unwrap(Session.class).find(Label.class, "current", KeyType.NATURAL)));
    assertEquals("former", withoutSpring(entities -> entities.find(Label.class, label.id).name));
    withoutSpring(entities -> entities.createQuery("from label where name = 'former'", Label.class).getSingleResult().name = "new");
    assertEquals(1, (long) withoutSpring(entities -> entities.createQuery("from label", Label.class).getResultStream().count()));
  }

  @Test
  void theSecondLevelCacheIsBypassedAndStaysRight() {
    findItem();
    other.update("update item set n = 10");
    assertEquals(0, findItem().n);
    assertRejected("UNSAFE_USE", () -> withoutSpring(entities -> entities.find(Item.class, item.id, CacheRetrieveMode.USE)));
    assertEquals(11, (int) withoutSpring(entities -> ++entities.find(Item.class, item.id).n));
    assertEquals(11, findItem().n);
  }

  @Test
  void advanceRejectsALoadedEntityAndRestoresTheCacheMode() throws Exception {
    assertRejected("UNSAFE_USE", () -> inTransaction(() -> {
      findItem();
      SpringFence.advance(source, lease, LIMIT);
    }));
    other.update("update item set n = 10");
    assertEquals(CacheRetrieveMode.USE, jpa.inView(() -> {
      inTransaction(() -> {
        for (int call = 0; call < 2; call++) {
          SpringFence.advance(source, lease, LIMIT);
          findItem().n++;
        }
      });
      return jpa.entities().getCacheRetrieveMode();
    }));
    assertEquals(12, total());
  }

  @Test
  void advanceJoinsATransactionalMethod() {
    Runnable work = () -> {
      SpringFence.advance(source, lease, LIMIT);
      findItem().n++;
    };
    TransactionManager manager = jpa.manager();
    var proxies = new ProxyFactory(work);
    proxies.addAdvice(new TransactionInterceptor(manager, new MatchAlwaysTransactionAttributeSource()));
    ((Runnable) proxies.getProxy()).run();
    assertEquals(1, total());
  }

  @Test
  void advanceRejectsANestedCallUntilItsTransactionEnds() throws SQLException {
    jpa.factory().runInTransaction(entities -> {
      JpaFence.advance(entities, lease, LIMIT);
      assertRejected("UNSAFE_USE", () -> Fence.fenced(other.getDataSource(), otherLease(), connection -> null));
    });
    Fence.fenced(other.getDataSource(), otherLease(), connection -> null);
  }

  private FencedLease otherLease() {
    return FencedLease.of(new Grant(lease.grant().domain() + "/other", 1, "fencepost:test", "first"));
  }

  @Test
  void theEntityManagerCannotCommitOrOutliveTheWork() {
    assertThrows(RuntimeException.class, () -> withoutSpring(entities -> {
      entities.find(Item.class, item.id).n++;
      entities.getTransaction().commit();
      return null;
    }));
    assertRejected("LEFT_TRANSACTION", () -> withoutSpring(entities -> {
      entities.getTransaction().setRollbackOnly();
      return entities.find(Item.class, item.id).n++;
    }));
    EntityManager kept = withoutSpring(entities -> entities);
    assertThrows(IllegalStateException.class, () -> kept.find(Item.class, item.id));
    assertEquals(0, total());
  }
}
