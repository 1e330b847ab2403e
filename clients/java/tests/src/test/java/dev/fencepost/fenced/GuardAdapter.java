package dev.fencepost.fenced;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.zaxxer.hikari.HikariDataSource;
import dev.fencepost.FenceMovedBackException;
import dev.fencepost.FencedLease;
import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.Lease;
import dev.fencepost.LeaseLostException;
import dev.fencepost.LeaseOptions;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceLimitException;
import dev.fencepost.jdbc.FenceOptions;
import dev.fencepost.jdbc.FenceRejectedException;
import dev.fencepost.jdbc.Migration;
import dev.fencepost.jdbc.OutboxEntry;
import dev.fencepost.jdbc.SqlStatement;
import dev.fencepost.redis.JedisFence;
import dev.fencepost.redis.LettuceFence;
import dev.fencepost.redis.RedisFence;
import io.lettuce.core.RedisClient;
import io.lettuce.core.cluster.RedisClusterClient;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.CharBuffer;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import javax.sql.DataSource;
import org.springframework.dao.DataAccessException;
import redis.clients.jedis.ConnectionPool;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.JedisPool;

/** The adapter of test/guard/fenced/README.md. */
final class GuardAdapter {
  private record Acquire(String domain, long ttlMs, boolean shared) {}

  private record Enqueue(String queue, String domain, String json, boolean cancelIfSuperseded) {
    OutboxEntry entry() {
      return OutboxEntry.ofJson(queue, domain, json).withCancelIfSuperseded(cancelIfSuperseded);
    }
  }

  private record Statement(String text, List<Object> values, Enqueue enqueue) {
    SqlStatement forJdbc() {
      if (enqueue != null) return SqlStatement.enqueue(enqueue.entry());
      return SqlStatement.of(text.replaceAll("\\$\\d", "?"), values == null ? new Object[0] : values.toArray());
    }
  }

  private record Command(
      int id, String op, int target, Map<String, String> lease, Acquire acquire, List<Map<String, JsonElement>> steps,
      Long limitMs, String isolation, Integer preload, String url, String grant, Map<String, String> protect,
      Map<String, String> protectColumn, List<List<String>> commands, String script, List<String> keys,
      List<String> args, List<Statement> statements, int repeat, Map<String, String[]> onlyColumns,
      Map<String, String[]> onlyOperations, List<Map<String, String>> leases, String before, String shape,
      List<Header> headers, List<Map<String, JsonElement>> stepsAfter) {}

  private record Header(String name, String base64, Object value) {
    /** Text arrives in an object that is no String, as RabbitMQ's LongString is. */
    Object delivered() {
      if (base64 != null) return Base64.getDecoder().decode(base64);
      return value instanceof String text ? CharBuffer.wrap(text) : value;
    }
  }

  private static final class WorkException extends Exception {
    private static final long serialVersionUID = 1;
  }

  private static final Gson JSON = new Gson();
  private static final Map<String, Integer> LEVELS = Map.of("read committed", Connection.TRANSACTION_READ_COMMITTED,
      "repeatable read", Connection.TRANSACTION_REPEATABLE_READ, "serializable", Connection.TRANSACTION_SERIALIZABLE);

  private final FencepostClient client = FencepostClient.connect();
  private final Map<Integer, CompletableFuture<Void>> waits = new ConcurrentHashMap<>();
  private final Map<Integer, Lease> held = new ConcurrentHashMap<>();
  private DataSource source;
  private Library library;
  private RedisFence redis;

  @SuppressWarnings("deprecation") // Applications still have a JedisPool, and the guard takes it.
  private GuardAdapter(String name, String url) throws SQLException {
    var address = new HostAndPort(URI.create(url).getHost(), URI.create(url).getPort());
    switch (name) {
      case "jdbc" -> {
        source = pool(url);
        library = new Library.Jdbc(source);
      }
      case "spring-jdbc" -> library = new Library.SpringJdbc(pool(url));
      case "spring-data-jpa" -> library = new Library.SpringDataJpa(pool(url));
      case "jedis" -> redis = JedisFence.of(new ConnectionPool(address, DefaultJedisClientConfig.builder().build()));
      case "jedis-pool" -> redis = JedisFence.of(new JedisPool(URI.create(url + "?protocol=3")));
      case "jedis-cluster" -> {
        var cluster = new JedisCluster(address);
        redis = JedisFence.ofCluster(cluster, cluster::getConnectionFromSlot);
      }
      case "lettuce" -> redis = LettuceFence.of(RedisClient.create(url).connect());
      case "lettuce-cluster" -> redis = LettuceFence.of(RedisClusterClient.create(url).connect());
      default -> throw new IllegalArgumentException(name);
    }
  }

