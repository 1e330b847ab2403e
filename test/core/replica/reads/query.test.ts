/** Sorted and filtered Lists, and their deadlock marks. All times are virtual. */
import { assert, describe, expect, it } from 'vitest';
import type { AcquireCall, ListAnswer, ListCall } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import type { ListQuery } from '../../../../src/base/list-query.js';
import { MAX_SCANNED_NAMES } from '../../../../src/core/replica/reads/query.js';
import { MAX_SCANS } from '../../../../src/core/replica/reads/scans.js';
import type { ClusterSettings } from '../../../support/cluster-node.js';
import type { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquireOf, granted, refOf, responseOf } from '../helpers.js';
import { scene, TTL_MS, wait } from '../waiters/kit.js';

const ALL: ListQuery = { sort: undefined, waiting: false, possibleDeadlock: false, principal: '' };
const LIST: ListCall = { type: 'list', prefix: '', pageSize: 100, after: '', freshness: 'linearizable' };
const TERMS: Record<string, Partial<AcquireCall>> = {
  pool: { slots: 2 },
  shards: { metadata: Object.entries({ member: 'id', shards: '1' }) },
};

/** Runs steps such as `A holds x, B reads y, B awaits x`. */
async function staged(script: string, settings: ClusterSettings = {}) {
  const made = await scene(settings);
  const { cluster, leader } = made;
  for (const step of script.split(', ')) {
    const [holder = '', verb, name = ''] = step.split(' ');
    const terms = { domain: name as Domain, holder, ttlMs: TTL_MS, ...TERMS[name.replace(/.*\//, '')] };
    if (verb === 'awaits') await wait(cluster, leader, holder, terms);
    else await granted(cluster, leader, acquireOf(name, { ...terms, ...(verb === 'reads' && { shared: true }) }));
    await cluster.run(10);
  }
  return made;
}

async function pages(cluster: MemoryCluster, query: Partial<ListQuery>, more: Partial<ListCall> = {}) {
  const found: ListAnswer[] = [];
  do {
    const call = { ...LIST, after: found.at(-1)?.next ?? '', query: { ...ALL, ...query }, ...more };
    const answer = responseOf(await cluster.answered(cluster.call(await cluster.untilLeader(), call)));
    assert(answer.type === 'list');
    found.push(answer);
  } while (found.at(-1)?.next !== '');
  return found;
}

async function names(...args: Parameters<typeof pages>): Promise<string> {
  return (await pages(...args)).flatMap(({ domains }) => domains.map(({ domain }) => domain)).join(' ');
}

const QUEUES = 'A holds z, A holds w, A holds x, A holds y, B awaits y, B awaits x, B awaits z, C awaits z';

it('sorts, filters and pages', async () => {
  const { cluster, leader } = await staged(QUEUES);
  expect(await names(cluster, { sort: 'age' })).toBe('z w x y');
  expect(await names(cluster, { sort: 'wait' })).toBe('y x z');
  expect(await names(cluster, { sort: 'queue' })).toBe('z x y');
  expect(await pages(cluster, { sort: 'age' }, { pageSize: 1 })).toMatchObject([
    { domains: [{ domain: 'z' }], scan: { truncated: true } },
  ]);
  expect(await names(cluster, {}, { pageSize: 1 })).toBe('w x y z');
  expect(await names(cluster, { waiting: true }, { pageSize: 2 })).toBe('x y z');
  const [lease] = cluster.replica(leader).context.lease.leases.values();
  expect(await names(cluster, { principal: lease?.principal ?? 'none' }, { pageSize: 3 })).toBe('w x y z');
  expect(await names(cluster, { principal: 'token:other' })).toBe('');
});

it('misses no domain at the byte budget of a page', async () => {
  const { cluster } = await staged(QUEUES, { options: { maxPageBytes: 400 } });
  expect(await names(cluster, { waiting: true })).toBe('x y z');
  expect(await pages(cluster, { sort: 'wait' })).toMatchObject([{ scan: { truncated: true } }]);
});

it('keeps ages and waits through a leader change', async () => {
  const { cluster, leader } = await staged('A holds x, B awaits x');
  const { lease, details } = (await pages(cluster, {}))[0]?.domains[0] ?? {};
  expect(details?.waitingSinceUnixMs).toBeGreaterThan(lease?.grantedAtUnixMs ?? Infinity);
  cluster.kill(leader);
  expect(await pages(cluster, {})).toMatchObject([{ domains: [{ lease, details }] }]);
});

it('ends a page after a bounded range of names', async () => {
  const { cluster, leader } = await staged('A holds z');
  // A scan skips a name without a record, and real grants would take seconds.
  for (let at = 0; at < MAX_SCANNED_NAMES; at++) cluster.replica(leader).context.lease.names.add(`d${at}` as Domain);
  expect(await pages(cluster, { sort: 'age' })).toMatchObject([{ domains: [] }, { domains: [{ domain: 'z' }] }]);
});

it.each(['linearizable', 'local'] as const)('limits %s scans, and lets a renewal pass them', async (freshness) => {
  const { cluster, leader } = await staged(QUEUES, { options: { stepBudget: 1_000 } });
  const lease = await granted(cluster, leader, acquireOf('renewed'));
  const scans = Array.from({ length: 2 * MAX_SCANS }, () => cluster.call(leader, { ...LIST, freshness, query: ALL }));
  await cluster.answered(cluster.call(leader, { type: 'renew', leases: [refOf(lease)] }));
  expect(scans.filter(({ result }) => result === undefined).length).toBeGreaterThan(MAX_SCANS / 2);
  await cluster.until('all results', () => scans.every(({ result }) => result !== undefined));
  const outcomes = scans.map(({ result }) => (result?.type === 'failure' ? result.failure.reason : result?.type));
  expect(new Set(outcomes)).toEqual(new Set(['answer', 'OVERLOADED']));
});

describe('a possible deadlock', () => {
  const CYCLE = 'A holds x, B holds y, A awaits y, B awaits x';

  it.each([
    ['two holders', CYCLE, 'x y'],
    ['three holders', 'A holds x, B holds y, C holds z, A awaits y, B awaits z, C awaits x', 'x y z'],
    ['a holder behind a cycle', `${CYCLE}, C holds z, C awaits x, D awaits z`, 'x y'],
    ['readers that want to write', 'A reads x, B reads x, A awaits x, B awaits x', 'x'],
    ['a blocked semaphore', 'A holds pool, B holds pool, C holds x, A awaits x, B awaits x, C awaits pool', 'pool x'],
    ['a semaphore with a working holder', 'A holds pool, B holds pool, C holds x, A awaits x, C awaits pool', ''],
    ['a busy pool', 'A holds pool, B holds pool, A awaits pool, B awaits pool', ''],
    ['a chain', 'A holds x, B holds y, B awaits x, C awaits y', ''],
    ['tasks of one process', 'A holds x, A reads y, A awaits y, A awaits x', ''],
    ['standbys of two elections', 'A holds x, B awaits x, B holds y, A awaits y', ''],
    ['workers of two groups', 'A holds g/shards, B holds h/shards, A awaits h/shards, B awaits g/shards', ''],
  ])('among %s', async (_, script, marked) => {
    const { cluster } = await staged(script);
    expect(await names(cluster, { possibleDeadlock: true })).toBe('');
    await cluster.run(6_000);
    expect(await names(cluster, { possibleDeadlock: true })).toBe(marked);
  });

  it('is still searched for after its caller has given up', async () => {
    const { cluster, leader } = await staged(CYCLE, { options: { stepBudget: 8 } });
    await cluster.run(6_000);
    const { reads } = cluster.replica(leader).context;
    const call = cluster.call(leader, { ...LIST, query: ALL });
    await cluster.until('the search', () => reads.deadlockSearch !== undefined);
    cluster.cancel(call);
    await cluster.until('its end', () => reads.deadlockSearch === undefined);
    expect(reads.deadlocks.found.size).toBe(2);
  });

  it('names no domain outside the prefix', async () => {
    const { cluster } = await staged(CYCLE);
    await cluster.run(6_000);
    expect((await pages(cluster, {}))[0]?.domains.map(({ details }) => details?.holderWaitsFor)).toEqual(['y', 'x']);
    for (const query of [{}, { waiting: true }, { possibleDeadlock: true }])
      expect(await pages(cluster, query, { prefix: 'x' })).toMatchObject([
        { domains: [{ details: { possibleDeadlock: true, holderWaitsFor: '' } }] },
      ]);
  });
});
