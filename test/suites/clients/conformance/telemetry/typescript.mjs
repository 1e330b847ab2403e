/** Runs the steps of telemetry.process.test.ts. */
/* global AbortController, AbortSignal */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { context, SpanStatusCode } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  AggregationTemporality,
  InMemoryMetricExporter,
  MeterProvider,
  PeriodicExportingMetricReader,
} from '@opentelemetry/sdk-metrics';
import { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { Redis } from 'ioredis';
import pg from 'pg';

// The lint of the imports does not follow these into the build.
const load = (path) => import(`fencepost${path}`);
const { AbortedError, connect } = await load('');
const { openTelemetryListener } = await load('/opentelemetry');
const { isStale, postgresFence } = await load('/guard/postgres');
const { redisFence } = await load('/guard/redis');

const { PREFIX, REDIS_PORT, DATABASE_URL, BROKEN_ENDPOINT } = process.env;
const LONG = { ttlMs: 3_600_000 };
const SHORT = { ttlMs: 9_000 };

context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
const spanExporter = new InMemorySpanExporter();
const exporter = new InMemoryMetricExporter(AggregationTemporality.CUMULATIVE);
const tracerProvider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter: spanExporter })] });
const meterProvider = new MeterProvider({ readers: [new PeriodicExportingMetricReader({ exporter })] });
const tracer = tracerProvider.getTracer('test');

async function work(name = 'work') {
  await sleep(1);
  tracer.startSpan(name).end();
}

class StockError extends Error {}

async function failures(client) {
  const fail = () => Promise.reject(new StockError('no stock'));
  await assert.rejects(client.withLease(`${PREFIX}failed/scoped`, LONG, fail), StockError);
  await assert.rejects(client.withLeases([`${PREFIX}failed/first`, `${PREFIX}failed/second`], LONG, fail), StockError);
  await assert.rejects(client.elect(`${PREFIX}failed/elect`, LONG, fail), StockError);
  let caller = new AbortController();
  const cancel = (signal) => {
    caller.abort();
    return sleep(LONG.ttlMs, undefined, { signal });
  };
  await client.group(`${PREFIX}group/failed`, { shards: 1, signal: caller.signal }, (_shard, _lease, stop) =>
    cancel(stop).catch(fail),
  );

  caller = new AbortController();
  await assert.rejects(client.withLease(`${PREFIX}cancelled`, { signal: caller.signal }, () => cancel(caller.signal)));
  caller = new AbortController();
  let runs = 0;
  await client.group(`${PREFIX}group/recovered`, { shards: 1, signal: caller.signal }, (_shard, _lease, stop) =>
    ++runs === 1 ? fail() : cancel(stop),
  );

  const listener = openTelemetryListener({ tracerProvider, meterProvider });
  const cutOff = connect({ endpoints: [BROKEN_ENDPOINT], callTimeoutMs: 100, listener });
  await assert.rejects(cutOff.acquire(`${PREFIX}unreachable`));
  await cutOff.close();
}

async function steps() {
  const client = connect({ listener: openTelemetryListener({ tracerProvider, meterProvider }) });
  const late = await client.acquire(`${PREFIX}late`, LONG);
  const lost = await client.acquire(`${PREFIX}lost`, SHORT);
  await client.withLease(`${PREFIX}scoped`, LONG, () => work());
  await client.withLeases([`${PREFIX}first`, `${PREFIX}second`], LONG, () => work());
  await client.elect(`${PREFIX}elect`, LONG, () => work());
  const leave = new AbortController();
  await client.group(`${PREFIX}group`, { shards: 1, signal: leave.signal }, () => work().then(() => leave.abort()));

  await failures(client);

  const stale = await client.acquire(`${PREFIX}fenced`, LONG);
  await stale.release();
  const current = await client.acquire(`${PREFIX}fenced`, LONG);
  const redis = new Redis({
    host: '127.0.0.1',
    port: Number(REDIS_PORT),
    autoResendUnfulfilledCommands: false,
    maxRetriesPerRequest: 0,
  });
  await redisFence(redis).fenced(current, []);
  await assert.rejects(redisFence(redis).fenced(stale, []), isStale);
  const pool = new pg.Pool({ connectionString: DATABASE_URL });
  await postgresFence(pool).fenced(current, () => 0);
  await assert.rejects(
    postgresFence(pool).fenced(stale, () => 0),
    isStale,
  );
  await assert.rejects(postgresFence(pool).write(stale, []), isStale);
  await Promise.all([redis.quit(), pool.end()]);

  assert.equal(await client.tryAcquire(`${PREFIX}fenced`), undefined);
  await assert.rejects(
    client.acquire(`${PREFIX}fenced`, { waitMs: Infinity, signal: AbortSignal.timeout(100) }),
    AbortedError,
  );

  if (!lost.signal.aborted) await once(lost.signal, 'abort');
  await lost.release();
  await late.release();
  await client.close();
}

await tracer.startActiveSpan('caller', async (caller) => {
  const fail = () => assert.fail('broken');
  const onEvent = ({ type }) => (type === 'released' ? new Promise(() => undefined) : fail());
  const other = connect({ listener: { onEvent, aroundWork: fail } });
  await other.withLease(`${PREFIX}bad`, LONG, () => work('despite'));
  const kept = await other.acquire(`${PREFIX}bad`, SHORT);
  const beyond = performance.now() + SHORT.ttlMs;

  await steps();

  while (performance.now() + kept.leftMs() < beyond && kept.state !== 'lost') await sleep(20);
  kept.signal.throwIfAborted();
  await other.close();
  caller.end();
});

await Promise.all([tracerProvider.forceFlush(), meterProvider.forceFlush()]);
const spans = spanExporter.getFinishedSpans().map((span) => ({
  name: span.name,
  scope: span.instrumentationScope.name,
  version: span.instrumentationScope.version,
  description: span.status.message,
  events: span.events.map(({ attributes }) => attributes),
  id: span.spanContext().spanId,
  parent: span.parentSpanContext?.spanId,
  attributes: span.attributes,
  failed: span.status.code === SpanStatusCode.ERROR,
  seconds: span.duration[0] + span.duration[1] / 1e9,
}));
const [{ scope, metrics }] = exporter.getMetrics().at(-1).scopeMetrics;
const points = metrics.flatMap(({ descriptor, dataPoints }) =>
  dataPoints.map(({ attributes, value }) => ({
    ...descriptor,
    version: scope.version,
    attributes,
    count: value.count ?? value,
    sum: value.sum,
    bounds: value.buckets?.boundaries,
  })),
);
process.stdout.write(JSON.stringify({ spans, points }));
