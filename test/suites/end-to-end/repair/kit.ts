import type { LeaseRef } from '../../../../src/base/api.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../support/processes/calls.js';
import type { Result } from '../../../support/processes/child.js';
import type { ProcessCluster, ProcessSettings } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';

/** The settings of a cluster whose leader stays in office on a busy machine. */
export const WITH_STABLE_LEADER: ProcessSettings = {
  config: { electionMinMs: 2_000, electionMaxMs: 3_000 },
};

/** Runs `fencepost` with these nodes as endpoints. */
export function command(nodes: readonly ProcessNode[], ...words: string[]): Promise<Result> {
  return fencepost([...words, '--endpoints', nodes.map(({ clientAddress }) => clientAddress).join()]).result();
}

/** Acquires a lease that outlasts the test. */
export async function hold(cluster: ProcessCluster, domain: string, holder = 'test'): Promise<LeaseRef> {
  const call = acquireOf(domain, { holder, ttlMs: 600_000 });
  const { outcome } = (await cluster.callUntilSuccess(await cluster.untilLeader(), call)).answer;
  if (outcome.type !== 'granted') throw new Error(`${domain} was not granted: ${JSON.stringify(outcome)}`);
  return { domain: call.domain, token: outcome.lease.token };
}

/** Whether the lease is still held, by a renewal through `node`. */
export async function isHeld(cluster: ProcessCluster, node: ProcessNode, lease: LeaseRef): Promise<boolean> {
  const { results } = (await cluster.callUntilSuccess(node, { type: 'renew', leases: [lease] })).answer;
  return results[0]?.type === 'live';
}
