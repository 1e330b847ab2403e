/** Tests watches on real processes. Every acknowledged change is seen once and in order, whichever node is killed. */
import { join } from 'node:path';
import {
  type ClientReadableStream,
  credentials,
  loadPackageDefinition,
  type ServiceClientConstructor,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { describe, expect, it } from 'vitest';
import { type Client, connect, type DomainChange, type Observation } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { ObserverChecker } from '../../chaos/observer-checker.js';
import { toObservedFields } from '../../chaos/observer.js';
import { endWithTest } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost, ROOT } from '../../../support/processes/package.js';

/** Continuously acquires and releases leases, and records the acknowledged operations. */
class Load {
  readonly granted = new Map<bigint, string>();
  readonly released = new Set<bigint>();
  readonly #client: Client;
  readonly #workers: Promise<void>[];
  #stopping = false;

  constructor(client: Client) {
    this.#client = client;
    this.#workers = [0, 1, 2, 3].map((worker) => this.#work(worker));
  }

  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#workers);
  }

  async #work(worker: number): Promise<void> {
    for (let round = 0; !this.#stopping; round++) {
      const domain = `load/${worker}/${round % 5}`;
      try {
        const lease = await this.#client.acquire(domain, { ttlMs: 30_000, waitMs: 10_000 });
        this.granted.set(lease.token, domain);
        if (await this.#client.release(domain, lease.token)) this.released.add(lease.token);
        await lease.release();
      } catch {
        // The node was killed during the call. An unacknowledged operation may or may not have happened.
      }
    }
  }
}

interface Followed {
  readonly told: Observation[];
  readonly changes: () => DomainChange[];
  readonly knows: () => bigint;
  error: unknown;
}

function follow(client: Client, from?: bigint): Followed {
  const told: Observation[] = [];
  const followed: Followed = {
    told,
    changes: () => told.flatMap(({ changes }) => changes),
    knows: () => told.at(-1)?.revision ?? 0n,
    error: undefined,
  };
  const run = async (): Promise<void> => {
    const options = from === undefined ? {} : { from };
    for await (const observation of client.observe('load/', options)) told.push(observation);
  };
  run().catch((error: unknown) => {
    followed.error ??= error;
  });
  return followed;
}

/** Formats a change as one line. */
function line(change: DomainChange): string {
  switch (change.type) {
    case 'granted':
      return `${change.revision} granted ${change.lease.domain}`;
    case 'ended':
      return `${change.revision} ended ${change.domain} ${change.token} ${change.ended.reason}`;
    case 'queueChanged':
      return `${change.revision} queue ${change.domain} ${change.queueLength}`;
  }
}

/** Returns the chaos checker's violations for the observations, plus the acknowledged releases that were not seen. */
function violationsOf({ told, changes }: Followed, load: Load): string[] {
  const violations: string[] = [];
  const checker = new ObserverChecker((sentence) => violations.push(sentence));
  const observer = 'the observer';
  checker.observing({ observer, from: 0 });
  for (const observation of told) checker.observed({ observer, ...toObservedFields(observation) });
  for (const [token, domain] of load.granted) checker.acknowledged(domain, Number(token));
  const ended = new Set(changes().flatMap((change) => (change.type === 'ended' ? [change.token] : [])));
  for (const token of load.released)
    if (!ended.has(token)) violations.push(`saw no end of ${token}, which was released`);
  return violations;
}

describe('an observer', () => {
  it('sees every acknowledged grant and release once and in order, while each node is killed in turn', async () => {
    await using cluster = await ProcessCluster.started();
    const endpoints = cluster.endpoints;
    await using client = connect({ endpoints });
    const followed = [follow(client), follow(client), follow(client)];
    await until('all observers to begin', () => followed.every(({ told }) => told.length > 0));
    const start = followed.map((each) => each.knows() + 1n).sort()[0] ?? 0n;
    const load = new Load(client);
    for (const node of cluster.nodes) {
      const before = load.granted.size;
      await until('some grants', () => load.granted.size >= before + 20, {
        limitMs: 60_000,
        more: () => cluster.logs(),
      });
      await cluster.kill(node);
      await cluster.untilLeader();
      const after = load.granted.size;
      await until('grants without it', () => load.granted.size >= after + 20, {
        limitMs: 60_000,
        more: () => cluster.logs(),
      });
      cluster.start(node);
      await until(
        'it to be back',
        async () => (await cluster.status(node).catch(() => undefined))?.leader !== undefined,
      );
    }
    await load.stop();
    // This grant comes after every acknowledged operation, including the releases.
    const { token: last } = await client.acquire('load/last');
    await until('everything to be seen', () => followed.every((each) => each.knows() >= last), { limitMs: 60_000 });
    expect(load.granted.size).toBeGreaterThan(100);
    for (const each of followed) {
      expect(each.error).toBeUndefined();
      expect(violationsOf(each, load)).toEqual([]);
    }
    // An observer that starts at a past revision sees the same changes, unless its node has compacted them.
    const tail = start + (last - start) / 2n;
    const late = follow(client, tail);
    await until('the late one', () => late.knows() >= last || late.error !== undefined, { limitMs: 60_000 });
    const expected = followed[0]?.changes().filter(({ revision }) => revision >= tail && revision <= last) ?? [];
    if (late.error === undefined) {
      expect(
        late
          .changes()
          .filter(({ revision }) => revision <= last)
          .map(line),
      ).toEqual(expected.map(line));
    } else expect(late.error).toMatchObject({ code: 'COMPACTED' });
  });
});

