/**
 * Every client gives the same spans and metrics. Each program takes these steps under the span `caller`, and prints
 * what the in-memory exporters of its OpenTelemetry SDK have got:
 *
 * 1. It acquires `late` and `lost`, which this test force-releases in that order.
 * 2. It starts a span `work` under one lease, under two, as a leader and in a group.
 * 3. Its work fails in the same four places. Other work obeys a cancellation, once after a failed run in a group.
 * 4. Another client fails to acquire `unreachable` from an endpoint that drops every connection.
 * 5. It acquires `fenced` twice. Redis rejects the older lease once, and PostgreSQL rejects it through two methods.
 * 6. It fails to acquire `fenced` again, and then cancels a wait for it.
 * 7. It waits for the loss of `lost`, releases `lost` and `late`, and closes the client.
 *
 * Meanwhile, a second client has a listener that throws and hangs. It must run the work `despite`, and renew a lease.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '../../../../../src/client/index.js';
import { POSTGRES, PostgresServer } from '../../../../support/third-party/postgres.js';
import { REDIS_MISSING, RedisServer } from '../../../../support/third-party/redis.js';
import { blocksIn } from '../../../../support/snippets.js';
import { buildTelemetryProgram, goMissing } from '../../go/toolchain.js';
import { Child } from '../../../../support/processes/child.js';
import { ProcessCluster } from '../../../../support/processes/cluster.js';
import { ENVIRONMENT, ROOT } from '../../../../support/processes/package.js';
import { javaCommand, javaMissing } from '../../java/toolchain.js';
import { PACKAGE, pythonMissing, pythonWith } from '../../python/environment.js';

type Attributes = Readonly<Record<string, string>>;

interface Span {
  readonly name: string;
  readonly scope: string;
  readonly version: string;
  readonly id: string;
  readonly parent: string;
  readonly attributes: Attributes;
  readonly failed: boolean;
  readonly description?: string;
  readonly events: readonly Attributes[];
  readonly seconds: number;
}

interface Point {
  readonly name: string;
  readonly version: string;
  readonly unit: string;
  readonly description: string;
  readonly attributes: Attributes;
  readonly count: number;
  readonly sum?: number;
  readonly bounds?: readonly number[];
}

const PAGE = readFileSync(join(ROOT, 'docs/guides/telemetry.md'), 'utf8');
const MANIFEST = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string };
const SOURCES = {
  js: join(import.meta.dirname, 'typescript.mjs'),
  python: join(PACKAGE, 'tests/telemetry_program.py'),
  go: join(import.meta.dirname, 'main.go'),
  java: join(ROOT, 'clients/java/tests/src/test/java/dev/fencepost/conformance/Telemetry.java'),
};
const LABELS = ['fencepost.outcome', 'fencepost.reason', 'error.type'];
const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 3600];
const FAILED = ['failed/scoped', 'failed/first', 'failed/elect'];
const started: AsyncDisposable[] = [];

function closedLater<T extends AsyncDisposable>(resource: T): T {
  started.unshift(resource);
  return resource;
}

const CLIENTS = [
  {
    name: 'TypeScript',
    workError: 'StockError',
    missing: undefined,
    build: () => Promise.resolve([process.execPath, SOURCES.js]),
  },
  {
    name: 'Python',
    workError: 'LookupError',
    missing: pythonMissing,
    build: async () => [await pythonWith(), SOURCES.python],
  },
  {
    name: 'Python asyncio',
    workError: 'LookupError',
    missing: pythonMissing,
    build: async () => [await pythonWith(), SOURCES.python, 'asyncio'],
  },
  {
    name: 'Go',
    workError: 'main.stockError',
    missing: goMissing,
    build: async () => [closedLater(await buildTelemetryProgram()).path],
  },
  {
    name: 'Java',
    workError: 'java.lang.IllegalStateException',
    missing: javaMissing,
    build: async () => [...(await javaCommand()), 'dev.fencepost.conformance.Telemetry'],
  },
];

const domainOf = ({ attributes }: Span): string => attributes['fencepost.domain']?.replace(/^.*?\//, '') ?? '';
const outcomeOf = ({ attributes }: Span | Point): string =>
  [attributes['fencepost.outcome'], attributes['fencepost.reason']].join(' ').trim();
const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

function checkSpans(spans: readonly Span[]): void {
  const titleOf = (span: Span): string => `${span.name} ${domainOf(span)}`.trim();
  const titles = new Map(spans.map((span) => [span.id, titleOf(span)]));
  const own = spans.filter(({ scope }) => scope === 'fencepost');
  expect(new Set(own.map(({ parent }) => titles.get(parent)))).toEqual(new Set(['caller']));
  for (const { version } of own) expect(version).toBe(MANIFEST.version);
  const parentsOf = (work: string) => spans.filter(({ name }) => name === work).map(({ parent }) => titles.get(parent));
  expect(parentsOf('work')).toEqual(
    ['scoped', 'first', 'elect', 'group/shards'].map((domain) => `fencepost.hold ${domain}`),
  );
  expect(parentsOf('despite')).toEqual(['caller']);

  // The number of a group's own acquires depends on timing, but each of their grants also has exactly one hold.
  const leaseOf = (span: Span) => `${domainOf(span)} ${span.attributes['fencepost.token'] ?? ''}`;
  expect(
    own
      .filter(({ name }) => name === 'fencepost.hold')
      .map(leaseOf)
      .sort(),
  ).toEqual(
    own
      .filter((span) => outcomeOf(span) === 'acquired')
      .map(leaseOf)
      .sort(),
  );
  const lines = own
    .filter((span) => !domainOf(span).startsWith('group/'))
    .map((span) => `${titleOf(span)}: ${outcomeOf(span)}`);
  const released = [
    'late',
    'scoped',
    'first',
    'second',
    'elect',
    'fenced',
    'fenced',
    ...FAILED,
    'failed/second',
    'cancelled',
  ];
  expect(lines.sort()).toEqual(
    [
      ...[...released, 'lost'].map((domain) => `fencepost.acquire ${domain}: acquired`),
      ...released.map((domain) => `fencepost.hold ${domain}: released`),
      'fencepost.acquire fenced: not_acquired held',
      'fencepost.acquire fenced: not_acquired cancelled',
      'fencepost.hold lost: lost force_released',
      'fencepost.acquire unreachable: not_acquired error',
    ].sort(),
  );
}

function checkErrors(spans: readonly Span[], workError: string): void {
  const errors = spans
    .filter(({ failed, attributes, events }) => failed || 'error.type' in attributes || events.length > 0)
    .sort((a, b) => domainOf(a).localeCompare(domainOf(b)))
    .map((span) => [
      span.name,
      domainOf(span),
      span.failed,
      span.attributes['error.type'],
      span.description,
      span.events.map((event) => event['exception.message']),
    ]);
  const text: unknown = expect.stringMatching(/\w/);
  expect(errors).toEqual([
    ...[...FAILED, 'group/failed/shards']
      .sort()
      .map((domain) => ['fencepost.hold', domain, true, workError, 'no stock', ['no stock']]),
    ['fencepost.hold', 'lost', true, 'force_released', 'The lease was lost before its release.', []],
    ['fencepost.acquire', 'unreachable', true, 'UNREACHABLE', text, [text]],
  ]);
}

function checkMetrics(points: readonly Point[], spans: readonly Span[]): void {
  const resultOf = (each: Span | Point) => `${outcomeOf(each)} ${each.attributes['error.type'] ?? ''}`;
  const named = (metric: string) => points.filter(({ name }) => name === `fencepost.client.${metric}`);
  expect(named('losses')).toMatchObject([{ count: 2, attributes: { 'fencepost.reason': 'force_released' } }]);
  expect(named('fence.rejections')).toMatchObject([{ count: 3, attributes: { 'fencepost.reason': 'stale' } }]);
  for (const [metric, spanName] of Object.entries({ wait: 'fencepost.acquire', hold: 'fencepost.hold' })) {
    const histogram = named(`${metric}.duration`);
    const measured = spans.filter(({ name }) => name === spanName);
    const outcomes = histogram.flatMap((point) => Array<string>(point.count).fill(resultOf(point)));
    expect(outcomes.sort()).toEqual(measured.map(resultOf).sort());
    expect(histogram[0]?.bounds).toEqual(BOUNDS);
    // Both sides measure the same intervals, so only a wrong unit or a wrong start puts them a factor of 10 apart.
    const ratio = sum(histogram.map((point) => point.sum ?? 0)) / sum(measured.map(({ seconds }) => seconds));
    expect(Math.abs(Math.log10(ratio))).toBeLessThan(1);
  }
  for (const { name, unit, attributes, version } of points) {
    expect(version).toBe(MANIFEST.version);
    expect(PAGE.replace(/ +/g, ' ')).toContain(`| \`${name}\` | \`${unit}\` |`);
    for (const key of Object.keys(attributes)) expect(LABELS).toContain(key);
  }
}

describe.skipIf(REDIS_MISSING ?? POSTGRES[0]?.bin === undefined)('telemetry (needs Redis and PostgreSQL)', () => {
  const commands = new Map<string, string[]>();
  let cluster: ProcessCluster;
  let variables: NodeJS.ProcessEnv;

  beforeAll(async () => {
    for (const { name, missing, build } of CLIENTS) if (missing === undefined) commands.set(name, await build());
    cluster = closedLater(await ProcessCluster.started({ nodes: 1 }));
    const postgres = closedLater(await PostgresServer.start(POSTGRES[0] ?? expect.unreachable()));
    await postgres.pool().query(readFileSync(join(ROOT, 'sql/postgres/fencing.sql'), 'utf8'));
    const { host, port, database, user } = postgres.connection;
    const broken = closedLater(createServer((socket) => socket.destroy()).listen(0, '127.0.0.1'));
    await once(broken, 'listening');
    variables = {
      ...ENVIRONMENT,
      BROKEN_ENDPOINT: `127.0.0.1:${(broken.address() as AddressInfo).port}`,
      FENCEPOST_ENDPOINTS: cluster.node().clientAddress,
      DATABASE_URL: `postgresql://${host}:${port}/${database}?user=${user}&sslmode=disable`,
      REDIS_PORT: String(closedLater(await RedisServer.start()).port),
      PYTHONPATH: join(PACKAGE, 'src'),
      PYTHONDONTWRITEBYTECODE: '1',
    };
  }, 600_000);

  afterAll(async () => {
    for (const each of started) await each[Symbol.asyncDispose]();
  });

  it.concurrent.for(CLIENTS)('$name', async ({ name, missing, workError }, context) => {
    const [program = '', ...args] = commands.get(name) ?? context.skip(missing);
    const prefix = `${randomUUID()}/`;
    await using operator = connect({ endpoints: cluster.endpoints });
    await using child = new Child(program, args, { env: { ...variables, PREFIX: prefix } });
    const tokens: string[] = [];
    const leaseOn = (domain: string) =>
      child.until(`the lease on ${domain}`, async () => (await operator.get(prefix + domain)).lease);
    // The last lease shows that the first two grants have arrived. An acquire would replace one that ended earlier.
    await leaseOn('fenced');
    for (const { domain, token } of [await leaseOn('late'), await leaseOn('lost')]) {
      await operator.forceRelease(domain, token, 'a test');
      tokens.push(String(token));
    }
    const { stdout, stderr } = await child.success();
    const { spans, points } = JSON.parse(stdout) as { spans: Span[]; points: Point[] };
    checkSpans(spans);
    checkErrors(spans, workError);
    checkMetrics(points, spans);
    expect(spans.map(({ attributes }) => attributes['fencepost.token'])).toEqual(expect.arrayContaining(tokens));
    expect(stderr).toMatch(/listener failed.*broken/s);
  });
});

it.each(Object.entries(SOURCES))('the %s examples of the manual are parts of the program', (language, file) => {
  const flat = (code: string): string => code.replace(/^\s+/gm, '').trim();
  const parts = blocksIn(PAGE, language).flatMap((block) => block.split('\n\n'));
  expect(parts).not.toEqual([]);
  for (const part of parts) expect(flat(readFileSync(file, 'utf8'))).toContain(flat(part));
});
