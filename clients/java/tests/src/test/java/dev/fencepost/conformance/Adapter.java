package dev.fencepost.conformance;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.fencepost.Change;
import dev.fencepost.FencepostClient;
import dev.fencepost.GroupOptions;
import dev.fencepost.Lease;
import dev.fencepost.LeaseInfo;
import dev.fencepost.LeaseOptions;
import dev.fencepost.Names;
import dev.fencepost.NotGrantedException;
import dev.fencepost.Schedule;
import dev.fencepost.jdbc.FenceRejectedException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.time.Duration;
import java.time.ZoneId;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** The adapter of test/suites/clients/conformance/README.md. Each command has a thread, and a cancel interrupts it. */
final class Adapter {
  private record Command(
      int id, String op, int target, String domain, List<String> domains, String prefix, String name, String key,
      long ttlMs, long waitMs, int slots, boolean shared, int shards, String kind, boolean closes,
      long rebalanceDelayMs, String work, long coolDownMs, long crashGraceMs, long progressTimeoutMs,
      long everyMs, String cron, String timeZone, boolean latestOnly, boolean fails) {
    LeaseOptions options() {
      return new LeaseOptions()
          .withTtl(Duration.ofMillis(ttlMs))
          .withWait(Duration.ofMillis(waitMs))
          .withCoolDown(Duration.ofMillis(coolDownMs))
          .withCrashGrace(Duration.ofMillis(crashGraceMs))
          .withProgressTimeout(Duration.ofMillis(progressTimeoutMs))
          .withSlots(Math.max(slots, 1))
          .withShared(shared);
    }
  }

  private static final Gson JSON = new Gson();
  private static final FencepostClient CLIENT = connect();
  private static final Map<Integer, Thread> THREADS = new ConcurrentHashMap<>();
  private static final Map<Integer, AutoCloseable> HELD = new ConcurrentHashMap<>();
  /** The end of the running job of each schedule, which tells whether the job fails. */
  private static final Map<Integer, CompletableFuture<Boolean>> JOB_ENDS = new ConcurrentHashMap<>();
  private static final CompletableFuture<Void> FINISH = new CompletableFuture<>();

  private Adapter() {}

