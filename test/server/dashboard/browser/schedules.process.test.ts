/** The dashboard's schedules, with real replicas. */
import { expect, it } from 'vitest';
import { endWithTest } from '../../../support/cleanup.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';
import { chromiumMissing, openTab } from './browser.js';
import { expectNoOverflow } from './kit.js';

it('shows a failing schedule first, and a waiting replica as ready', { tags: ['full'] }, async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const node = await cluster.untilLeader();
  const options = { detached: true, env: { FENCEPOST_ENDPOINTS: node.clientAddress } };
  const replica = (...words: string[]) => endWithTest(fencepost(['schedule', 'run', ...words], options));
  replica('jobs/leap', '--cron', '0 0 29 2 *', '--time-zone', 'UTC', '--', 'true');
  replica('jobs/sync', '--every', '1s', '--holder', '<b>w1', '--', 'false');
  await using tab = await openTab(`http://${node.apiAddress}/#domain=jobs/sync`);
  await tab.untilText('#schedule-rows tr', /^jobs\/sync .*failing .*never .*exit code 1.*\njobs\/leap .*on time /);
  await tab.untilText('#lease-rows tr', /jobs\/leap between runs .*1 ready (?!for)/);
  await tab.untilText('#schedule', /Last error .*failed with exit code 1 by <b>w1, for the run of /);
  await tab.untilText('#missed-work-list', /jobs\/sync is failing/);
  await expectNoOverflow(tab);
  expect(tab.problems).toEqual([]);
});
