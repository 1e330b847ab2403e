/** What the dashboard shows in an incident. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import type { RequestId } from '../../../../src/base/ids.js';
import { connect } from '../../../../src/client/index.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';
import { chromiumMissing, openTab } from './browser.js';
import { acquireCall, expectNoOverflow, grant, LONG_TTL_MS, untilDomains } from './kit.js';

it('shows a hung holder and a deadlock, and sorts and filters the leases', async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  await using cluster = await ProcessCluster.started();
  const node = cluster.other(await cluster.untilLeader());
  await using one = connect({ endpoints: cluster.endpoints, holder: 'worker-1' });
  await using two = connect({ endpoints: cluster.endpoints, holder: 'worker-2' });
  await grant(cluster, node, acquireCall('reports/eu', 'hung'));
  const first = await one.acquire('accounts/a');
  await two.acquire('accounts/b');
  await one.acquire('idle');
  // The waits end when the clients close.
  for (const [client, domain] of [
    [one, 'accounts/b'],
    [two, 'accounts/a'],
    [one, 'reports/eu'],
    [two, 'reports/eu'],
  ] as const)
    client.acquire(domain, { waitMs: LONG_TTL_MS }).catch(() => undefined);

  await using tab = await openTab(`http://${node.apiAddress}/`);
  const { page } = tab;
  await tab.untilText('#health', /^Possible deadlock$/);
  await tab.untilText('#deadlock-list li', /^worker-1 holds accounts\/a and waits for accounts\/b\nworker-2 holds .*$/);
  await tab.untilText(
    '#lease-rows .holder',
    /^worker-1 possible deadlock\nworker-2 possible deadlock\nworker-1\nhung$/,
  );
  await page.getByLabel('With waiters').click();
  await untilDomains(tab, ['accounts/a', 'accounts/b', 'reports/eu']);
  await page.goto(`http://${node.apiAddress}/#sort=queue`);
  await tab.untilText('#lease-rows tr', /^reports\/eu hung .* 2 waiting for \d+ .* addr:127\.0\.0\.1\n/);
  await page.getByLabel('Principal').fill('token:revoked');
  await tab.untilText('#lease-notice', /^No lease matches/);
  await page.getByLabel('Principal').fill('addr:127.0.0.1');
  await untilDomains(tab, ['reports/eu', 'accounts/a', 'accounts/b']);
  for (const width of [320, 768, 900, 1100]) {
    await page.setViewportSize({ width, height: 900 });
    await expectNoOverflow(tab);
  }
  await first.release();
  await tab.untilText('#health', /^Healthy$/);
  expect(tab.problems).toEqual([]);
});

it('says why a dead holder still has its lease, as the commands do', async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  await using cluster = await ProcessCluster.started();
  const node = cluster.other(await cluster.untilLeader());
  const lifelineId = randomUUID() as RequestId;
  await grant(cluster, node, acquireCall('jobs/report', 'crashed', { crashGraceMs: 1_000, lifelineId }));
  await using tab = await openTab(`http://${node.apiAddress}/#domain=jobs/report`);
  await tab.untilText('#lease-rows .holder', /^crashed no lifeline$/);

  const lifeline = await fetch(`http://${node.apiAddress}/fencepost.v1.LeaseService/Lifeline`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ id: lifelineId, number: 1, route: 'jobs' }),
  });
  await tab.untilText('#lease-rows .holder', /^crashed$/);
  await lifeline.body?.cancel();
  const explanation = /crash grace is 1s\. The holder's lifeline closed \w+ ago.* and none is/;
  await tab.untilText('#lease-rows .holder', /^crashed lifeline closed$/);
  await tab.untilText('#current', explanation);
  await tab.page.setViewportSize({ width: 320, height: 900 });
  await expectNoOverflow(tab);

  const env = { FENCEPOST_ENDPOINTS: node.clientAddress };
  for (const line of ['get jobs/report', 'list --details', 'acquire jobs/report', 'run jobs/report -- true']) {
    const { stdout, stderr } = await fencepost(line.split(' '), { env }).result();
    expect(stdout + stderr, line).toMatch(explanation);
  }
});

it('shows an overdue job and a hung holder as health does, and who held a domain at a time', async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  const monitoredDomains = ['jobs/nightly every=1s', 'jobs/export hold=1s', 'pool hold=1s', 'jobs/weekly every=8d'];
  await using cluster = await ProcessCluster.started({ config: { monitoredDomains } });
  const node = cluster.other(await cluster.untilLeader());
  await using client = connect({ endpoints: cluster.endpoints, holder: 'cron-1' });
  await (await client.acquire('jobs/nightly')).release();
  await grant(cluster, node, acquireCall('jobs/export', 'hung'));
  for (let n = 0; n < 20; n++) await grant(cluster, node, acquireCall('pool', `worker-${n}`, { slots: 20 }));

  await using tab = await openTab(`http://${node.apiAddress}/`, { timezoneId: 'Europe/Berlin' });
  const { page } = tab;
  const missed = /nightly is overdue.*export is held too long.*pool is held too long.*weekly has an unknown last run/s;
  await tab.untilText('#missed-work-list', missed);
  await tab.untilText('#health', /^Missed work$/);
  await tab.untilText('#lease-rows .holder', /^hung held too long\n20 of 20 slots taken held too long$/);
  await tab.untilText('#lease-rows .age', /^\d+ .*\n\d+ /);
  expect((await fencepost(['health', '--endpoints', node.clientAddress]).success()).stdout).toMatch(missed);

  const ask = async (domain: string, time?: string): Promise<void> => {
    await page.locator('#asked-domain').fill(domain);
    if (time !== undefined) await page.locator('#asked-time').fill(time);
    await page.locator('#who-held button').click();
  };
  await ask('jobs/export');
  await tab.untilText('#history', /^Holders in the minute from .* UTC\+[12] .*hung .*held too long/i);
  await page.setViewportSize({ width: 320, height: 900 });
  await expectNoOverflow(tab);
  await ask('jobs/export', '2999-01-01T00:00');
  await tab.untilText('#history', /in the future/);
  await ask('jobs/export', '2025-03-30T02:30');
  await tab.untilText('#asked-error', /skipped/);
  await ask('jobs/export', '2025-10-26T02:30');
  await tab.untilText('#asked-error', /twice.*02:30:00 UTC\+2 or 02:30:00 UTC\+1/);
  await page.locator('#asked-error a:last-child').click();
  await tab.untilText('#history', /Oct 26 2025 02:30:00 UTC\+1 It is not known whether.* gap /i);
  expect(tab.problems).toEqual([]);
});