  public static void main(String[] args) {
    Runtime.getRuntime().addShutdownHook(new Thread(CLIENT::close));
    write(Map.of("event", "ready"), Map.of("complete", true));
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> {
      var command = JSON.fromJson(line, Command.class);
      var thread = new Thread(() -> write(Map.of("id", command.id()), respond(command)));
      THREADS.put(command.id(), thread);
      thread.start();
    });
    CLIENT.close();
  }

  private static Map<String, ?> respond(Command command) {
    try {
      return run(command);
    } catch (InterruptedException cancelled) {
      return List.of("group", "elect", "schedule").contains(command.op()) ? Map.of() : Map.of("error", "cancelled");
    } catch (Exception error) {
      return Map.of("error", error instanceof NotGrantedException ? "not_granted" : "failed", "message", "" + error);
    }
  }

  private static Map<String, ?> run(Command command) throws Exception {
    switch (command.op()) {
      case "acquire" -> {
        var lease = CLIENT.acquire(command.domain(), command.options());
        HELD.put(command.id(), lease);
        lease.onLost(loss -> event(command, "lost", Map.of()));
        return ref(lease.info());
      }
      case "acquireAll" -> {
        var several = CLIENT.acquireAll(command.domains(), command.options());
        HELD.put(command.id(), several);
        return Map.of("leases", several.leases().stream().map(lease -> ref(lease.info())).toList());
      }
      case "check" -> {
        var lease = (Lease) HELD.get(command.target());
        return Map.of("valid", lease.isHeld(), "remainingMs", lease.remaining().toMillis(),
            "state", lease.state().name().toLowerCase(Locale.ROOT));
      }
      case "list" -> {
        var leases = CLIENT.list(command.prefix()).domains().stream().flatMap(domain -> domain.lease().stream());
        return Map.of("leases", leases.map(Adapter::ref).toList());
      }
      case "shardOf" -> {
        return Map.of("shard", Names.shardOf(command.key(), command.shards()));
      }
      case "slowWork" -> {
        if (command.kind().equals("group")) {
          var options = new GroupOptions(1).withTtl(Duration.ofMillis(command.ttlMs()));
          CLIENT.group(command.domain(), options, (shard, lease) -> slowWork(command, lease));
        } else {
          // The client has no withLease.
          CLIENT.elect(command.domain(), command.options(), lease -> slowWork(command, lease));
        }
      }
      case "failingWork" -> {
        // The client has no withLeases.
        try (var all = CLIENT.acquireAll(command.domains(), command.options())) {
          all.leases().forEach(lease -> lease.reportFailure(new IOException("a secret")));
        }
      }
      case "staleLeader" -> CLIENT.elect(command.domain(), command.options(), lease -> {
        event(command, "started", ref(lease.info()));
        FINISH.join();
        throw new FenceRejectedException("stale", "the token is stale");
      });
      case "finish" -> FINISH.complete(null);
      case "forget" -> {
        THREADS.clear();
        HELD.clear();
      }
      case "close" -> CLIENT.close();
      case "cancel" -> THREADS.get(command.target()).interrupt();
      case "progress" -> ((Lease) HELD.get(command.target())).progress();
      case "release" -> HELD.get(command.target()).close();
      case "watch" -> watch(command);
      case "group" -> group(command);
      case "schedule" -> schedule(command);
      case "endJob" -> JOB_ENDS.get(command.target()).complete(command.fails());
      case "elect" -> CLIENT.elect(command.domain(), command.options(), lease -> work(command, 0, lease));
      default -> throw new IllegalArgumentException(command.op());
    }
    return Map.of();
  }

  private static void watch(Command command) throws InterruptedException {
    try (var watch = CLIENT.observe(command.prefix())) {
      write(Map.of("id", command.id()), Map.of());
      while (true) {
        for (var change : watch.next().changes()) {
          if (change instanceof Change.Granted granted) event(command, "granted", ref(granted.lease()));
          if (change instanceof Change.Ended ended) event(command, "ended", ref(ended.domain(), ended.token()));
        }
      }
    }
  }

  private static void group(Command command) throws InterruptedException {
    var options = new GroupOptions(command.shards()).withTtl(Duration.ofMillis(command.ttlMs()))
        .withCrashGrace(Duration.ofMillis(command.crashGraceMs()))
        .withProgressTimeout(Duration.ofMillis(command.progressTimeoutMs()))
        .withRebalanceDelay(Duration.ofMillis(command.rebalanceDelayMs()));
    CLIENT.group(command.name(), options, (shard, lease) -> {
      boolean fails = "fails".equals(command.work()) || ("firstFails".equals(command.work()) && shard == 0);
      if (fails) throw new IllegalStateException("the work failed");
      if (!"returns".equals(command.work())) work(command, shard, lease);
    });
  }

  private static void schedule(Command command) throws InterruptedException {
    var schedule = command.cron() == null
        ? Schedule.every(Duration.ofMillis(command.everyMs()))
        : Schedule.cron(command.cron(), ZoneId.of(command.timeZone()));
    CLIENT.schedule(command.domain(), schedule.withLatestOnly(command.latestOnly()), command.options(), (lease, run) -> {
      var end = new CompletableFuture<Boolean>();
      JOB_ENDS.put(command.id(), end);
      event(command, "started", Map.of("domain", lease.domain(), "token", Long.toString(lease.token()),
          "dueAtMs", run.dueAt().toEpochMilli(), "attempt", run.attempt()));
      if (end.join()) throw new IOException("the job failed");
    });
  }

  private static Void work(Command command, int shard, Lease lease) throws InterruptedException {
    Map<String, ?> fields = Map.of("shard", shard, "token", Long.toString(lease.token()));
    event(command, "started", fields);
    try {
      Thread.sleep(Long.MAX_VALUE);
      return null;
    } finally {
      event(command, "stopped", fields);
    }
  }

  private static Void slowWork(Command command, Lease lease) {
    event(command, "started", ref(lease.info()));
    if (command.closes()) CLIENT.close();
    try {
      Thread.sleep(Long.MAX_VALUE);
    } catch (InterruptedException stop) {
      event(command, "stopping", Map.of());
    }
    return FINISH.join();
  }

  private static Map<String, String> ref(LeaseInfo lease) {
    return ref(lease.domain(), lease.token());
  }

  private static Map<String, String> ref(String domain, long token) {
    return Map.of("domain", domain, "token", Long.toString(token));
  }

  private static void event(Command command, String name, Map<String, ?> fields) {
    write(Map.of("event", name, "target", command.id()), fields);
  }

  private static void write(Map<String, ?> head, Map<String, ?> fields) {
    var message = new HashMap<String, Object>(head);
    message.putAll(fields);
    System.out.println(JSON.toJson(message));
  }

  private static FencepostClient connect() {
    String timeoutMs = System.getenv("CALL_TIMEOUT_MS");
    if (timeoutMs != null) return FencepostClient.builder().callTimeout(Duration.ofMillis(Long.parseLong(timeoutMs))).connect();
    String port = System.getenv("TOKEN_PORT");
    if (port == null) return FencepostClient.connect();
    return FencepostClient.builder().bearerTokenCallback(() -> {
      try (var source = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(port))) {
        String text = new String(source.getInputStream().readAllBytes(), UTF_8);
        if (text.startsWith("error")) throw new IOException(text);
        return text;
      }
    }).connect();
  }
}
