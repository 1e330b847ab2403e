/** Tests clock jumps in a client in this process, in a client in its own process, and in the nodes. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Client, connect, type Lease } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { type HolderProcess, HolderTestbed } from './holder-process.js';
import { WatchedClient } from '../../../support/processes/watched-client.js';

const HOUR_MS = 3_600_000;
const WAIT_MS = 60_000;
/** The TTL of leases that must not be lost. It gives a busy machine time to renew. */
const LONG_MS = 20_000;
const SHORT_MS = 3_000;

/** No test here harms a node, so all of them share one cluster. */
describe.concurrent('a holder whose wall clock jumps', () => {
  let cluster: ProcessCluster;
  let rival: Client;
  beforeAll(async () => {
    cluster = await ProcessCluster.started();
    rival = connect({ endpoints: cluster.endpoints, holder: 'rival' });
  });
  afterAll(async () => {
    await rival.close();
    await cluster[Symbol.asyncDispose]();
  });

  /** Waits until a call sent from now on has confirmed the lease. */
  async function untilConfirmed(watched: WatchedClient, lease: Lease): Promise<void> {
    const since = watched.last.monotonicMs;
    const confirmed = (): boolean => lease.isHeld() && watched.confirmedAt(lease).monotonicMs > since;
    await until('a renewal after the jump', () => lease.signal.aborted || confirmed());
    expect(lease.signal.aborted, String(lease.signal.reason)).toBe(false);
  }

  it('back by an hour, then by many small steps, keeps its lease', async () => {
    await using watched = await WatchedClient.of(cluster.nodes);
    const lease = await watched.client.acquire('back', { ttlMs: LONG_MS });
    for (const stepMs of [HOUR_MS, ...Array.from({ length: 20 }, () => LONG_MS / 10)]) {
      watched.offset.wallMs -= stepMs;
      expect(['held', 'jeopardy']).toContain(lease.state);
    }
    // A jump of this size makes the client distrust its clocks, so it renews before it reports `held` again.
    expect(lease.state).toBe('jeopardy');
    await untilConfirmed(watched, lease);
    expect((await rival.get('back')).lease?.token).toBe(lease.token);
  });

  it('forward by less than the remaining time keeps its lease', async () => {
    await using watched = await WatchedClient.of(cluster.nodes);
    const lease = await watched.client.acquire('forward', { ttlMs: LONG_MS });
    for (const part of [0.1, 0.6]) {
      expect(lease.isHeld()).toBe(true);
      watched.offset.wallMs += part * (watched.safeUntilMs(lease) - watched.last.monotonicMs);
      expect(['held', 'jeopardy']).toContain(lease.state);
      await untilConfirmed(watched, lease);
    }
    expect((await rival.get('forward')).lease?.token).toBe(lease.token);
  });

  it('forward past the deadline loses its lease at the next check, and releases it', async () => {
    await using watched = await WatchedClient.of(cluster.nodes);
    const [lease, unseen] = await Promise.all(
      ['past', 'past/unseen'].map((domain) => watched.client.acquire(domain, { ttlMs: LONG_MS })),
    );
    if (lease === undefined || unseen === undefined) throw new Error('two leases expected');
    expect(lease.isHeld()).toBe(true);
    // The extra 10 ms cover the wall clock's rounding to whole milliseconds.
    watched.offset.wallMs += watched.safeUntilMs(lease) - watched.last.monotonicMs + 10;
    expect(lease.isHeld()).toBe(false);
    expect(lease.state).toBe('lost');
    expect(lease.signal.reason).toMatchObject({ code: 'LEASE_LOST', ended: undefined });
    // The client also detects the loss of a lease that the application never checks.
    watched.offset.wallMs += LONG_MS;
    await until('the loss', () => unseen.signal.aborted);
    // The next holder need not wait for the TTL.
    for (const { domain, token } of [lease, unseen]) {
      const next = await rival.acquire(domain, { ttlMs: LONG_MS, waitMs: WAIT_MS });
      expect(await rival.verify(domain, token)).toMatchObject({ current: false, ended: { reason: 'released' } });
      await next.release();
    }
    // A later jump back does not revive the lease.
    watched.offset.wallMs -= HOUR_MS;
    expect(lease.state).toBe('lost');
  });

  it('back while its machine is suspended loses its lease at the next check', async () => {
    await using watched = await WatchedClient.of(cluster.nodes);
    const lease = await watched.client.acquire('suspended', { ttlMs: LONG_MS });
    expect(lease.isHeld()).toBe(true);
    // Only the uptime reveals the suspension, because a time service set the wall clock back at the same moment.
    watched.offset.uptimeMs += LONG_MS;
    watched.offset.wallMs -= HOUR_MS;
    expect(lease.state).toBe('lost');
  });

  it('back repeatedly during a partition never holds its lease past the TTL', async () => {
    await using watched = await WatchedClient.of(cluster.nodes);
    const lease = await watched.client.acquire('again', { ttlMs: SHORT_MS });
    watched.partition();
    const next = rival.acquire('again', { ttlMs: LONG_MS, waitMs: WAIT_MS }).then((granted) => ({
      granted,
      // This check is synchronous, so no timer of the client has run since the grant.
      heldStill: lease.isHeld(),
    }));
    const untilMs = watched.confirmedAt(lease).monotonicMs + SHORT_MS;
    const late: number[] = [];
    // The steps add up to more than the cluster's margin after the deadline, but too little to cause jeopardy.
    let backMs = 0;
    while (!lease.signal.aborted) {
      const stepMs = backMs < SHORT_MS / 4 ? 50 : 0;
      backMs += stepMs;
      watched.offset.wallMs -= stepMs;
      if (lease.isHeld() && watched.last.monotonicMs >= untilMs) late.push(watched.last.monotonicMs);
      await sleep(7);
    }
    expect(late).toEqual([]);
    expect(lease.state).toBe('lost');
    const { granted, heldStill } = await next;
    expect(heldStill).toBe(false);
    await granted.release();
  });
});

