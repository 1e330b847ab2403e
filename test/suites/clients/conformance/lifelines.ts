/** The scenarios in which a client replaces its lifeline, and must not look dead meanwhile. */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { LIFELINE_OPEN_MS } from '../../../../src/base/protocol-times.js';
import { connect } from '../../../../src/client/index.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { Adapter, granted } from './adapter.js';
import { LifelineRelay } from './lifeline-relay.js';
import type { Subject } from './stage.js';
import { witness } from './takeover.js';

const GRACE_MS = 3_000;
const MAX_OPEN_ATTEMPTS = 4;
const LIMIT = { limitMs: 60_000 };

interface Scene {
  readonly adapter: Adapter;
  readonly relay: LifelineRelay;
  readonly hasHttp2: boolean;
  readonly acquire: () => Promise<void>;
}

async function untilOneConfirmed({ adapter, relay }: Scene): Promise<void> {
  const isSettled = () => relay.open.length === 1 && relay.open.every((each) => relay.confirmed.has(each));
  await adapter.until('a single, confirmed attempt', isSettled, LIMIT);
}

async function neverConfirmed({ adapter, relay, acquire }: Scene): Promise<void> {
  relay.withholdFrom(1);
  await acquire();
  await adapter.until('the last attempt', () => relay.attempts.length >= MAX_OPEN_ATTEMPTS, LIMIT);
  await adapter.until('the warning', () => adapter.stderr.includes('proxy buffers'), LIMIT);
  // A further attempt would be due by then.
  await sleep(2 * LIFELINE_OPEN_MS);
  expect([relay.attempts.length, relay.open.length]).toEqual([MAX_OPEN_ATTEMPTS, MAX_OPEN_ATTEMPTS]);
  expect(adapter.stderr.match(/proxy buffers/g)).toHaveLength(1);
}

/** Waits for the next attempt, which gets no message. */
async function expectOverlap({ adapter, relay }: Scene): Promise<void> {
  const [old] = relay.open;
  const before = relay.attempts.length;
  await adapter.until('the next attempt', () => relay.attempts.length > before, LIMIT);
  await sleep(1_000);
  expect(old?.closed, 'the old stream must stay open').toBe(false);
}

async function fallsSilent(scene: Scene): Promise<void> {
  await scene.acquire();
  await untilOneConfirmed(scene);
  scene.relay.withholdFrom(1);
  await expectOverlap(scene);
}

async function proxyReloads(scene: Scene): Promise<void> {
  const { relay, adapter } = scene;
  await scene.acquire();
  await untilOneConfirmed(scene);
  const before = relay.attempts.length;
  if (scene.hasHttp2) {
    relay.withholdFrom(before + 1);
    relay.sendGoAway();
    await expectOverlap(scene);
  } else {
    // HTTP/1.1 gives no notice, so the old worker just ends.
    for (const socket of relay.open) socket.destroy();
    await adapter.until('the next attempt', () => relay.attempts.length > before, LIMIT);
  }
}

export const LIFELINE_FAULTS = [
  { rule: 'a lifeline moves when its proxy reloads', fault: proxyReloads, full: false },
  { rule: 'unconfirmed attempts stay open, are bounded and warn once', fault: neverConfirmed, full: false },
  { rule: 'a silent stream stays open beside the next attempt', fault: fallsSilent, full: true },
];

/** After the fault, the holder must still have its lease, and a lifeline that reports its death. */
export async function outlast(
  fault: (scene: Scene) => Promise<void>,
  cluster: ProcessCluster,
  { command, port }: Subject,
): Promise<void> {
  const node = cluster.node();
  const domain = `conformance/${randomUUID()}`;
  using relay = await LifelineRelay.start(Number(node[port].split(':')[1]), node.name);
  await using observer = connect({ endpoints: cluster.endpoints });
  await using adapter = await Adapter.start(command, [relay.address], {});
  await witness(relay.route, cluster);
  const acquire = async (): Promise<void> => {
    await granted(adapter.send('acquire', { domain, ttlMs: 300_000, waitMs: 0, crashGraceMs: GRACE_MS }));
  };
  const scene = { adapter, relay, acquire, hasHttp2: port === 'clientAddress' };
  await fault(scene);
  relay.deliver();
  await sleep(GRACE_MS + 500);
  await untilOneConfirmed(scene);
  expect((await observer.get(domain)).lease, 'a live holder must keep its lease').toBeDefined();
  expect(adapter.stderr, 'the end of a replaced stream is no rejection').not.toContain('was rejected');
  await adapter.kill();
  await observer.acquire(domain, { waitMs: LIMIT.limitMs });
}
