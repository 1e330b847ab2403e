/**
 * Turns the events of a client into the spans and metrics of `docs/guides/telemetry.md`. It needs `@opentelemetry/api`.
 *
 * @packageDocumentation
 */
import {
  context,
  type Histogram,
  type MeterProvider,
  metrics,
  type Span,
  SpanStatusCode,
  trace,
  type TracerProvider,
} from '@opentelemetry/api';
import type { Lease, LeaseListener, ListenerEvent } from '../lease/types.js';

export type { Lease, LeaseListener, ListenerEvent };
export type { LeaseInfo } from '../views.js';

/** The options of {@link openTelemetryListener}. */
export interface OpenTelemetryOptions {
  /** Default: the global provider. */
  readonly tracerProvider?: TracerProvider;
  /** Default: the global provider at the time of the call, so start the SDK first. */
  readonly meterProvider?: MeterProvider;
}

const VERSION = '0.9.0';
const LOSS = 'The lease was lost before its release.';

/** The SDK's default buckets suit milliseconds, not seconds. */
const SECONDS = {
  unit: 's',
  advice: { explicitBucketBoundaries: [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 3600] },
};

/** Returns a `listener` for `connect`. Several clients may share it. */
export function openTelemetryListener(options: OpenTelemetryOptions = {}): LeaseListener {
  const tracer = (options.tracerProvider ?? trace).getTracer('fencepost', VERSION);
  const meter = (options.meterProvider ?? metrics).getMeter('fencepost', VERSION);
  const waits = meter.createHistogram('fencepost.client.wait.duration', {
    ...SECONDS,
    description: 'The duration of an acquire.',
  });
  const holds = meter.createHistogram('fencepost.client.hold.duration', {
    ...SECONDS,
    description: 'The time from a grant to its release or loss.',
  });
  const losses = meter.createCounter('fencepost.client.losses', {
    unit: '{lease}',
    description: 'The leases that were lost.',
  });
  const rejections = meter.createCounter('fencepost.client.fence.rejections', {
    unit: '{operation}',
    description: 'The operations that a fence rejected.',
  });
  const spans = new WeakMap<Lease, Span>();
  return {
    onEvent(event) {
      const { type, domain, lease, reason, durationMs } = event;
      if (type === 'acquired' || type === 'not_acquired') {
        const attributes = { 'fencepost.domain': domain, ...(lease && { 'fencepost.token': String(lease.token) }) };
        const now = Date.now();
        finish(tracer.startSpan('fencepost.acquire', { attributes, startTime: now - durationMs }), waits, event, now);
        if (lease !== undefined) spans.set(lease, tracer.startSpan('fencepost.hold', { attributes }));
      }
      const hold = lease && spans.get(lease);
      if (hold !== undefined && (type === 'released' || type === 'lost')) finish(hold, holds, event);
      if (type === 'lost' || type === 'lost_before_release') losses.add(1, { 'fencepost.reason': reason });
      if (type === 'rejected') rejections.add(1, { 'fencepost.reason': reason });
    },
    aroundWork(lease, start) {
      const hold = spans.get(lease);
      if (hold !== undefined) context.with(trace.setSpan(context.active(), hold), start);
    },
  };
}

function finish(span: Span, durations: Histogram, event: ListenerEvent, unixMs?: number): void {
  const { type, reason, durationMs } = event;
  const exception = 'error' in event ? exceptionOf(event.error) : undefined;
  const errorType = type === 'lost' ? reason : (codeOf(event) ?? exception?.name);
  const attributes = {
    'fencepost.outcome': type,
    ...(reason !== undefined && { 'fencepost.reason': reason }),
    ...(errorType !== undefined && { 'error.type': errorType }),
  };
  durations.record(durationMs / 1_000, attributes);
  span.setAttributes(attributes);
  if (exception !== undefined) span.recordException(exception, unixMs);
  if (errorType !== undefined || reason === 'error') {
    span.setStatus({ code: SpanStatusCode.ERROR, message: type === 'lost' ? LOSS : (exception?.message ?? '') });
  }
  span.end(unixMs);
}

/** Returns the code of a failed acquire. The codes of the work's errors may have no bound. */
function codeOf({ type, error }: ListenerEvent): string | undefined {
  const { code } = Object(error) as { code?: unknown };
  return type === 'not_acquired' && typeof code === 'string' ? code : undefined;
}

/** Describes any thrown value. An error from another realm is no instance of `Error`. */
function exceptionOf(thrown: unknown): { name: string; message: string; stack?: string } {
  if (typeof thrown !== 'object' || thrown === null) return { name: '_OTHER', message: String(thrown) };
  const { name, message = '', stack } = thrown as Partial<Error>;
  if (name === undefined || stack === undefined) return { name: '_OTHER', message };
  // A subclass inherits the name `Error` unless it sets its own.
  return { name: name === 'Error' ? thrown.constructor.name || name : name, message, stack };
}
