/** Tests that holders can still renew and release their leases during a continuous flood of acquires. */
import { expect, it } from 'vitest';
import type { AcquireCall } from '../../../../src/base/api.js';
import { connect } from '../../../../src/client/index.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { HolderTestbed } from '../leases/holder-process.js';

const TTL_MS = 6_000;
/** Acquires that are open on each node at any time. */
const OPEN = 3_000;
const DOMAINS = 500;

/** How the acquires of the storm ended. */
interface Ends {
  sent: number;
  granted: number;
  held: number;
  /** The acquires that were rejected or got no response, by reason. */
  readonly failed: Map<string, number>;
}

function stormCall(n: number): AcquireCall {
  return acquireOf(`storm/${n % DOMAINS}`, { holder: 'storm' });
}

/** Replaces each finished acquire with a new one until `over()`. Resolves when the last one has finished. */
function storm(channel: Channel, ends: Ends, over: () => boolean): Promise<void> {
  return new Promise((resolve) => {
    let open = 0;
    const ended = (reply: Reply): void => {
      open--;
      count(ends, reply);
      if (!over()) send();
      else if (open === 0) resolve();
    };
    const send = (): void => {
      open++;
      channel.send(stormCall(ends.sent++), 20_000, ended);
    };
    for (let n = 0; n < OPEN; n++) send();
  });
}

function count(ends: Ends, reply: Reply): void {
  if (reply.type === 'answer' && reply.answer.type === 'acquire') {
    if (reply.answer.outcome.type === 'granted') ends.granted++;
    else ends.held++;
    return;
  }
  const why = reply.type === 'failure' ? reply.failure.reason : reply.type;
  ends.failed.set(why, (ends.failed.get(why) ?? 0) + 1);
}

it('holders keep their leases during a flood of acquires, and a release still reaches the next waiter', async () => {
  await using cluster = await ProcessCluster.started();
  await using stage = await HolderTestbed.create();
  const endpoints = cluster.endpoints;
  const admin = connect({ endpoints, holder: 'admin' });
  const domains = ['a', 'b', 'c'].map((name) => `kept/${name}`);
  const holders = domains.map((domain) => stage.start({ endpoints, domain, ttlMs: TTL_MS }));
  const tokens = await Promise.all(holders.map(async (holder) => (await holder.next('held')).token));
  const ends: Ends = { sent: 0, granted: 0, held: 0, failed: new Map() };
  const channels = endpoints.map((address) => openPipelineChannel(address));
  let over = false;
  const storms = Promise.all(channels.map((channel) => storm(channel, ends, () => over)));
  try {
    const since = performance.now();
    await until('two TTLs of storm', () => performance.now() - since > 2 * TTL_MS);
    const lease = await admin.acquire('passed/on', { ttlMs: TTL_MS });
    const next = admin.acquire('passed/on', { ttlMs: TTL_MS, waitMs: 60_000 });
    await until('a waiter', async () => (await admin.get('passed/on')).waiters.length === 1);
    await lease.release();
    expect((await next).token).toBeGreaterThan(lease.token);
  } finally {
    over = true;
    await storms;
    for (const channel of channels) channel.close();
  }
  for (const [at, holder] of holders.entries()) {
    holder.tell({ type: 'look' });
    expect(await holder.next('looked'), domains[at]).toMatchObject({ aborted: false });
    expect((await admin.get(domains[at] ?? '')).lease?.token.toString()).toBe(tokens[at]);
  }
  // The flood was large, and every acquire finished. Failures from overload or a missing leader are allowed.
  const failed = [...ends.failed.values()].reduce((sum, each) => sum + each, 0);
  expect(ends.granted + ends.held + failed).toBe(ends.sent);
  expect(ends.sent).toBeGreaterThan(10 * OPEN);
  expect(ends.granted).toBeGreaterThan(0);
  expect([...ends.failed.keys()]).not.toContain('unexpected');
  expect([...ends.failed.keys()]).not.toContain('INTERNAL');
  await admin.close();
});