  public static void main(String[] args) throws SQLException {
    var adapter = new GuardAdapter(System.getenv("GUARD_LIBRARY"), System.getenv("GUARD_URL"));
    write(Map.of("event", "ready"));
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines()
        .forEach(line -> new Thread(() -> adapter.respond(JSON.fromJson(line, Command.class))).start());
    System.exit(0);
  }

  /** MySQL and MariaDB each get their own driver. */
  private static String jdbcUrl(String url) throws SQLException {
    String rest = url.replaceFirst("\\w+://(\\w+)@(.*)", "://$2?user=$1");
    if (url.startsWith("postgres")) return "jdbc:postgresql" + rest;
    // MariaDB's driver requires TLS by default.
    String mariadb = "jdbc:mariadb" + rest + "&sslMode=disable";
    try (var connection = DriverManager.getConnection(mariadb)) {
      return connection.getMetaData().getDatabaseProductName().equals("MariaDB") ? mariadb : "jdbc:mysql" + rest;
    }
  }

  private static DataSource pool(String url) throws SQLException {
    var pool = new HikariDataSource();
    pool.setJdbcUrl(jdbcUrl(url));
    pool.setMaximumPoolSize(32);
    pool.setMinimumIdle(1);
    return pool;
  }

  private void respond(Command command) {
    var response = new HashMap<String, Object>(Map.of("id", command.id()));
    try {
      for (int left = Math.max(command.repeat(), 1); left > 0; left--) response.putAll(run(command));
    } catch (Throwable error) {
      response.putAll(Map.of("error", kindOf(error), "message", error.toString()));
      response.put("notDone", error instanceof FencepostException failure && !failure.isOutcomeUnknown());
    }
    write(response);
  }

  private static String kindOf(Throwable error) {
    if (error instanceof FenceRejectedException rejected) return rejected.reason().equals("stale") ? "stale" : "rejected";
    if (error instanceof LeaseLostException) return "lost";
    if (error instanceof FenceMovedBackException) return "moved_back";
    if (error instanceof FenceLimitException) return "limit";
    return error instanceof WorkException ? "work" : "failed";
  }

  private Map<String, ?> run(Command command) throws Exception {
    Object value = null;
    switch (command.op()) {
      case "fenced" -> value = fenced(command);
      case "nested" -> value = library.inTransaction(() -> {
        library.execute(command.before());
        try {
          return fenced(command);
        } finally {
          awaitResume(command);
        }
      });
      case "write" -> value = Fence.write(source, leasesOf(command), optionsOf(command),
          command.statements().stream().map(Statement::forJdbc).toList());
      case "block" -> block(command);
      case "resume" -> waits.get(command.target()).complete(null);
      case "release" -> held.remove(command.target()).close();
      case "migrate" -> migrate(command);
      case "redis" -> value = command.script() == null ? redis.fenced(leasesOf(command), command.commands())
          : redis.fenced(leasesOf(command), command.script(), command.keys(), command.args());
      case "headers" -> {
        var headers = new HashMap<String, String>();
        leaseOf(command).toHeaders().forEach((name, text) -> headers.put(name.toLowerCase(Locale.ROOT), text));
        return Map.of("lease", headers);
      }
      default -> throw new IllegalArgumentException(command.op());
    }
    return Collections.singletonMap("value", value);
  }

  private List<FencedLease> leasesOf(Command command) throws InterruptedException {
    if (command.leases() == null) return List.of(leaseOf(command));
    return command.leases().stream().<FencedLease>map(headers -> FencedLease.fromHeaders(headers::get)).toList();
  }

