import { expect, it } from 'vitest';
import { acquireOf } from '../../support/processes/calls.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { firstEnd } from '../../support/processes/history.js';

it('a failed job is released with a note', async () => {
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const { outcome } = (await cluster.callUntilSuccess(cluster.node(), acquireOf('job'))).answer;
  const { domain, token } = outcome.type === 'granted' ? outcome.lease : expect.unreachable();
  const body = JSON.stringify({ lease: { domain, token }, outcome: 'WORK_OUTCOME_FAILED', exitCode: 3 });
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  const response = await fetch(`http://${cluster.node().apiAddress}/fencepost.v1.LeaseService/Release`, request);
  expect(await response.json()).toMatchObject({ released: true });
  expect(await firstEnd(cluster, domain)).toEqual(['released', 'failed with exit code 3']);
});
