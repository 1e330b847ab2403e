/** The dashboard at 100 000 leases. The test bounds elements and requests, and prints the times that it measured. */
import { expect, it } from 'vitest';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { chromiumMissing, openTab } from './browser.js';
import { acquireCall, callsOf, expectNoOverflow, grant, untilDomains } from './kit.js';

const LEASES = 100_000;
const BATCH = 1_000;
const MAX_ELEMENTS = 1_500;

const nameOf = (at: number): string => `bulk/${String(at).padStart(6, '0')}`;
const pageFrom = (first: number): string[] => Array.from({ length: 15 }, (_, at) => nameOf(first + at));

it('keeps its size and its requests bounded at 100 000 leases', async (context) => {
  context.skip(chromiumMissing !== undefined, chromiumMissing);
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  const node = await cluster.untilLeader();
  // A client would also track and release all the leases, which takes longer than the rest of the test.
  const channel = openPipelineChannel(node.clientAddress);
  context.onTestFinished(() => {
    channel.close();
  });
  const take = async (domain: string): Promise<void> => {
    const call = acquireCall(domain, 'bulk');
    const type = await new Promise((done) =>
      channel.send(call, 60_000, (reply) => {
        done(reply.type);
      }),
    );
    // An overloaded node asks for the same request again.
    if (type !== 'answer') await grant(cluster, node, call);
  };
  await using tab = await openTab(`http://${node.apiAddress}/`);
  const { page } = tab;
  await tab.untilText('#feed-state', /^live$/);

  // The page is open during the grants, which arrive as fast as the node can make them.
  const times: Record<string, number> = {};
  const timed = async (name: string, work: () => Promise<unknown>): Promise<void> => {
    const start = performance.now();
    await work();
    times[name] = Math.round(performance.now() - start);
  };
  await page.evaluate(`window.longest = 0;
    new PerformanceObserver((list) => { for (const { duration } of list.getEntries()) longest = Math.max(longest, duration); })
      .observe({ type: 'longtask' })`);
  await timed('grants', async () => {
    for (let from = 0; from < LEASES; from += BATCH)
      await Promise.all(Array.from({ length: BATCH }, (_, at) => take(nameOf(from + at))));
  });
  await tab.untilText('#lease-count .value', /^100 000$/);
  await tab.untilText('.event', new RegExp(nameOf(LEASES - 1)));
  times['longest task during the grants'] = await page.evaluate<number>('longest');
  expect(await page.locator('.event').count()).toBe(50);
  expect(await page.locator('*').count()).toBeLessThan(MAX_ELEMENTS);

  await timed('load', async () => {
    await page.reload();
    await untilDomains(tab, pageFrom(0));
  });
  // A refresh of the table reads only its own rows.
  expect((await page.waitForRequest('**/List')).postDataJSON()).toMatchObject({ pageSize: 16, pageToken: '' });
  await timed('next page', async () => {
    await page.locator('#next').click();
    await untilDomains(tab, pageFrom(15));
  });
  await timed('prefix search', async () => {
    await page.getByLabel('Domain prefix').fill('bulk/0777');
    await untilDomains(tab, pageFrom(77_700));
  });
  await page.getByLabel('Domain prefix').fill('');
  await untilDomains(tab, pageFrom(0));

  let batches = 0;
  let open = (): void => undefined;
  // The fifth batch is held back, so that the scan cannot end before the click.
  const gate = new Promise<void>((resolve) => (open = resolve));
  await page.route('**/List', async (route) => {
    if ((route.request().postDataJSON() as { pageSize: number }).pageSize === BATCH && ++batches === 5) await gate;
    // The page may have cancelled the request in the meantime.
    await route.continue().catch(() => undefined);
  });
  await page.getByLabel('Any part').fill('099999');
  await until('the fifth batch', () => batches === 5);
  await page.getByRole('button', { name: 'Stop' }).click();
  open();
  await tab.untilText('#page-status', /^Stopped after 4 000 domains$/);
  const polls = callsOf(tab, 'activity.json');
  await until('a poll', () => callsOf(tab, 'activity.json') > polls);
  expect(batches).toBe(5);
  await timed('scan of the other 96 000', async () => {
    await page.getByRole('button', { name: 'Continue' }).click();
    await tab.untilText('#page-status', /100 000 domains searched$/);
  });
  // Only the leader reports the time left, so the match has been read again.
  await tab.untilText('#lease-rows tr', /^bulk\/099999 bulk \d{16} \d+ (h|min)/);
  expect(batches).toBeLessThanOrEqual(LEASES / BATCH + 2);

  await timed('history', async () => {
    await page.locator('#lease-rows th a').click();
    await tab.untilText('.event', /^bulk\/099999 .* granted bulk \d+$/);
  });
  expect(await page.locator('*').count()).toBeLessThan(MAX_ELEMENTS);
  await page.setViewportSize({ width: 360, height: 740 });
  await expectNoOverflow(tab);
  expect(tab.problems).toEqual([]);
  console.log(`Dashboard at ${LEASES} leases, in ms: ${JSON.stringify(times)}`);
});
