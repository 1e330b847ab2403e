/** Tests all size limits at their maximum on real nodes with a small heap. No node may exit and no stream may break. */
import type { ServiceError } from '@grpc/grpc-js';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Call, SHOWN_WAITERS } from '../../../../src/base/api.js';
import { MAX_DOMAIN_BYTES } from '../../../../src/base/domain.js';
import type { NodeId } from '../../../../src/base/ids.js';
import * as limits from '../../../../src/base/limits.js';
import { type Client, connect, type ConnectOptions } from '../../../../src/client/index.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { freePort } from '../../../../src/testing/processes/ports.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { MANY_PAIRS, ONE_PAIR } from '../../../support/largest.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';

const HEAP = { NODE_OPTIONS: '--max-old-space-size=256' };
/** Large messages on a busy machine must not cause elections, which would mix up leader and follower. */
const PATIENT = { electionMinMs: 5_000, electionMaxMs: 7_500, defaultTtlMs: 60_000 };
/** The default quota of this heap would reject the largest waiters before the test has a full page of them. */
const CONFIG = { ...PATIENT, memoryQuotaBytes: 128 * 1024 * 1024 };
const CALL_MS = 60_000;
const NOTE = 'n'.repeat(limits.MAX_NOTE_BYTES);
const HOLDER = 'h'.repeat(limits.MAX_HOLDER_BYTES);
const LONGEST_NODE = 'n'.repeat(63) as NodeId;
const COUNT = Math.max(limits.MAX_PAGE_SIZE, limits.MAX_RENEW_LEASES);

const longest = (prefix: string): string => `${prefix}/`.padEnd(MAX_DOMAIN_BYTES, 'x');
const largest = (domain: string, metadata = ONE_PAIR, waitMs = 0) =>
  acquireOf(longest(domain), { holder: HOLDER, metadata, ttlMs: limits.MAX_TTL_MS, waitMs });

let cluster: ProcessCluster;
let live: Extract<Call, { type: 'renew' }>;
let ended: typeof live;

beforeAll(async () => {
  cluster = await ProcessCluster.started({ config: CONFIG, environment: { n1: HEAP, n2: HEAP, n3: HEAP } });
  const leader = await cluster.untilLeader();
  const send = async <T extends Call>(call: T) => (await cluster.call(leader, call, CALL_MS)).answer;
  const grant = async (call: ReturnType<typeof largest>) => {
    const { outcome } = await send(call);
    if (outcome.type !== 'granted') expect.fail(outcome.type);
    return { domain: outcome.lease.domain, token: outcome.lease.token };
  };
  live = { type: 'renew', leases: await inBatches(COUNT, (at) => grant(largest(`live/${at}`))) };
  // Renewing one ended lease many times gives the largest Renew response, since each result repeats the note.
  const gone = await grant(largest('gone'));
  await send({ type: 'forceRelease', ...gone, note: NOTE });
  ended = { type: 'renew', leases: Array<typeof gone>(limits.MAX_RENEW_LEASES).fill(gone) };
});

