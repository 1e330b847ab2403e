package dev.fencepost.orms;

import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.SpringFence;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.LockModeType;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.logging.Logger;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/**
 * Runs the programs of test/guard/orms/program.ts in Hibernate, and prints the result of each line. The arguments
 * are the port of PostgreSQL, the file of programs, and {@code guarded} or {@code unguarded}.
 */
public final class Interpreter {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final FenceOptions OPTIONS = new FenceOptions().withLimit(LIMIT);
  private static final Logger LOG = Logger.getLogger("dev.fencepost");

  @MappedSuperclass
  static class Account {
    @Id int id;
    int balance;
    int state;
  }

  @Entity(name = "plain")
  static class Plain extends Account {}

  @Entity(name = "versioned")
  static class Versioned extends Account {
    @Version int version;
  }

  private record Outcome(String error, List<Integer> seen) {}

  private final boolean isGuarded;
  private final DataSource source;
  private final EntityManagerFactory factory;
  private final JpaTransactionManager manager;
  private final JdbcTemplate other;
  private List<View> views = List.of();
  private String domain = "";
  private long token;

  private Interpreter(String url, boolean isGuarded) {
    this.isGuarded = isGuarded;
    source = new DriverManagerDataSource(url);
    other = new JdbcTemplate(new SingleConnectionDataSource(url, true));
    var bean = new LocalContainerEntityManagerFactoryBean();
    bean.setDataSource(source);
    bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    bean.setManagedTypes(PersistenceManagedTypes.of(Plain.class.getName(), Versioned.class.getName()));
    bean.afterPropertiesSet();
    factory = bean.getObject();
    manager = new JpaTransactionManager(factory);
  }

  public static void main(String[] arguments) throws IOException {
    LOG.setFilter(line -> {
      System.out.println("warning " + line.getMessage());
      return false;
    });
    String url = "jdbc:postgresql://127.0.0.1:" + arguments[0] + "/postgres?user=postgres&sslmode=disable";
    var interpreter = new Interpreter(url, arguments[2].equals("guarded"));
    for (String line : Files.readAllLines(Path.of(arguments[1]))) {
      var outcome = interpreter.run(line);
      String rows = interpreter.other.queryForObject("table all_rows", String.class);
      System.out.printf("{\"error\": \"%s\", \"seen\": %s, \"rows\": %s}%n", outcome.error, outcome.seen, rows);
    }
    interpreter.factory.close();
  }

  private Grant grant() {
    return new Grant(domain, token, "fencepost:test", "first");
  }

  private Outcome run(String line) {
    String[] words = line.split(" ", 3);
    switch (words[0]) {
      case "start" -> start(words[1], words[2]);
      case "acquire" -> token++;
      case "sql" -> {
        var jdbc = new DataSourceTransactionManager(other.getDataSource());
        SpringFence.fenced(jdbc, FencedLease.of(grant()), OPTIONS, () -> other.update(words[1] + " " + words[2]));
      }
      default -> {
        return views.get(Integer.parseInt(words[1])).run(words[2], /* inCall= */ words[0].equals("call"));
      }
    }
    return new Outcome("", List.of());
  }

  private void start(String seed, String kinds) {
    for (var view : views) view.entities.close();
    other.execute("call reset_rows()");
    views = Stream.of(kinds.split(" ")).map(View::new).toList();
    domain = "account/" + seed;
    token = 1;
  }

  /** One of Spring's open views, and the entities that its program holds. */
  private final class View {
    final EntityManager entities = factory.createEntityManager();
    private final Map<String, Account> held = new HashMap<>();
    private final boolean isJoined;

    View(String kind) {
      isJoined = kind.equals("joined");
    }

    Outcome run(String uses, boolean inCall) {
      Supplier<List<Integer>> work = () -> Stream.of(uses.split(", ")).map(this::use).toList();
      TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entities));
      try {
        return new Outcome("", inCall ? call(work) : work.get());
      } catch (RuntimeException error) {
        held.clear();
        entities.clear();
        return new Outcome(error.getClass().getSimpleName(), List.of());
      } finally {
        TransactionSynchronizationManager.unbindResource(factory);
      }
    }

    private List<Integer> call(Supplier<List<Integer>> work) {
      if (isGuarded && !isJoined) return SpringFence.fenced(manager, FencedLease.of(grant()), OPTIONS, work::get);
      return new TransactionTemplate(manager).execute(status -> {
        if (isGuarded) SpringFence.advance(source, grant(), LIMIT);
        return work.get();
      });
    }

    /** Returns the value that the column had before the action. */
    private int use(String text) {
      String[] words = text.split(" ", -1);
      var lock = words[3].equals("locked") ? LockModeType.PESSIMISTIC_WRITE : LockModeType.NONE;
      var account = access(words[0], Integer.parseInt(words[1]), words[2], lock);
      String action = words[4];
      boolean isBalance = words[5].equals("balance");
      int value = Integer.parseInt(words[6]);
      int seen = isBalance ? account.balance : account.state;
      if (action.equals("read")) return seen;
      int assigned = action.equals("add") ? seen + value : value;
      if (isBalance) account.balance = assigned;
      else account.state = assigned;
      return seen;
    }

    private Account access(String table, int id, String access, LockModeType lock) {
      var account = held.get(table + id);
      if (account != null && access.equals("refresh")) entities.refresh(account, lock);
      else if (account == null || !access.equals("held")) account = load(table, id, access, lock);
      held.put(table + id, account);
      return account;
    }

    private Account load(String table, int id, String access, LockModeType lock) {
      Class<? extends Account> type = table.equals("versioned") ? Versioned.class : Plain.class;
      if (!access.equals("query")) return entities.find(type, id, lock);
      var query = entities.createQuery("from " + table + " where id = :id", type).setParameter("id", id);
      return query.setLockMode(lock).getSingleResult();
    }
  }
}
