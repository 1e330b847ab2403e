package dev.fencepost.orms;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.zaxxer.hikari.HikariDataSource;
import dev.fencepost.FencedLease;
import dev.fencepost.Grant;
import jakarta.persistence.EntityManagerFactory;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;

/** Runs the programs of test/guard/orms/README.md in Hibernate. Its first argument is {@code spring} or {@code plain}. */
public final class Interpreter {
  private record Settings(String kind, boolean hasCache, int timeoutMs) {}

  private record Setup(String isolation, boolean hasCache, int timeoutMs) {}

  private record Lease(String domain, long token, boolean shared) {
    FencedLease fenced() {
      var headers = new HashMap<>(FencedLease.of(new Grant(domain, token, "fencepost:test", "first")).toHeaders());
      if (shared) headers.put("Fencing-Shared", "\"true\"");
      return FencedLease.fromHeaders(headers);
    }
  }

  private record Command(
      String op, int id, String isolation, List<Settings> sessions, int session, String table, Lease lease,
      List<Work.Action> actions) {}

  private final boolean usesSpring;
  private final String url;
  private final Map<Setup, EntityManagerFactory> factories = new HashMap<>();
  private List<ProgramSession> sessions = List.of();

  private Interpreter(boolean usesSpring, String port) {
    this.usesSpring = usesSpring;
    url = "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=postgres&sslmode=disable";
  }

  public static void main(String[] arguments) {
    var interpreter = new Interpreter(arguments[0].equals("spring"), arguments[1]);
    var json = new Gson();
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines()
        .forEach(line -> System.out.println(json.toJson(interpreter.run(json.fromJson(line, Command.class)))));
    System.exit(0);
  }

  private Map<String, ?> run(Command command) {
    switch (command.op()) {
      case "start" -> start(command);
      case "read" -> sessions.get(command.session()).read(command.table());
      default -> {
        return sessions.get(command.session()).call(command.lease().fenced(), command.actions());
      }
    }
    return Map.of();
  }

  private void start(Command command) {
    sessions.forEach(ProgramSession::end);
    sessions = command.sessions().stream().map(settings -> {
      var setup = new Setup(command.isolation(), settings.hasCache(), settings.timeoutMs());
      return new ProgramSession(factories.computeIfAbsent(setup, this::openFactory), usesSpring, settings.kind(), command.id());
    }).toList();
  }

  private EntityManagerFactory openFactory(Setup setup) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(url);
    pool.setMinimumIdle(0);
    pool.setTransactionIsolation(
        setup.isolation().equals("read committed") ? "TRANSACTION_READ_COMMITTED" : "TRANSACTION_REPEATABLE_READ");
    var bean = new LocalContainerEntityManagerFactoryBean();
    bean.setDataSource(new DelegatingDataSource(pool) {
      @Override
      public Connection getConnection() throws SQLException {
        var connection = super.getConnection();
        connection.setNetworkTimeout(Runnable::run, setup.timeoutMs());
        return connection;
      }
    });
    bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    bean.setManagedTypes(PersistenceManagedTypes.of(Account.Plain.class.getName(), Account.Versioned.class.getName()));
    bean.setJpaPropertyMap(Map.of(
        // A short timeout must not fail the start.
        "hibernate.boot.allow_jdbc_metadata_access", false,
        "jakarta.persistence.database-product-name", "PostgreSQL",
        "hibernate.cache.use_second_level_cache", setup.hasCache(),
        "hibernate.cache.use_query_cache", setup.hasCache(),
        "hibernate.cache.region_prefix", "factory" + factories.size(),
        "hibernate.javax.cache.missing_cache_strategy", "create"));
    bean.afterPropertiesSet();
    return bean.getObject();
  }
}
