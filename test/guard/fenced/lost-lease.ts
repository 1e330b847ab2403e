/** A block commits a write, and then loses its lease. No error may invite a retry, which would repeat that write. */
import { expect } from 'vitest';
import { connect } from '../../../src/client/index.js';
import type { Pending } from '../../suites/clients/conformance/adapter.js';
import type { ProcessCluster } from '../../support/processes/cluster.js';
import { succeeded } from './scenarios.js';
import type { Stage } from './stage.js';

/** A short TTL makes the renewal that reveals the loss come soon. */
const TTL_MS = 9_000;

type LossScenario = (stage: Stage, cluster: ProcessCluster) => Promise<void>;

/** The stage's own domain has tokens of another cluster. */
function leaseOf({ domain }: Stage) {
  return { domain: `${domain}/block`, ttlMs: TTL_MS, shared: false };
}

/** Returns the block once it has committed, and its client knows of the loss. */
async function commitAndLose(stage: Stage, cluster: ProcessCluster, fields: object = {}): Promise<Pending> {
  const { adapter } = stage;
  const acquire = leaseOf(stage);
  const block = await stage.held(adapter.send('block', { acquire, steps: [{ sql: stage.plain() }], ...fields }));
  await using operator = connect({ endpoints: cluster.endpoints });
  const { lease } = await operator.get(acquire.domain);
  if (lease !== undefined) await operator.forceRelease(acquire.domain, lease.token, 'a test');
  await adapter.until('the warning of the loss', () => adapter.stderr.includes(acquire.domain));
  return block;
}

export const LOSS_SCENARIOS: Readonly<Record<string, LossScenario>> = {
  async 'a block that has committed and lost its lease does not say not-done'(stage, cluster) {
    const block = await commitAndLose(stage, cluster);
    expect(await stage.resume(block)).toMatchObject({ error: 'lost', notDone: false });
    expect(await stage.stored('plain')).toBe(1);
  },

  async 'a block whose second write is rejected does not say not-done'(stage, cluster) {
    const block = await commitAndLose(stage, cluster, { stepsAfter: [{ sql: stage.plain() }] });
    const successor = { acquire: leaseOf(stage), steps: [{ sql: stage.plain(-stage.row) }] };
    succeeded(await stage.adapter.send('fenced', successor).result());
    expect(await stage.resume(block)).toMatchObject({ error: 'stale', notDone: false });
    expect(await stage.stored('plain')).toBe(1);
  },
};
