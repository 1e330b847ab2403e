/**
 * Tests holders that cannot reach the cluster because of a partition, a paused process or a blocked event loop. Also
 * tests new clients that start with an unresponsive endpoint.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Reading } from '../../../../src/client/clock.js';
import { type Client, connect, type Lease, LeaseLostError } from '../../../../src/client/index.js';
import { safeMs } from '../../../../src/client/lease/deadline.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { HolderTestbed, type Written } from './holder-process.js';
import { WatchedClient } from '../../../support/processes/watched-client.js';

const TTL_MS = 3_000;
const WAIT_MS = 60_000;

/** Returns the longest elapsed time of the three clocks, which differ because they are read one after another. */
function elapsedMs(from: Reading, to: Reading): number {
  const clocks = ['monotonicMs', 'uptimeMs', 'wallMs'] as const;
  return Math.max(...clocks.map((clock) => to[clock] - from[clock]));
}

/** No test here harms a node, so all of them share one cluster. */
describe.concurrent('a client', () => {
  let cluster: ProcessCluster;
  let stage: HolderTestbed;
  let rival: Client;
  beforeAll(async () => {
    [cluster, stage] = await Promise.all([ProcessCluster.started(), HolderTestbed.create()]);
    rival = connect({ endpoints: cluster.endpoints, holder: 'rival' });
  });
  afterAll(async () => {
    await rival.close();
    await stage[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  /** The rival begins its tenure at the resource. */
  async function open({ domain, token, cluster: name, incarnation }: Lease): Promise<Written> {
    const body = JSON.stringify({ domain, token: token.toString(), cluster: name, incarnation });
    const response = await fetch(`${stage.resource}/open`, { method: 'POST', body });
    return ((await response.json()) as { status: Written }).status;
  }

  it('in a partition schedules the loss of its lease no later than the end of the TTL', async () => {
    await using holder = await WatchedClient.of(cluster.nodes);
    const lease = await holder.client.acquire('silent', { ttlMs: TTL_MS });
    const looksBefore: number[] = [];
    lease.signal.addEventListener('abort', () => looksBefore.push(holder.clockReads.length));
    const renewed = (): boolean => holder.callsOf('renew').some(({ reply }) => reply?.type === 'answer');
    await until('a renewal', () => renewed() || lease.signal.aborted);
    holder.partition();
    await until('the loss', () => lease.signal.aborted);
    expect(lease.signal.reason).toMatchObject({ code: 'LEASE_LOST', domain: 'silent', ended: undefined });
    expect(lease.signal.reason).toBeInstanceOf(LeaseLostError);
    // The machine decides when the clocks are read. The client decides only when the reading is scheduled.
    expect(looksBefore).toHaveLength(1);
    const since = holder.confirmedAt(lease);
    const over = holder.clockReads
      .slice(0, looksBefore[0])
      .find(({ read }) => elapsedMs(since, read) >= safeMs(TTL_MS));
    expect(over?.plannedMs).toBeLessThanOrEqual(since.monotonicMs + TTL_MS);
  });

  it('in a partition no longer holds its lease once another client has it, even if no timer has run', async () => {
    await using holder = await WatchedClient.of(cluster.nodes);
    const lease = await holder.client.acquire('passed-on', { ttlMs: TTL_MS });
    holder.partition();
    const next = await rival.acquire('passed-on', { waitMs: WAIT_MS });
    // This check is synchronous, so no timer of the client has run since the grant.
    expect(lease.isHeld()).toBe(false);
    expect(lease.state).toBe('lost');
    expect(next.token).toBeGreaterThan(lease.token);
    await next.release();
  });

  it('that was paused past its TTL sees the loss at its first check, and the guard rejects it', async () => {
    const holder = stage.start({ endpoints: cluster.endpoints, domain: 'stopped', ttlMs: TTL_MS });
    const held = await holder.next('held');
    expect(held.written).toBe('applied');
    holder.signal('SIGSTOP');
    const next = await rival.acquire('stopped', { waitMs: WAIT_MS });
    expect(await open(next)).toBe('applied');
    // Signals are asynchronous. Only the rival's grant proves that the holder is paused.
    const stoppedAt = performance.now();
    await until('a stop of more than the TTL', () => performance.now() - stoppedAt > TTL_MS);
    holder.signal('SIGCONT');
    const woken = await holder.next('woken');
    expect(woken.stoodStillMs).toBeGreaterThan(TTL_MS);
    expect(woken).toMatchObject({ held: false, state: 'lost', aborted: true, written: 'stale' });
    expect(next.token).toBeGreaterThan(BigInt(held.token));
    await next.release();
  });

  it('whose event loop was blocked for two TTLs sees the loss at once, and the guard rejects it', async () => {
    const holder = stage.start({ endpoints: cluster.endpoints, domain: 'blocked', ttlMs: TTL_MS });
    const held = await holder.next('held');
    expect(held.written).toBe('applied');
    const flag = join(stage.home, 'opened');
    holder.tell({ type: 'block', ms: 2 * TTL_MS, until: flag });
    const next = await rival.acquire('blocked', { waitMs: WAIT_MS });
    expect(await open(next)).toBe('applied');
    await writeFile(flag, '');
    const woken = await holder.next('woken');
    expect(woken.stoodStillMs).toBeGreaterThanOrEqual(2 * TTL_MS);
    expect(woken).toMatchObject({ held: false, state: 'lost', aborted: true, written: 'stale' });
    await next.release();
  });

  it('moves on from an endpoint that accepts connections but does not respond', async () => {
    await using client = await WatchedClient.of(cluster.nodes, { fixedRandom: 0 });
    const [first] = client.proxies;
    first?.silence();
    const lease = await client.client.acquire('elsewhere');
    expect(lease.signal.aborted).toBe(false);
    expect(first?.accepted).toBeGreaterThan(0);
    expect(client.calls[0]?.endpoint).toBe(first?.address);
    const answering = client.calls.filter(({ reply }) => reply?.type === 'answer').map(({ endpoint }) => endpoint);
    expect(answering.length).toBeGreaterThan(0);
    expect(answering).not.toContain(first?.address);
    await lease.release();
  });

  it('that is new acquires a hundred leases at once', async () => {
    await using client = await WatchedClient.of(cluster.nodes);
    const names = Array.from({ length: 100 }, (_, at) => `first/${at}`);
    const leases = await Promise.all(names.map((name) => client.client.acquire(name)));
    expect(leases.map(({ domain }) => domain)).toEqual(names);
    expect(new Set(leases.map(({ token }) => token)).size).toBe(100);
    expect(leases.every((lease) => lease.isHeld())).toBe(true);
    // Every acquire carries a revision that this client had already seen.
    const acquires = client.callsOf('acquire');
    expect(acquires.every(({ call }) => call.seenRevision > 0)).toBe(true);
    await Promise.all(leases.map((lease) => lease.release()));
  });
});