interface StockMessage {
  readonly header: { readonly revision: string; readonly nodeId: string };
  readonly body: 'events' | 'progress' | 'compacted';
  readonly events?: { readonly events: readonly { readonly revision: string; readonly change: string }[] };
}

/** Opens a watch with a stock gRPC client that is generated from `lease.proto` alone. */
function stockWatch(node: ProcessNode, request: object): ClientReadableStream<StockMessage> {
  const file = join(ROOT, 'proto/fencepost/v1/lease.proto');
  const loaded = loadPackageDefinition(loadSync(file, { longs: String, oneofs: true }));
  const { LeaseService } = (loaded['fencepost'] as { v1: { LeaseService: ServiceClientConstructor } }).v1;
  const client = new LeaseService(node.clientAddress, credentials.createInsecure());
  const stream = (client as unknown as Record<'Watch', (of: object) => ClientReadableStream<StockMessage>>).Watch(
    request,
  );
  stream.on('close', () => {
    client.close();
  });
  return stream;
}

interface Stock {
  readonly stream: ClientReadableStream<StockMessage>;
  readonly revisions: string[];
  error: ServiceError | undefined;
  last: string;
}

function read(stream: ClientReadableStream<StockMessage>): Stock {
  const stock: Stock = { stream, revisions: [], error: undefined, last: '0' };
  stream.on('data', ({ header, events }: StockMessage) => {
    for (const { revision } of events?.events ?? []) stock.revisions.push(revision);
    stock.last = header.revision;
  });
  stream.on('error', (error: ServiceError) => {
    stock.error = error;
  });
  return stock;
}

describe('a stock client generated from lease.proto', () => {
  it('resumes at another node after its last revision, and gets NO_LEADER when that node has no quorum', async () => {
    await using cluster = await ProcessCluster.started();
    const endpoints = cluster.endpoints;
    await using client = connect({ endpoints });
    const [first, second, third] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
    const tokens: string[] = [];
    const grant = async (): Promise<void> => {
      tokens.push(String((await client.acquire(`d/${tokens.length}`, { waitMs: 10_000 })).token));
    };
    const before = read(stockWatch(first, { prefix: 'd/' }));
    await until('the first mark', () => before.last !== '0');
    for (let i = 0; i < 5; i++) await grant();
    await until('five grants', () => before.revisions.length === 5);
    await cluster.kill(first);
    await until('the end of the stream', () => before.error !== undefined);
    for (let i = 0; i < 5; i++) await grant();
    const after = read(stockWatch(second, { prefix: 'd/', startRevision: String(BigInt(before.last) + 1n) }));
    for (let i = 0; i < 5; i++) await grant();
    await until('the other grants', () => after.revisions.length >= 10);
    expect([...before.revisions, ...after.revisions]).toEqual(tokens);
    await cluster.kill(third);
    await until('the end of the watch', () => after.error !== undefined);
    expect(after.error?.code).toBe(14);
    expect(after.error?.metadata.get('fencepost-reason')).toEqual(['NO_LEADER']);
  });
});

describe('fencepost watch', () => {
  it('prints changes, exits with 0 when its reader closes, and exits with 3 when no node responds', async () => {
    await using cluster = await ProcessCluster.started({ nodes: 1 });
    const endpoints = cluster.endpoints;
    await using client = connect({ endpoints });
    const watch = (...more: string[]) =>
      endWithTest(fencepost(['watch', 'd/', '--json', '--endpoints', endpoints.join(','), ...more]));
    const kept = watch('--timeout-ms', '1000');
    const closed = watch();
    const events = () => kept.lines.map((line) => JSON.parse(line) as Record<string, unknown>);
    await until('both to watch', () => kept.lines.length > 0 && closed.lines.length > 0);
    await client.acquire('d/1');
    await until('the grant', () => events().some(({ type, domain }) => type === 'granted' && domain === 'd/1'));
    closed.process.stdout?.destroy();
    await client.acquire('d/2');
    expect(await closed.exited).toBe(0);
    await cluster.kill(...cluster.nodes);
    expect(await kept.exited).toBe(3);
    expect(events().at(-1)).toMatchObject({ error: { code: 'UNREACHABLE' } });
  });
});