  private static FencedLease received(String shape, List<Header> headers) {
    if (shape.equals("list")) return FencedLease.fromHeaders(headers, Header::name, Header::delivered);
    if (headers == null) return FencedLease.fromHeaders((Map<String, ?>) null);
    var table = new HashMap<String, Object>();
    headers.forEach(header -> table.put(header.name(), header.delivered()));
    return FencedLease.fromHeaders(table);
  }

  private FencedLease leaseOf(Command command) throws InterruptedException {
    if (command.shape() != null) return received(command.shape(), command.headers());
    var wanted = command.acquire();
    if (wanted == null) return FencedLease.fromHeaders(command.lease()::get);
    var options = new LeaseOptions().withTtl(Duration.ofMillis(wanted.ttlMs())).withShared(wanted.shared());
    held.put(command.id(), client.acquire(wanted.domain(), options));
    return held.get(command.id());
  }

  private static FenceOptions optionsOf(Command command) {
    var options = new FenceOptions();
    if (command.limitMs() != null) options = options.withLimit(Duration.ofMillis(command.limitMs()));
    return command.isolation() == null ? options : options.withIsolation(LEVELS.get(command.isolation()));
  }

  private Object fenced(Command command) throws Exception {
    Callable<Object> call = () -> library.fenced(leasesOf(command), optionsOf(command), () -> work(command, command.steps()));
    if (command.preload() == null) return call.call();
    return library.inSession(() -> {
      library.read(command.preload());
      awaitResume(command);
      waits.remove(command.id());
      return call.call();
    });
  }

  /** A close throws nothing, so the block ends with a check. */
  private void block(Command command) throws Exception {
    try (var lease = (Lease) leaseOf(command)) {
      library.fenced(List.of(lease), optionsOf(command), () -> work(command, command.steps()));
      awaitResume(command);
      if (command.stepsAfter() != null) {
        library.fenced(List.of(lease), optionsOf(command), () -> work(command, command.stepsAfter()));
      }
      lease.check();
    }
  }

  private Object work(Command command, List<Map<String, JsonElement>> steps) throws Exception {
    Object value = null;
    for (var each : steps) {
      var step = each.entrySet().iterator().next();
      switch (step.getKey()) {
        case "read" -> value = library.read(step.getValue().getAsInt());
        case "increment" -> library.increment(step.getValue().getAsInt());
        case "sql" -> library.execute(step.getValue().getAsString());
        case "enqueue" -> value = library.enqueue(JSON.fromJson(step.getValue(), Enqueue.class).entry());
        case "commit" -> library.commit();
        case "wait" -> awaitResume(command);
        case "fail" -> throw new WorkException();
        case "swallow" -> {
          try {
            library.execute(step.getValue().getAsString());
          } catch (SQLException | DataAccessException _) {
            // The guard must notice the error by itself.
          }
        }
        case "busy" -> {
          while (true) {
            library.execute(step.getValue().getAsString());
            Thread.sleep(50);
          }
        }
        default -> throw new IllegalArgumentException(step.getKey());
      }
    }
    return value;
  }

  private void awaitResume(Command command) {
    var resumed = new CompletableFuture<Void>();
    if (waits.putIfAbsent(command.id(), resumed) != null) return;
    write(Map.of("event", "waiting", "target", command.id()));
    resumed.join();
  }

  private static void migrate(Command command) throws SQLException {
    var steps = new Migration().withGrant(command.grant());
    for (var each : command.protect().entrySet()) steps = steps.withProtected(each.getKey(), each.getValue());
    for (var each : command.protectColumn().entrySet()) steps = steps.withProtectedByColumn(each.getKey(), each.getValue());
    for (var each : command.onlyColumns().entrySet()) steps = steps.withOnlyColumns(each.getKey(), each.getValue());
    for (var each : command.onlyOperations().entrySet()) steps = steps.withOnlyOperations(each.getKey(), each.getValue());
    try (var connection = DriverManager.getConnection(jdbcUrl(command.url()))) {
      Fence.migrate(connection, steps);
    }
  }

  private static void write(Map<String, ?> message) {
    System.out.println(JSON.toJson(message));
  }
}
