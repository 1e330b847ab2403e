package dev.fencepost.conformance;

import static java.util.Map.entry;
import static java.util.stream.Collectors.toMap;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.Gson;
import dev.fencepost.FencepostClient;
import dev.fencepost.FencepostException;
import dev.fencepost.GroupOptions;
import dev.fencepost.Lease;
import dev.fencepost.LeaseEvent;
import dev.fencepost.LeaseListener;
import dev.fencepost.LeaseOptions;
import dev.fencepost.jdbc.Fence;
import dev.fencepost.jdbc.FenceRejectedException;
import dev.fencepost.opentelemetry.OpenTelemetryListener;
import dev.fencepost.redis.JedisFence;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.metrics.SdkMeterProvider;
import io.opentelemetry.sdk.metrics.data.HistogramPointData;
import io.opentelemetry.sdk.metrics.data.LongPointData;
import io.opentelemetry.sdk.metrics.data.MetricData;
import io.opentelemetry.sdk.metrics.data.PointData;
import io.opentelemetry.sdk.testing.exporter.InMemoryMetricReader;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import redis.clients.jedis.RedisClient;

/** Runs the steps of telemetry.process.test.ts. */
@SuppressWarnings("try") // A scope is only closed.
public final class Telemetry {
  private static final String PREFIX = System.getenv("PREFIX");
  private static final LeaseOptions LONG = new LeaseOptions().withTtl(Duration.ofHours(1));
  private static final LeaseOptions SHORT = new LeaseOptions().withTtl(Duration.ofSeconds(9));

