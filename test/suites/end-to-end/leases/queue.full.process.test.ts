/** Tests wait queues on a real cluster: order, node failures, vanished callers, and cancels that race with a grant. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AcquireCall, LeaseRef } from '../../../../src/base/api.js';
import { createRandom, nextInt, type Random } from '../../../../src/base/random.js';
import { type Client, connect } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { HolderTestbed } from './holder-process.js';
import { WatchedClient } from '../../../support/processes/watched-client.js';

const WAIT_MS = 120_000;
/** The TTL of leases that must not expire during a test. */
const LONG_MS = 60_000;
const SHORT_MS = 3_000;
/** A thousand cancels: the concurrent domains, the rounds per domain, and the cancelled waiters per round. */
const DOMAINS = 10;
const ROUNDS = 10;
const GIVEN_UP = 10;

describe('a queue', () => {
  let cluster: ProcessCluster;
  let stage: HolderTestbed;
  let client: Client;
  beforeAll(async () => {
    [cluster, stage] = await Promise.all([ProcessCluster.started(), HolderTestbed.create()]);
    client = connect({ endpoints: cluster.endpoints, holder: 'direct' });
  });
  afterAll(async () => {
    await client.close();
    await stage[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function untilQueued(domain: string, count: number): Promise<void> {
    await until(`${count} to wait for ${domain}`, async () => (await client.get(domain)).queueLength === count);
  }

  /** Waits until the domain has no holder and no waiter. */
  async function untilFree(domain: string): Promise<void> {
    await until(`${domain} to be free`, async () => {
      const { lease, queueLength } = await client.get(domain);
      return lease === undefined && queueLength === 0;
    });
  }

  it('of twenty waiters is served in order, with a handoff at each release', async () => {
    const before = await cluster.status(await cluster.untilLeader());
    const first = await client.acquire('chain', { ttlMs: LONG_MS });
    const order: number[] = [];
    const tokens: number[] = [];
    const chain: Promise<void>[] = [];
    for (let at = 1; at <= 20; at++) {
      const passOn = async (): Promise<void> => {
        const lease = await waitInOneCall('chain', at);
        order.push(at);
        tokens.push(lease.token);
        await cluster.callUntilSuccess(nodeOf(at), { type: 'release', lease });
      };
      chain.push(passOn());
      await untilQueued('chain', at);
    }
    await first.release();
    await Promise.all(chain);
    expect(order).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
    await untilFree('chain');
    // The entry that frees the domain also grants it, so tokens are consecutive unless the leader changed.
    const { term } = await cluster.status(await cluster.untilLeader());
    const steps = tokens.slice(1).map((token, at) => token - (tokens[at] ?? 0));
    expect(steps.filter((step) => step !== 1).length).toBeLessThanOrEqual(term - before.term);
  });

  const nodeOf = (at: number): ProcessNode => cluster.node(at % cluster.nodes.length);

  /** Waits with long polls of 20 s. A caller between two calls may be skipped, which would make the order uncertain. */
  async function waitInOneCall(domain: string, at: number): Promise<LeaseRef> {
    const call = acquireOf(domain, { holder: `caller ${at}`, ttlMs: LONG_MS, waitMs: WAIT_MS });
    for (;;) {
      const { outcome } = (await cluster.callUntilSuccess(nodeOf(at), call)).answer;
      if (outcome.type === 'granted') return { domain: outcome.lease.domain, token: outcome.lease.token };
      expect(outcome.type).toBe('queued');
    }
  }

  describe.concurrent('abandoned by its callers', () => {
    it('drops waiters whose connections closed or stopped responding', async () => {
      const holder = await client.acquire('vanish', { ttlMs: LONG_MS });
      const killed = stage.start({ endpoints: cluster.endpoints, domain: 'vanish', ttlMs: LONG_MS, waitMs: WAIT_MS });
      await untilQueued('vanish', 1);
      await using silent = await WatchedClient.of(cluster.nodes, { holder: 'silent' });
      const given = silent.client.acquire('vanish', { ttlMs: LONG_MS, waitMs: WAIT_MS }).catch(String);
      await untilQueued('vanish', 2);
      const next = client.acquire('vanish', { ttlMs: LONG_MS, waitMs: WAIT_MS });
      await untilQueued('vanish', 3);
      await killed.kill();
      silent.partition();
      await untilQueued('vanish', 1);
      expect((await client.get('vanish')).waiters).toMatchObject([{ holder: 'direct' }]);
      await holder.release();
      const lease = await next;
      // No other caller held the domain in between.
      expect(await client.verify('vanish', holder.token)).toMatchObject({
        ended: { reason: 'released', currentToken: lease.token },
      });
      await lease.release();
      await untilFree('vanish');
      await silent.client.close();
      expect(await given).toContain('closed');
    });

    it('grants the domain to the next waiter when the lease of a killed holder expires', async () => {
      const vanishing = stage.start({ endpoints: cluster.endpoints, domain: 'orphan', ttlMs: SHORT_MS });
      const { token } = await vanishing.next('held');
      const next = client.acquire('orphan', { ttlMs: LONG_MS, waitMs: WAIT_MS });
      await untilQueued('orphan', 1);
      await vanishing.kill();
      const lease = await next;
      expect(await client.verify('orphan', BigInt(token))).toMatchObject({ ended: { reason: 'expired' } });
      await lease.release();
      await untilFree('orphan');
    });

    it('has no leftover lease or waiter after a thousand cancels that race with the grant', async () => {
      await using watched = await WatchedClient.of(cluster.nodes, { callTimeoutMs: 60_000 });
      const random = createRandom(20_261_202);
      const domains = Array.from({ length: DOMAINS }, (_, at) => `cancel/${at}`);
      const cancelled = (
        await Promise.all(domains.map((domain) => cancelInTheMoment(watched.client, domain, random)))
      ).reduce((sum, count) => sum + count);
      // The client's background withdrawals and releases must finish.
      await until('all leases and waiters to be gone', async () => (await namesBelow('cancel/')).length === 0);
      // No request id is still queued or could be granted.
      const calls = new Map(watched.callsOf('acquire').map(({ call }) => [call.requestId, call]));
      const ends: string[] = [];
      for (const batch of batches([...calls.values()], 100)) ends.push(...(await Promise.all(batch.map(endOf))));
      expect(ends.filter((end) => end === 'open')).toEqual([]);
      expect(await namesBelow('cancel/')).toEqual([]);
      // Only cancelled requests were withdrawn. Some had been granted and some had not, so the race did occur.
      const withdrawn = ends.filter((end) => end === 'withdrawn' || end === 'withdrawn after its grant');
      expect(withdrawn.length).toBeLessThanOrEqual(cancelled);
      expect(new Set(withdrawn).size).toBe(2);
    });
  });

  /** Returns the domains that have a holder or a waiter. */
  async function namesBelow(prefix: string): Promise<string[]> {
    const names: string[] = [];
    for await (const { domain } of client.list(prefix)) names.push(domain);
    return names;
  }

  /** Repeats an acquire with its request id. Returns the reason why the request ended, or 'open'. */
  async function endOf(call: AcquireCall): Promise<string> {
    const { outcome } = (await cluster.callUntilSuccess(nodeOf(0), call)).answer;
    if (outcome.type !== 'ended') return 'open';
    const { reason, lease } = outcome.ended;
    return reason === 'withdrawn' && lease !== undefined ? 'withdrawn after its grant' : reason;
  }

  it.each(['a follower', 'the leader'])(
    "keeps a waiter's position when its node, %s, is killed and it retries at another",
    async (which) => {
      await cluster.untilAllServe();
      const leader = await cluster.untilLeader();
      const followers = cluster.others(leader);
      const nodes = which === 'the leader' ? [leader, ...followers] : followers;
      const domain = `attached/${nodes.length}`;
      const holder = await client.acquire(domain, { ttlMs: LONG_MS });
      await using watched = await WatchedClient.of(nodes, { holder: 'called a dead node', fixedRandom: 0 });
      const waiting = watched.client.acquire(domain, { ttlMs: LONG_MS, waitMs: WAIT_MS });
      await untilQueued(domain, 1);
      const behind = client.acquire(domain, { ttlMs: LONG_MS, waitMs: WAIT_MS });
      await untilQueued(domain, 2);
      const calledAt = (): string | undefined => watched.callsOf('acquire').at(-1)?.endpoint;
      const called = calledAt();
      const victim = nodes[watched.proxies.findIndex(({ address }) => address === called)];
      if (victim === undefined) throw new Error(`${called ?? 'nobody'} was called`);
      expect(victim === leader).toBe(which === 'the leader');
      await cluster.kill(victim);
      await until('a call at another node', () => calledAt() !== called);
      expect((await client.get(domain)).waiters).toMatchObject([
        { holder: 'called a dead node' },
        { holder: 'direct' },
      ]);
      // Either waiter may get the lease first, depending on which one has a call open at the release.
      const other = behind.then((lease) => lease.release());
      await holder.release();
      const lease = await waiting;
      expect(lease.isHeld()).toBe(true);
      expect(new Set(watched.callsOf('acquire').map(({ call }) => call.requestId)).size).toBe(1);
      await lease.release();
      await other;
      await untilFree(domain);
      cluster.start(victim);
    },
  );
});

/**
 * In each round, cancels waiters at about the moment of their grant. The waiter behind them must still get the domain.
 * Returns the number of waiters that were cancelled before their client had the lease.
 */
async function cancelInTheMoment(client: Client, domain: string, random: Random): Promise<number> {
  const patient = { ttlMs: LONG_MS, waitMs: WAIT_MS };
  let holder = await client.acquire(domain, patient);
  let cancelled = 0;
  const giveUp = async (abort: AbortController): Promise<void> => {
    try {
      await (await client.acquire(domain, { ...patient, signal: abort.signal })).release();
    } catch (error) {
      expect(error).toMatchObject({ code: 'ABORTED' });
      cancelled++;
    }
  };
  for (let round = 0; round < ROUNDS; round++) {
    const aborts = Array.from({ length: GIVEN_UP }, () => new AbortController());
    const givenUp = aborts.map(giveUp);
    await until('the waiters', async () => (await client.get(domain)).queueLength === GIVEN_UP);
    const next = client.acquire(domain, patient);
    // The first cancel races with the release. The others race with the handoffs along the queue.
    if (nextInt(random, 0, 1) === 0) {
      aborts[0]?.abort();
      // The client withdraws in the background, so without a pause the release would nearly always be sent first.
      await sleep(nextInt(random, 0, 5));
    }
    const released = holder.release();
    for (const abort of aborts) {
      abort.abort();
      await sleep(nextInt(random, 0, 5));
    }
    await Promise.all([released, ...givenUp]);
    holder = await next;
  }
  await holder.release();
  return cancelled;
}

function batches<T>(all: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size));
}
