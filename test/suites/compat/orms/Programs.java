import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.SpringFence;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.Version;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** Runs the programs of orms.full.process.test.ts in Spring's open view. The arguments are the port and the programs. */
public class Programs {
  @MappedSuperclass
  static class Account {
    @Id int id;
    int balance;
  }

  @Entity(name = "plain")
  static class Plain extends Account {}

  @Entity(name = "versioned")
  static class Versioned extends Account {
    @Version int version;
  }

  public static void main(String[] arguments) throws Exception {
    var source = new DriverManagerDataSource("jdbc:postgresql://127.0.0.1:" + arguments[0] + "/postgres?user=postgres");
    var bean = new LocalContainerEntityManagerFactoryBean();
    bean.setDataSource(source);
    bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    bean.setManagedTypes(PersistenceManagedTypes.of(Plain.class.getName(), Versioned.class.getName()));
    bean.afterPropertiesSet();
    var factory = bean.getObject();
    var manager = new JpaTransactionManager(factory);
    var other = new JdbcTemplate(source);
    var warnings = new AtomicInteger();
    var log = Logger.getLogger("dev.fencepost");
    log.setFilter(line -> warnings.incrementAndGet() < 0);

    for (int at = 1; at < arguments.length; at++) {
      String[] program = arguments[at].split(",");
      String table = program[0];
      String writer = program[2];
      other.execute("truncate fencing.fence, " + table + "; insert into " + table + " values (1, 100, 1)");
      var lease = new Grant("account/" + at, 5, "fencepost:test", "first");
      var limit = new FenceOptions().withLimit(Duration.ofMinutes(1));
      Class<? extends Account> type = table.equals("plain") ? Plain.class : Versioned.class;
      warnings.set(0);
      String error = "";
      try (var view = factory.createEntityManager()) {
        TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
        Account account = program[1].equals("first call")
            ? SpringFence.fenced(manager, FencedLease.of(lease), limit, () -> view.find(type, 1)) : view.find(type, 1);
        int withInterest = account.balance + 10;
        try (var connection = source.getConnection(); var statement = connection.createStatement()) {
          connection.setAutoCommit(false);
          if (writer.startsWith("same lease")) Fence.advance(connection, lease, Duration.ofMinutes(1));
          int step = writer.endsWith("without version") ? 0 : 1;
          statement.execute("update " + table + " set balance = balance + 500, version = version + " + step);
          connection.commit();
        }
        try {
          SpringFence.fenced(manager, FencedLease.of(lease), limit,
              () -> account.balance = program[3].equals("outside") ? withInterest : account.balance + 10);
        } catch (RuntimeException caught) {
          error = caught.getClass().getSimpleName();
        }
      } finally {
        TransactionSynchronizationManager.unbindResource(factory);
      }
      int balance = other.queryForObject("select balance from " + table, Integer.class);
      System.out.println(balance + "," + error + "," + warnings.get());
    }
    factory.close();
  }
}
