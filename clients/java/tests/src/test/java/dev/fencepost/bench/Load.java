package dev.fencepost.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.fencepost.FencepostClient;
import dev.fencepost.LeaseOptions;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;

/** The benchmark's load process, like scripts/bench/load/child.js. Each cycle in flight has a platform thread. */
final class Load {
  private record Tls(String caFile, String certFile, String keyFile) {}

  private record Argument(
      List<List<String>> endpoints, Tls tls, int inFlight, Double count, Double ms, boolean contended,
      String name, boolean watches, long ttlMs, String bearerToken, String database, String filler,
      long revision, int events) {}

  private record Request(int id, String command, Argument argument) {}

  private static final ExecutorService THREADS = Executors.newCachedThreadPool();
  private static List<FencepostClient> clients = List.of();
  private static Job job;

  private Load() {}

  public static void main(String[] args) {
    var json = new Gson();
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> {
      var request = json.fromJson(line, Request.class);
      try {
        var result = run(request.command(), request.argument());
        System.out.println(json.toJson(Map.of("id", request.id(), "result", result)));
      } catch (ExecutionException | InterruptedException error) {
        System.out.println(json.toJson(Map.of("id", request.id(), "error", error.toString())));
      }
    });
    THREADS.shutdown();
  }

  private static Map<String, ?> run(String command, Argument argument) throws ExecutionException, InterruptedException {
    switch (command) {
      case "connect" -> clients = argument.endpoints().stream().map(each -> connect(each, argument)).toList();
      case "disconnect" -> clients.forEach(FencepostClient::close);
      case "closedLoop" -> {
        return closedLoop(argument);
      }
      case "join" -> {
        var client = connect(argument.endpoints().getFirst(), argument);
        new Member(client, argument.name(), argument.watches(), Duration.ofMillis(argument.ttlMs())).start();
      }
      case "list" -> {
        return Map.of("count", clients.getFirst().list(argument.name()).domains().size());
      }
      case "replay" -> {
        return Map.of("count", replay(clients.getFirst(), argument.revision(), argument.events()));
      }
      case "tally" -> {
        return Member.tally();
      }
      case "keep" -> Pulse.keep(clients.getFirst(), argument.name());
      case "pulse" -> {
        THREADS.execute(() -> Pulse.cycle(clients.getFirst(), argument.name(), argument.filler()));
        return Pulse.counts();
      }
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
    return Map.of();
  }

  private static int replay(FencepostClient client, long revision, int events) throws InterruptedException {
    int count = 0;
    try (var watch = client.observe("", revision)) {
      while (count < events) count += watch.next().changes().size();
    }
    return count;
  }

  private static FencepostClient connect(List<String> endpoints, Argument argument) {
    var tls = argument.tls();
    var builder = FencepostClient.builder().endpoints(String.join(",", endpoints));
    if (tls != null) builder.caFile(Path.of(tls.caFile())).certificate(Path.of(tls.certFile()), Path.of(tls.keyFile()));
    if (argument.bearerToken() != null) builder.bearerToken(argument.bearerToken());
    return builder.connect();
  }

  private static Map<String, ?> closedLoop(Argument load) throws ExecutionException, InterruptedException {
    var options = new LeaseOptions().withWait(Duration.ofMinutes(load.contended() ? 10 : 0));
    if (job == null && load.database() != null) job = new Job(load.database());
    var started = new AtomicLong();
    double start = nowMs();
    List<Callable<List<Double>>> workers = new ArrayList<>();
    for (int at = 0; at < clients.size() * load.inFlight(); at++) {
      var client = clients.get(at % clients.size());
      String domain = load.contended() ? "bench/contended" : "bench/" + at;
      workers.add(() -> {
        List<Double> own = new ArrayList<>();
        while (load.count() == null ? nowMs() < start + load.ms() : started.getAndIncrement() < load.count()) {
          double since = nowMs();
          var lease = client.acquire(domain, options);
          own.add(nowMs() - since);
          if (load.database() != null) job.run(lease);
          lease.close();
        }
        return own;
      });
    }
    List<Double> latencies = new ArrayList<>();
    for (var worker : THREADS.invokeAll(workers)) latencies.addAll(worker.get());
    double ms = nowMs() - start;
    latencies.sort(null);
    if (latencies.isEmpty()) return Map.of("cycles", 0, "ms", ms);
    return Map.of(
        "cycles", latencies.size(), "ms", ms, "p50", quantile(latencies, 0.5), "p99", quantile(latencies, 0.99));
  }

  private static double quantile(List<Double> sorted, double share) {
    return sorted.get((int) Math.ceil(sorted.size() * share) - 1);
  }

  private static double nowMs() {
    return System.nanoTime() / 1e6;
  }
}