  private final InMemorySpanExporter exporter = InMemorySpanExporter.create();
  private final InMemoryMetricReader reader = InMemoryMetricReader.create();
  private final OpenTelemetry openTelemetry = OpenTelemetrySdk.builder()
      .setTracerProvider(SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(exporter)).build())
      .setMeterProvider(SdkMeterProvider.builder().registerMetricReader(reader).build())
      .build();

  private record BadListener(CompletableFuture<Void> unblock) implements LeaseListener {
    @Override
    public void onEvent(LeaseEvent event) {
      if (event.type() == LeaseEvent.Type.RELEASED) unblock.join();
      throw new AssertionError("broken");
    }

    @Override
    public Scope aroundWork(Lease lease) {
      throw new AssertionError("broken");
    }
  }

  private Telemetry() {}

  public static void main(String[] args) throws Exception {
    new Telemetry().run();
  }

  private void run() throws Exception {
    var caller = openTelemetry.getTracer("test").spanBuilder("caller").startSpan();
    var bad = new BadListener(new CompletableFuture<>());
    try (var scope = caller.makeCurrent(); var other = FencepostClient.builder().listener(bad).connect()) {
      work(other.elect(PREFIX + "bad", LONG, lease -> "despite"));
      var kept = other.acquire(PREFIX + "bad", SHORT);
      long beyond = System.nanoTime() + kept.info().ttl().toNanos();

      steps();

      while (System.nanoTime() + kept.remaining().toNanos() < beyond && kept.state() != Lease.State.LOST) Thread.sleep(20);
      assertNotEquals(Lease.State.LOST, kept.state());
      bad.unblock().complete(null);
    }
    caller.end();
    var spans = exporter.getFinishedSpanItems().stream().map(Telemetry::span);
    var points = reader.collectAllMetrics().stream()
        .flatMap(metric -> metric.getData().getPoints().stream().map(point -> point(metric, point)));
    System.out.println(new Gson().toJson(Map.of("spans", spans.toList(), "points", points.toList())));
  }

  private void steps() throws Exception {
    var listener = new OpenTelemetryListener(openTelemetry);
    var client = FencepostClient.builder().listener(listener).connect();
    var late = client.acquire(PREFIX + "late", LONG);
    var lost = client.acquire(PREFIX + "lost", SHORT);
    String domain = PREFIX + "scoped";
    try (var lease = client.acquire(domain); var scope = listener.aroundWork(lease)) {
      work();
    }
    try (var all = client.acquireAll(List.of(PREFIX + "first", PREFIX + "second"), LONG);
        var scope = listener.aroundWork(all.leases().getFirst())) {
      work();
    }
    client.elect(PREFIX + "elect", LONG, lease -> {
      work();
      return null;
    });
    var thread = Thread.currentThread();
    assertThrows(InterruptedException.class, () -> client.group(PREFIX + "group", new GroupOptions(1), (shard, lease) -> {
      work();
      thread.interrupt();
    }));

    failures(client, listener);

    var stale = client.acquire(PREFIX + "fenced", LONG);
    stale.close();
    var current = client.acquire(PREFIX + "fenced", LONG);
    try (var redis = RedisClient.create("127.0.0.1", Integer.parseInt(System.getenv("REDIS_PORT")));
        var db = DriverManager.getConnection("jdbc:" + System.getenv("DATABASE_URL"))) {
      JedisFence.of(redis.getPool()).fenced(current, List.of());
      assertThrows(FenceRejectedException.class, () -> JedisFence.of(redis.getPool()).fenced(stale, List.of()));
      Fence.fenced(db, current, tx -> 0);
      assertThrows(FenceRejectedException.class, () -> Fence.fenced(db, stale, tx -> 0));
      db.setAutoCommit(false);
      assertThrows(FenceRejectedException.class, () -> Fence.advance(db, stale));
    }

    assertTrue(client.tryAcquire(PREFIX + "fenced", LONG).isEmpty());
    thread.interrupt();
    assertThrows(InterruptedException.class, () -> client.acquire(PREFIX + "fenced", LONG.withEndlessWait()));

    while (lost.state() != Lease.State.LOST) Thread.sleep(20);
    lost.close();
    late.close();
    client.close();
  }

  private static void failures(FencepostClient client, LeaseListener listener) throws Exception {
    var error = new IllegalStateException("no stock");
    try (var lease = client.acquire(PREFIX + "failed/scoped", LONG)) {
      lease.reportFailure(error);
    }
    try (var all = client.acquireAll(List.of(PREFIX + "failed/first", PREFIX + "failed/second"), LONG)) {
      all.leases().getFirst().reportFailure(error);
    }
    assertThrows(ExecutionException.class, () -> client.elect(PREFIX + "failed/elect", LONG, lease -> {
      throw error;
    }));
    var caller = Thread.currentThread();
    assertThrows(InterruptedException.class, () -> client.group(PREFIX + "group/failed", new GroupOptions(1), (shard, lease) -> {
      assertThrows(InterruptedException.class, () -> cancel(caller));
      throw error;
    }));

    assertThrows(InterruptedException.class, () -> client.elect(PREFIX + "cancelled", LONG, lease -> cancel(caller)));
    var runs = new AtomicInteger();
    assertThrows(InterruptedException.class, () -> client.group(PREFIX + "group/recovered", new GroupOptions(1), (shard, lease) -> {
      if (runs.incrementAndGet() == 1) throw error;
      cancel(caller);
    }));

    var builder = FencepostClient.builder().endpoints(System.getenv("BROKEN_ENDPOINT")).callTimeout(Duration.ofMillis(100));
    try (var cutOff = builder.listener(listener).connect()) {
      assertThrows(FencepostException.class, () -> cutOff.acquire(PREFIX + "unreachable"));
    }
  }

  /** Interrupts the caller, and waits for the interrupt of the work. */
  private static Object cancel(Thread caller) throws InterruptedException, ExecutionException {
    caller.interrupt();
    return new CompletableFuture<>().get();
  }

  private void work() {
    work("work");
  }

  private void work(String name) {
    openTelemetry.getTracer("test").spanBuilder(name).startSpan().end();
  }

  private static Map<String, Object> span(SpanData span) {
    return Map.ofEntries(
        entry("name", span.getName()),
        entry("scope", span.getInstrumentationScopeInfo().getName()),
        entry("version", String.valueOf(span.getInstrumentationScopeInfo().getVersion())),
        entry("description", span.getStatus().getDescription()),
        entry("events", span.getEvents().stream().map(event -> plain(event.getAttributes())).toList()),
        entry("id", span.getSpanId()),
        entry("parent", span.getParentSpanId()),
        entry("attributes", plain(span.getAttributes())),
        entry("failed", span.getStatus().getStatusCode() == StatusCode.ERROR),
        entry("seconds", (span.getEndEpochNanos() - span.getStartEpochNanos()) / 1e9));
  }

  private static Map<String, Object> point(MetricData metric, PointData point) {
    Map<String, Object> fields = new HashMap<>(Map.of("name", metric.getName(), "unit", metric.getUnit(),
        "description", metric.getDescription(), "attributes", plain(point.getAttributes())));
    fields.put("version", metric.getInstrumentationScopeInfo().getVersion());
    if (point instanceof LongPointData counter) fields.put("count", counter.getValue());
    if (point instanceof HistogramPointData histogram) {
      fields.putAll(Map.of("count", histogram.getCount(), "sum", histogram.getSum(), "bounds", histogram.getBoundaries()));
    }
    return fields;
  }

  private static Map<String, Object> plain(Attributes attributes) {
    return attributes.asMap().entrySet().stream().collect(toMap(each -> each.getKey().getKey(), Map.Entry::getValue));
  }
}