afterEach(() => {
  for (const node of cluster.nodes) expect(node.child, `${node.name} has exited\n${node.log}`).toBeDefined();
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

async function inBatches<T>(count: number, work: (at: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  while (results.length < count) {
    const from = results.length;
    results.push(...(await Promise.all(Array.from({ length: 50 }, (_, at) => work(from + at)))));
  }
  return results;
}

function reasonOf(error: unknown): string {
  return String((error as ServiceError).metadata.get('fencepost-reason')[0] ?? error);
}

function clientAt(node: ProcessNode, options: Partial<ConnectOptions> = {}): Client {
  const client = connect({ endpoints: [node.clientAddress], holder: HOLDER, callTimeoutMs: CALL_MS, ...options });
  onTestFinished(() => client.close());
  return client;
}

describe.each(['leader', 'follower'])('at the %s', (role) => {
  let node: ProcessNode;
  beforeAll(async () => {
    const leader = await cluster.untilLeader();
    node = role === 'leader' ? leader : (cluster.others(leader)[0] ?? expect.fail('no follower'));
  });
  const send = async <T extends Call>(call: T) => (await cluster.call(node, call, CALL_MS)).answer;
  const firstPage = { type: 'list', prefix: 'live/', pageSize: 1_000, after: '', freshness: 'linearizable' } as const;

  it.each(['linearizable', 'local'] as const)('a %s List returns every domain', async (freshness) => {
    const names: string[] = [];
    for await (const { domain } of clientAt(node).list('live/', freshness)) names.push(domain);
    expect(names).toEqual(live.leases.map(({ domain }) => domain).sort());
  });

  it('Renew returns a result for every lease, as a unary call and on a pipeline', async () => {
    const pipeline = openPipelineChannel(node.clientAddress);
    onTestFinished(() => {
      pipeline.close();
    });
    for (const [call, result] of [
      [live, { type: 'live' }],
      [ended, { ended: { note: NOTE } }],
    ] as const) {
      const answer = { results: Array(call.leases.length).fill(result) as unknown };
      expect(await send(call)).toMatchObject(answer);
      expect(await new Promise((done) => pipeline.send(call, CALL_MS, done))).toMatchObject({ answer });
    }
  });

  it.each(['pipelined', 'unary'] as const)('a %s client acquires, watches and ends a lease', async (transport) => {
    const client = clientAt(node, { transport });
    const domain = longest(`${role}/${transport}`);
    const metadata = Object.fromEntries(MANY_PAIRS);
    const ttlMs = limits.MAX_TTL_MS;
    const lease = await client.acquire(domain, { ttlMs, metadata });
    await expect(client.acquire(domain, { ttlMs })).rejects.toMatchObject({ current: { holder: HOLDER, metadata } });
    for await (const { changes } of client.observe(domain, { from: lease.token })) {
      if (changes.length === 0) continue;
      expect(changes).toMatchObject([{ lease: { metadata } }]);
      break;
    }
    expect(await client.forceRelease(domain, lease.token, NOTE)).toBe(true);
    expect(await client.verify(domain, lease.token)).toMatchObject({ ended: { note: NOTE } });
    expect(await client.release(domain, lease.token)).toBe(false);
  });

  it('the maximum number of quotas with the longest prefixes is stored and returned', async () => {
    const prefixQuotas = Array.from({ length: limits.MAX_PREFIX_QUOTAS }, (_, at) => ({
      prefix: longest(`${role}/quota/${at}`),
      leases: limits.MAX_QUOTA,
      waiters: limits.MAX_QUOTA,
    }));
    const { after } = await send({ type: 'changeLimits', change: { prefixQuotas } });
    expect(after.prefixQuotas).toHaveLength(prefixQuotas.length);
  });

  it('Withdraw ends the largest lease, as a unary call and on a pipeline', async () => {
    const pipeline = openPipelineChannel(node.clientAddress);
    onTestFinished(() => {
      pipeline.close();
    });
    const pipelined = (call: Call) => new Promise((done) => pipeline.send(call, CALL_MS, done));
    for (const withdraw of [send, pipelined]) {
      const call = largest(`${role}/withdrawn`, MANY_PAIRS);
      expect(await send(call)).toMatchObject({ outcome: { type: 'granted' } });
      await withdraw({ type: 'withdraw', domain: call.domain, requestId: call.requestId });
      expect(await send(call)).toMatchObject({ outcome: { ended: { reason: 'withdrawn' } } });
    }
  });

  it('status and state hash cover the largest state', async () => {
    await until('the quotas to be applied', async () => {
      const status = await send({ type: 'getStatus' });
      return status.limits?.prefixQuotas.length === limits.MAX_PREFIX_QUOTAS;
    });
    expect((await send({ type: 'getStateHash' })).hash).toMatch(/^[0-9a-f]{16}$/);
  });

  it('member changes with the longest name and address are rejected with a reason', async () => {
    // Leading zeros pad 127.0.0.1 to the maximum address length. No process listens on the port.
    const peerAddress = `127.0.0.${`1:${await freePort()}`.padStart(limits.MAX_ADDRESS_BYTES - 8, '0')}`;
    for (const type of ['add', 'promote', 'remove', 'replace', 'setAddress'] as const) {
      const change = { type, node: LONGEST_NODE, peerAddress };
      const outcome = await send({ type: 'changeMembers', change, force: true }).then(
        ({ members }) => `${members.length} members`,
        reasonOf,
      );
      expect(outcome, type).toMatch(/^(3 members|MEMBER_REFUSED|UNKNOWN_MEMBER)$/);
    }
  });

  it('a leadership transfer to the longest name is rejected with a reason', async () => {
    expect(await send({ type: 'transferLeadership', to: LONGEST_NODE }).catch(reasonOf)).toMatch(
      /^(NOT_A_VOTER|UNKNOWN_MEMBER)$/,
    );
  });

  it.each([
    ['is very long', ' '.repeat(400_000)],
    ['is truncated within a surrogate pair', '😀'.repeat(100)],
  ])('an invalid value whose quotation %s gets a short error', async (_, prefix) => {
    const prefixQuotas = Array(2).fill({ prefix, leases: 1, waiters: 1 }) as [];
    const error: unknown = await send({ type: 'changeLimits', change: { prefixQuotas } }).catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 3, details: expect.stringMatching(/^prefix_quotas.{1,3000}$/su) as string });
  });

  it('a flood of large reads does not make renewals fail', async () => {
    const outcome = (call: Call): Promise<string> =>
      send(call).then(
        () => 'ok',
        (error: unknown) => (String(error).includes('RESOURCE_EXHAUSTED') ? 'rejected' : String(error)),
      );
    const reads = Array.from({ length: 50 }, () => outcome(firstPage));
    const renewals = Array.from({ length: 5 }, () => outcome(live));
    expect(await Promise.all(renewals)).toEqual(Array(5).fill('ok'));
    const outcomes = await Promise.all(reads);
    expect(outcomes).toContain('ok');
    expect(outcomes.filter((each) => each !== 'ok' && each !== 'rejected')).toEqual([]);
  });
});

it('a new leader takes over the largest state, and all nodes have the same hash', async () => {
  const old = await cluster.untilLeader();
  const [target = expect.fail('no follower')] = cluster.others(old);
  const transfer = { type: 'transferLeadership', to: target.name as NodeId } as const;
  expect((await cluster.call(target, transfer, CALL_MS)).answer.leader).toBe(target.name);
  await cluster.untilAllServe();
  expect((await cluster.call(old, live, CALL_MS)).answer.results).toMatchObject(Array(COUNT).fill({ type: 'live' }));
  await until('one hash at every node', async () => {
    const replies = await Promise.all(
      cluster.nodes.map((each) => cluster.call(each, { type: 'getStateHash' }, CALL_MS)),
    );
    return new Set(replies.map(({ answer }) => answer.hash)).size === 1;
  });
});

// This test runs last, because its waiters keep the leader busy.
it('Get returns a lease and a full page of waiters at every node', async () => {
  const leader = await cluster.untilLeader();
  const { domain } = largest('queue');
  await cluster.call(leader, largest('queue'), CALL_MS);
  let waiting = true;
  const waiters = Array.from({ length: SHOWN_WAITERS }, async (_, at) => {
    // One node does not keep so many large calls open.
    const node = cluster.nodes[at % cluster.nodes.length] ?? leader;
    const call = largest('queue', MANY_PAIRS, limits.MAX_WAIT_MS);
    while (waiting) await cluster.call(node, call, CALL_MS);
  });
  // The remaining long polls fail when the cluster stops.
  for (const waiter of waiters) waiter.catch(() => undefined);
  onTestFinished(() => {
    waiting = false;
  });
  await until('a full page of waiters', async () => {
    const list = { type: 'list', prefix: 'queue', pageSize: 1, after: '', freshness: 'local' } as const;
    return (await cluster.call(leader, list, CALL_MS)).answer.domains[0]?.queueLength === SHOWN_WAITERS;
  });
  for (const node of cluster.nodes) {
    const { answer } = await cluster.call(node, { type: 'get', domain, freshness: 'linearizable' }, CALL_MS);
    expect(answer.lease?.metadata).toEqual(ONE_PAIR);
    expect(answer.queueLength).toBe(SHOWN_WAITERS);
    expect(answer.waiters.map(({ metadata }) => metadata.length)).toEqual(Array(SHOWN_WAITERS).fill(MANY_PAIRS.length));
  }
});
