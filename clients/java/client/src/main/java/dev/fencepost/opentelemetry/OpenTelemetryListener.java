package dev.fencepost.opentelemetry;

import dev.fencepost.FencepostException;
import dev.fencepost.Lease;
import dev.fencepost.LeaseEvent;
import dev.fencepost.LeaseListener;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.metrics.DoubleHistogram;
import io.opentelemetry.api.metrics.LongCounter;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.context.Context;
import java.time.Instant;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.NullMarked;

/** Turns the events of a client into the spans and metrics of docs/guides/telemetry.md. Several clients may share it. */
@NullMarked
public final class OpenTelemetryListener implements LeaseListener {
  private static final String VERSION = "0.9.0";
  private static final String LOSS = "The lease was lost before its release.";
  /** The SDK's default buckets suit milliseconds, not seconds. */
  private static final List<Double> BUCKETS =
      List.of(0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 300.0, 3600.0);

  private final Tracer tracer;
  private final DoubleHistogram waits;
  private final DoubleHistogram holds;
  private final LongCounter losses;
  private final LongCounter rejections;
  /** The hold span of each lease that has not ended. */
  private final Map<Lease, Span> spans = new ConcurrentHashMap<>();

  /** The application supplies {@code opentelemetry-api}. */
  public OpenTelemetryListener(OpenTelemetry openTelemetry) {
    tracer = openTelemetry.getTracer("fencepost", VERSION);
    var meter = openTelemetry.meterBuilder("fencepost").setInstrumentationVersion(VERSION).build();
    waits = meter.histogramBuilder("fencepost.client.wait.duration").setUnit("s")
        .setDescription("The duration of an acquire.").setExplicitBucketBoundariesAdvice(BUCKETS).build();
    holds = meter.histogramBuilder("fencepost.client.hold.duration").setUnit("s")
        .setDescription("The time from a grant to its release or loss.").setExplicitBucketBoundariesAdvice(BUCKETS).build();
    losses = meter.counterBuilder("fencepost.client.losses").setUnit("{lease}")
        .setDescription("The leases that were lost.").build();
    rejections = meter.counterBuilder("fencepost.client.fence.rejections").setUnit("{operation}")
        .setDescription("The operations that a fence rejected.").build();
  }

  @Override
  public void onEvent(LeaseEvent event) {
    switch (event.type()) {
      case ACQUIRED, NOT_ACQUIRED -> {
        var now = Instant.now();
        var wait = span("fencepost.acquire", event).setStartTimestamp(now.minus(event.duration())).startSpan();
        recordOutcome(wait, waits, event).end(now);
        event.lease().ifPresent(lease -> spans.put(lease, span("fencepost.hold", event).startSpan()));
      }
      case RELEASED, LOST -> {
        if (event.type() == LeaseEvent.Type.LOST) losses.add(1, reasonOf(event));
        event.lease().map(spans::remove).ifPresent(hold -> recordOutcome(hold, holds, event).end());
      }
      case LOST_BEFORE_RELEASE -> losses.add(1, reasonOf(event));
      case REJECTED -> rejections.add(1, reasonOf(event));
    }
  }

  /** Makes the hold span current. Use it in try-with-resources after {@code acquire}. */
  @Override
  public Scope aroundWork(Lease lease) {
    return enter(Context.current().with(spans.getOrDefault(lease, Span.current())));
  }

  @Override
  public Supplier<Scope> captureContext() {
    var caller = Context.current();
    return () -> enter(caller);
  }

  @SuppressWarnings("MustBeClosedChecker") // The returned scope closes it.
  private static Scope enter(Context context) {
    return context.makeCurrent()::close;
  }

  private SpanBuilder span(String name, LeaseEvent event) {
    var builder = tracer.spanBuilder(name).setAttribute("fencepost.domain", event.domain());
    event.lease().ifPresent(lease -> builder.setAttribute("fencepost.token", Long.toString(lease.token())));
    return builder;
  }

  private static Span recordOutcome(Span span, DoubleHistogram durations, LeaseEvent event) {
    var builder = reasonOf(event).toBuilder().put("fencepost.outcome", event.type().name().toLowerCase(Locale.ROOT));
    errorType(event).ifPresent(type -> {
      builder.put("error.type", type);
      String message = event.error().map(Throwable::getMessage).orElse("");
      span.setStatus(StatusCode.ERROR, event.type() == LeaseEvent.Type.LOST ? LOSS : message);
    });
    var attributes = builder.build();
    durations.record(event.duration().toNanos() / 1e9, attributes);
    event.error().ifPresent(span::recordException);
    return span.setAllAttributes(attributes);
  }

  private static Optional<String> errorType(LeaseEvent event) {
    if (event.type() == LeaseEvent.Type.LOST) return Optional.of(event.reason());
    var name = event.error().map(error -> error.getClass().getName());
    if (!event.reason().equals("error")) return name;
    return Optional.of(event.error().orElse(null) instanceof FencepostException call ? call.code() : name.orElse("_OTHER"));
  }

  private static Attributes reasonOf(LeaseEvent event) {
    if (event.reason().isEmpty()) return Attributes.empty();
    return Attributes.of(AttributeKey.stringKey("fencepost.reason"), event.reason());
  }
}
