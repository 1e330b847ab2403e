import { expect } from 'vitest';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { granted } from './adapter.js';
import { Stage, type Subject } from './stage.js';

const CALL_TIMEOUT_MS = 1_500;
const TTL_MS = 15_000;

/**
 * A web service sets a short call timeout for its handlers, and holds other leases in the same client. All nodes freeze
 * for longer than that timeout, and the leader never returns.
 */
export async function shortTimeout(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.started();
  const stages: Stage[] = [];
  try {
    // A client that starts beside the others may not finish its first call within the timeout.
    const services = [];
    for (const subject of subjects) {
      const stage = await Stage.start(cluster, subject, { callTimeoutMs: CALL_TIMEOUT_MS });
      stages.push(stage);
      services.push(await startService(stage));
    }
    const leader = await cluster.untilLeader();
    for (const node of cluster.nodes) cluster.signal(node, 'SIGSTOP');
    await Promise.all(services.map((service) => service.duringOutage()));
    for (const node of cluster.others(leader)) cluster.signal(node, 'SIGCONT');
    await Promise.all(services.map((service) => service.afterFailover()));
  } finally {
    await Promise.all(stages.map((stage) => stage[Symbol.asyncDispose]()));
  }
}

async function startService(stage: Stage) {
  const { adapter, domain, observer } = stage;
  const [served, rejected, awaited] = [`${domain}/served`, `${domain}/rejected`, `${domain}/awaited`];
  const blocker = await observer.acquire(awaited, { ttlMs: 120_000 });
  const waiter = adapter.send('acquire', { domain: awaited, ttlMs: TTL_MS, waitMs: 120_000 });
  await stage.untilQueued(awaited);
  const longLease = await adapter.hold(domain, TTL_MS);
  // No expiry can stand in for its release.
  const handlersLease = await adapter.hold(served, 600_000);
  return {
    /** A call that kept its default timeout would outlast the TTL, and so cost the long lease. */
    async duringOutage(): Promise<void> {
      const acquire = adapter.send('acquire', { domain: rejected, ttlMs: 600_000, waitMs: 0 });
      await adapter.release(handlersLease);
      expect((await acquire.result()).error).toBe('failed');
    },
    async afterFailover(): Promise<void> {
      await stage.untilRenewed(longLease, TTL_MS);
      await stage.untilFree(served);
      await stage.untilFree(rejected);
      await blocker.release();
      await granted(waiter);
    },
  };
}