const FAKETIME = ['x86_64', 'aarch64']
  .map((machine) => `/usr/lib/${machine}-linux-gnu/faketime/libfaketime.so.1`)
  .find((path) => existsSync(path));

/** Returns an environment in which the wall clock follows the offset in `file`. The monotonic clock is unaffected. */
function clockFrom(file: string): Readonly<Record<string, string>> {
  return {
    LD_PRELOAD: FAKETIME ?? '',
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

describe.skipIf(FAKETIME === undefined)('a wall clock jump in a whole process (needs libfaketime)', () => {
  let stage: HolderTestbed;
  beforeAll(async () => {
    stage = await HolderTestbed.create();
  });
  afterAll(async () => {
    await stage[Symbol.asyncDispose]();
  });

  /** Waits until the holder's wall clock is offset from ours by about `ms`, and returns its lease's state. */
  async function looked(
    holder: HolderProcess,
    ms: number,
  ): Promise<{ readonly state: string; readonly aborted: boolean }> {
    for (;;) {
      holder.tell({ type: 'look' });
      const { wallMs, state, aborted } = await holder.next('looked');
      if (Math.abs(wallMs - Date.now() - ms) < Math.abs(ms) / 2) return { state, aborted };
      await sleep(50);
    }
  }

  it('ends a lease only if the holder jumps past its deadline, and not if the nodes jump', async () => {
    await using cluster = await ProcessCluster.create({
      environment: Object.fromEntries(['n1', 'n2', 'n3'].map((name) => [name, clockFrom(join(stage.home, name))])),
    });
    for (const { name } of cluster.nodes) await writeFile(join(stage.home, name), '+0');
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.untilLeader();
    await using client = connect({ endpoints: cluster.endpoints });
    const kept = await client.acquire('nodes', { ttlMs: LONG_MS });

    const clock = join(stage.home, 'holder');
    await writeFile(clock, '+0');
    const holder = stage.start({ endpoints: client.endpoints, domain: 'process', ttlMs: LONG_MS }, clockFrom(clock));
    const { token } = await holder.next('held');
    await writeFile(clock, '-3600');
    expect((await looked(holder, -HOUR_MS)).aborted).toBe(false);
    await until('the doubt to be over', async () => (await looked(holder, -HOUR_MS)).state === 'held');
    expect((await client.get('process')).lease?.token).toBe(BigInt(token));
    await writeFile(clock, '+3600');
    expect(await looked(holder, HOUR_MS)).toEqual({ state: 'lost', aborted: true });
    const next = await client.acquire('process', { ttlMs: LONG_MS, waitMs: WAIT_MS });
    expect(await client.verify('process', BigInt(token))).toMatchObject({ ended: { reason: 'released' } });
    await next.release();

    for (const seconds of ['+7200', '-7200']) {
      for (const { name } of cluster.nodes) await writeFile(join(stage.home, name), seconds);
      const jumpMs = Number(seconds) * 1_000;
      await until('the leader to live at another time', async () => {
        const probe = await client.acquire(`probe${seconds}`);
        await probe.release();
        return Math.abs(probe.grantedAt.getTime() - Date.now() - jumpMs) < HOUR_MS;
      });
      expect(await client.renew('nodes', kept.token)).toMatchObject({ current: true });
    }
    expect(kept.signal.aborted).toBe(false);
  });
});
