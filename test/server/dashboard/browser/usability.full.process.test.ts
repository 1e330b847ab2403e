/** An operator's way through the dashboard, on a small laptop and on a phone. The tests share one node and one tab. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { type Client, connect } from '../../../../src/client/index.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { fencepost } from '../../../support/processes/package.js';
import { until } from '../../../support/until.js';
import { chromiumMissing, openTab, type Tab } from './browser.js';
import { acquireCall, expectNoOverflow, grant, LONG_TTL_MS } from './kit.js';

const INVOICE = 'billing/invoices/customer-1001';

describe.skipIf(chromiumMissing !== undefined)(`the dashboard (${chromiumMissing ?? 'in Chromium'})`, () => {
  let cluster: ProcessCluster;
  let client: Client;
  let tab: Tab;

  const take = (...args: Parameters<typeof acquireCall>): Promise<unknown> =>
    grant(cluster, cluster.node(), acquireCall(...args));
  const show = (hash: string): Promise<unknown> => tab.page.goto(`http://${cluster.node().apiAddress}/#${hash}`);
  const untilInView = (selector: string): Promise<unknown> =>
    until(`${selector} to be in view`, async () => {
      const box = await tab.page.locator(selector).boundingBox();
      return box !== null && box.y >= 0 && box.y + box.height <= 800;
    });
  const isClipped = (selector: string): Promise<boolean> =>
    tab.page.evaluate<boolean>(
      `[...document.querySelectorAll('${selector}')].some((each) => each.scrollWidth > each.clientWidth)`,
    );

  beforeAll(async () => {
    cluster = await ProcessCluster.started({ nodes: 1 });
    client = connect({ endpoints: cluster.endpoints, holder: 'next-in-line' });
    await take(INVOICE, 'billing-1');
    await take('gpu', 'first', { slots: 2 });
    await take('gpu', 'second', { slots: 2 });
    // The waits end when the client closes.
    client.acquire(INVOICE, { waitMs: LONG_TTL_MS }).catch(() => undefined);
    client.acquire('gpu', { slots: 2, waitMs: LONG_TTL_MS }).catch(() => undefined);
    tab = await openTab(`http://${cluster.node().apiAddress}/`, { viewport: { width: 1280, height: 800 } });
  });

  afterEach(() => {
    expect(tab.problems.splice(0)).toEqual([]);
  });

  afterAll(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
    await tab[Symbol.asyncDispose]();
  });

  it('shows the slots of a semaphore under a filter, and clips no name and no verdict', async () => {
    await show('waiting=true');
    await tab.untilText('#lease-rows .holder', /^billing-1\n2 of 2 slots taken$/);
    expect(await isClipped('#lease-rows th')).toBe(false);
    const fits = `(() => {
      const badge = document.querySelector('#members .badge');
      badge.textContent = 'no large messages';
      return badge.parentNode.scrollWidth <= badge.parentNode.clientWidth;
    })()`;
    expect(await tab.page.evaluate(fits)).toBe(true);
  });

  it('opens a panel with its queue in view, and closes it with Escape from a field', async () => {
    await show('contains=customer');
    await tab.page.locator('#lease-rows').getByRole('link', { name: INVOICE }).click();
    await untilInView('#queue li');
    await tab.page.locator('#contains').press('Escape');
    await tab.page.locator('#domain').waitFor({ state: 'hidden' });
    expect(await tab.page.locator('#contains').inputValue()).toBe('customer');
  });

  it.each([
    ['-odd', '-odd', {}],
    ['pool', 'pool#0', { slots: 2 }],
    ['index', 'index#0', { shared: true }],
  ])('shows a command that ends the lease of %s', async (name, domain, options) => {
    await take(name, 'hung', options);
    await show(new URLSearchParams({ domain }).toString());
    await tab.untilText('#ending code', new RegExp(`^fencepost force-release .*${domain}`));
    const [command = ''] = await tab.texts('#ending code');
    const words = command.replaceAll("'", '').split(' ').slice(1);
    await fencepost(words, { env: { FENCEPOST_ENDPOINTS: cluster.node().clientAddress } }).success();
    await tab.untilText('.tenures', /force-released/);
  });

  it('has tokens and times on a phone, scrolls to each answer, and puts the form last', async () => {
    await tab.page.setViewportSize({ width: 390, height: 800 });
    await show('all');
    await tab.page.reload();
    await tab.untilText('#lease-rows th', /gpu/);
    await tab.page.keyboard.press('Tab');
    expect(await tab.page.locator('#who-held:focus-within').count()).toBe(0);
    await tab.page.locator('#asked-domain').fill(INVOICE);
    await tab.page.locator('#who-held button').click();
    await tab.untilText('.tenures tbody tr', /^billing-1 .*\d{16} .*\d\d:\d\d:\d\d/m);
    await expectNoOverflow(tab);
    await tab.page.locator('#asked-time').fill('2999-01-01T00:00');
    // The second click repeats the question.
    for (let clicks = 0; clicks < 2; clicks++) {
      await tab.page.evaluate('scrollTo(0, document.body.scrollHeight)');
      await tab.page.locator('#who-held button').click();
      await tab.untilText('#history', /in the future/);
      await untilInView('#history');
    }
  });
});
