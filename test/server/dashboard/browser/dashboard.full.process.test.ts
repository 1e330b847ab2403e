/** The dashboard of a three-node cluster in Chromium. The tests share the cluster, its history and one tab. */
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { LeaseRef } from '../../../../src/base/api.js';
import { type Client, connect } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { chromiumMissing, openTab, type Tab } from './browser.js';
import { acquireCall, callsOf, expectNoOverflow, grant, LONG_TTL_MS, untilDomains } from './kit.js';

const SHARDS = Array.from({ length: 40 }, (_, at) => `shards/${String(at).padStart(2, '0')}`);
const MARKUP = '<img src="http://127.0.0.1:1/x" onerror="alert(1)"><script>alert(2)</script>';
/** A time gets its date after midnight. */
const TIME = String.raw`(?:\w{3} \d\d )?\d\d:\d\d:\d\d UTC\S*`;

describe.skipIf(chromiumMissing !== undefined)(`the dashboard (${chromiumMissing ?? 'in Chromium'})`, () => {
  let cluster: ProcessCluster;
  let client: Client;
  /** The page's node. It starts as a follower, which has less data of its own than the leader. */
  let node: ProcessNode;
  let tab: Tab;
  let orders: LeaseRef;

  const take = (...args: Parameters<typeof acquireCall>): Promise<LeaseRef> =>
    grant(cluster, node, acquireCall(...args));
  const release = (lease: LeaseRef): Promise<unknown> => cluster.callUntilSuccess(node, { type: 'release', lease });
  const show = (hash: string): Promise<unknown> => tab.page.goto(`http://${node.apiAddress}/#${hash}`);
  const untilLeads = (leader: ProcessNode): Promise<unknown> =>
    until(`${leader.name} to lead`, async () => {
      if ((await cluster.untilLeader()) === leader) return true;
      // A transfer can time out on a busy machine.
      await client.transferLeadership(leader.name).catch(() => undefined);
      return false;
    });

  beforeAll(async () => {
    cluster = await ProcessCluster.started();
    const follower = cluster.other(await cluster.untilLeader());
    node = follower;
    client = connect({ endpoints: cluster.endpoints, holder: 'next-in-line' });
    orders = await take('orders/eu', 'billing-1', { metadata: [['region', 'eu-west']] });
    await Promise.all(SHARDS.map((shard, at) => take(shard, at % 10 === 7 ? 'Special' : 'ingest')));
    // The wait ends when the client closes.
    client.acquire('orders/eu', { waitMs: LONG_TTL_MS }).catch(() => undefined);
    tab = await openTab(`http://${node.apiAddress}/`);
  });

  afterEach(() => {
    expect(tab.problems.splice(0)).toEqual([]);
  });

  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    await client.close();
    await tab[Symbol.asyncDispose]();
  });

  it('shows the leader, the members with lag and version, and the totals', async () => {
    await tab.untilText('#health', /^Healthy$/);
    await tab.untilText('#members tr', /^(n\d (leader|follower) 127\.0\.0\.1:\d+ \d+\.\d+\.\d+ \d+\n?){3}$/);
    await tab.untilText('#totals, #members', /^Leader (n\d) term \d+ Leases 41 held now Waiters 1 .*\n.*\1 leader/);
  });

  it('lists a lease with holder, token, time left and queue', async () => {
    await tab.untilText(
      '#lease-rows tr',
      new RegExp(`^orders/eu billing-1 ${orders.token} (1 h|\\d+ min.*) 1 waiting`),
    );
  });

  it('pages through a prefix, and keeps the search in the URL', async () => {
    await tab.page.getByLabel('Domain prefix').fill('shards/');
    await untilDomains(tab, SHARDS.slice(0, 15));
    expect(tab.page.url()).toMatch(/#prefix=shards\/$/);
    for (const [button, from] of [
      ['Next', 15],
      ['Next', 30],
      ['Previous', 15],
    ] as const) {
      await tab.page.getByRole('button', { name: button }).click();
      await untilDomains(tab, SHARDS.slice(from, from + 15));
      expect(await tab.page.locator('#next').isDisabled()).toBe(from === 30);
    }
    await tab.page.reload();
    await untilDomains(tab, SHARDS.slice(15, 30));
    await tab.page.getByRole('button', { name: 'Previous' }).click();
    await untilDomains(tab, SHARDS.slice(0, 15));
  });

  it('finds any part of a holder or a domain, with the keyboard alone', async () => {
    await show('all');
    await tab.page.keyboard.press('/');
    await tab.page.keyboard.type('speci');
    await untilDomains(tab, ['shards/07', 'shards/17', 'shards/27', 'shards/37']);
    await tab.page.keyboard.press('ControlOrMeta+a');
    await tab.page.keyboard.type('rs/e');
    await untilDomains(tab, ['orders/eu']);
    await tab.page.keyboard.press('Tab');
    // The focus must survive the table's refresh.
    const lists = callsOf(tab, 'List');
    await until('a refresh', () => callsOf(tab, 'List') > lists + 1);
    await tab.page.keyboard.press('Enter');
    await tab.untilText('#current', new RegExp(`billing-1 Token ${orders.token} .* region eu-west$`));
    await tab.untilText('#queue li', new RegExp(`^next-in-line since ${TIME}$`));
    await tab.page.keyboard.press('Escape');
    await tab.untilText('a:focus', /^orders\/eu$/);
    expect(await tab.page.locator('#domain').isHidden()).toBe(true);
  });

  it('shows grants and ends with their reasons as they happen', async () => {
    await show('prefix=jobs/');
    await tab.untilText('#feed', /live .* No event seen yet/);
    await release(await take('jobs/report', 'alice'));
    const stuck = await take('jobs/report', 'bob');
    await client.forceRelease(stuck.domain, BigInt(stuck.token), 'it hangs');
    await take('jobs/report', 'carol', { ttlMs: 3_000 });
    const events = [
      'expired carol',
      'granted carol',
      'force-released bob',
      'granted bob',
      'released alice',
      'granted alice',
    ];
    await tab.untilText(
      '.event',
      new RegExp(`^${events.map((event) => `jobs/report ${TIME} ${event} .*`).join('\n')}$`),
    );
    await tab.page.getByRole('button', { name: 'Losses' }).click();
    await tab.untilText('.event', /^.* expired carol .*\n.* force-released bob .* by addr:127\.0\.0\.1: it hangs$/);
    await tab.page.getByRole('button', { name: 'Losses' }).click();
    await tab.untilText('#loss-count .value', /^2$/);
  });

  it("draws a domain's earlier holders on a timeline, and extends it", async () => {
    await release(await take('jobs/report-2', 'neighbour'));
    await show('prefix=jobs/report');
    await tab.page.getByRole('link', { name: 'Show the recent holders of jobs/report' }).click();
    await tab.untilText('.tenures tbody tr', /^carol .* expired\nbob .* force-released by .*\nalice .* released$/);
    await take('jobs/report', 'dave');
    await tab.untilText(
      '.tenures tbody tr',
      new RegExp(`^dave addr:\\S+ \\d{16} ${TIME} .* held\ncarol addr:\\S+ \\d{16} ${TIME} [\\d.]+ s `),
    );
    expect(await tab.texts('.lane')).toEqual(['alice', 'bob', 'carol', 'dave']);
    const starts = await tab.page.evaluate<number[]>(
      `[...document.querySelectorAll('.bar')].map((bar) => bar.getBoundingClientRect().left)`,
    );
    expect(starts).toHaveLength(4);
    expect(starts).toEqual(starts.toSorted((a, b) => a - b));
    expect(new Set(starts).size).toBeGreaterThan(1);
  });

  it('shows the slots of a semaphore together', async () => {
    for (const holder of ['first', 'second']) await take('gpu', holder, { slots: 3 });
    await show('prefix=gp');
    await tab.untilText('#lease-rows tr', /^gpu 2 of 3 slots taken[ –]*\d+ /);
    await tab.page.getByRole('link', { name: '2 of 3 slots taken' }).click();
    await untilDomains(tab, ['gpu#0', 'gpu#1']);
    await show('domain=gpu');
    await tab.untilText('#current', /Slots gpu#0 gpu#1$/);
    await tab.page.locator('#current').getByRole('link', { name: 'gpu#1' }).click();
    await tab.untilText('#current, #queue', /Holder second .*\n.* for gpu$/);
  });

  it('shows the readers of a domain together', async () => {
    for (const holder of ['first', 'second']) await take('index', holder, { shared: true });
    await show('prefix=index');
    await tab.page.getByRole('link', { name: 'shared by readers' }).click();
    await untilDomains(tab, ['index#0', 'index#1']);
    await show('domain=index');
    await tab.untilText('#current', /^LEASE Shared index#0 index#1 Shared token/);
  });

  it('shows who has which shard of a group', async () => {
    const labels = (member: string): [string, string][] => Object.entries({ member, shards: '4' });
    for (const id of ['old', 'new']) await take(`mail/members/${id}`, `<b>${id}`, { metadata: labels(id) });
    await take('mail/members/stranger', 'stranger');
    for (const id of ['old', 'gone', 'old']) await take('mail/shards', id, { slots: 4, metadata: labels(id) });
    await show('prefix=mail/');
    await tab.page.getByRole('link', { name: '3 of 4 slots taken' }).click();
    await tab.untilText(
      '#group',
      /^Group mail 3 of 4 shards owned .* unowned 1 3 <b>old 2 0 2 <b>new 0 leaving gone 1 1$/,
    );
    await tab.page.locator('#group').getByRole('link', { name: '1' }).click();
    await tab.untilText('#current', /Holder gone /);
    await show('domain=orders/shards');
    await tab.page.locator('#group').waitFor({ state: 'hidden' });
  });

  it('holds the feed still while it is paused', async () => {
    await show('prefix=paused/');
    await tab.untilText('#feed', /live .* paused\/… No event seen yet/);
    await tab.page.getByRole('button', { name: 'Pause' }).click();
    await take('paused/1', 'frank');
    await untilDomains(tab, ['paused/1']);
    expect(await tab.texts('.event')).toEqual([]);
    await tab.page.getByRole('button', { name: 'Pause' }).click();
    await tab.untilText('.event', /granted frank/);
  });

  it('draws rates and latency, and names the node that measured them', async () => {
    for (const [id, line] of [
      ['leases', 'bad'],
      ['calls', 'good'],
      ['latency', 'warn'],
      ['log', 'info'],
    ])
      expect(await tab.page.locator(`#chart-${id ?? ''} .line.${line ?? ''}`).getAttribute('d')).toMatch(/^M[\d.]+ \d/);
    expect(await tab.texts('figcaption span')).toEqual([
      'whole cluster',
      'this follower only',
      'this follower only',
      `on ${node.name}`,
    ]);
    expect(await tab.texts('#chart-calls h2, #chart-latency h2')).toEqual([
      `Calls to ${node.name} per second`,
      `Call latency at ${node.name}`,
    ]);
    await tab.page.locator('#chart-leases .plot').hover();
    await tab.untilText('#chart-log figcaption span', new RegExp(`^${TIME}$`));
  });

  it('shows a lease before any form on a phone, and opens the search on demand', async () => {
    const leader = await cluster.untilLeader();
    const idle = cluster.nodes.find((each) => each !== leader && each !== node) ?? expect.unreachable();
    await using phone = await openTab(`http://${idle.apiAddress}/`, { viewport: { width: 390, height: 844 } });
    await phone.untilText('#chart-calls figcaption', /this follower only/);
    await phone.untilText('#lease-rows th', /\w/);
    const top = async (selector: string): Promise<number> =>
      (await phone.page.locator(selector).first().boundingBox())?.y ?? NaN;
    expect(await top('#lease-rows tr')).toBeLessThan(await top('input:visible'));
    await phone.page.getByRole('button', { name: 'Search' }).click();
    await phone.page.getByLabel('Domain prefix').fill('shards/');
    await untilDomains(phone, SHARDS.slice(0, 15));
    await phone.page.reload();
    await phone.page.getByLabel('Domain prefix').waitFor();
  });

  it('shows markup in holders, metadata, notes and the URL as text', async () => {
    const first = await take('hostile', MARKUP);
    await client.forceRelease('hostile', BigInt(first.token), MARKUP);
    await take('hostile', MARKUP, { metadata: [[MARKUP, MARKUP]] });
    await show('prefix=hostile&domain=hostile');
    for (const place of ['.holder', '#current', '.labels', '.lane', '.tenures', '.event', '.note'])
      await tab.untilText(place, /<img src=.*<\/script>/);
    await show(new URLSearchParams({ domain: MARKUP, prefix: MARKUP }).toString());
    await tab.untilText('#domain', /^<img src=.* could not be read/);
    expect(await tab.page.locator('main :is(img, script)').count()).toBe(0);
  });

  it('shows blank holders and control characters', async () => {
    await take('odd/blank', ' ');
    await take('odd/reversed', 'a\u202eb', { metadata: [['key', 'a\u202eb']] });
    await show('prefix=odd/&domain=odd/reversed');
    await tab.untilText('#lease-rows .holder', /^"\\u0020"\na\\u202eb$/);
    for (const place of ['.labels', '.lane', '.event']) await tab.untilText(place, /a\\u202eb/);
    expect(await tab.page.content()).not.toContain('\u202e');
  });

  it('runs under a policy that rejects markup from strings and inline styles', async () => {
    await expect(tab.page.evaluate(`document.body.innerHTML = '<b>x</b>'`)).rejects.toThrow(/TrustedHTML/);
    await tab.page.evaluate(`document.body.setAttribute('style', 'color: red')`);
    // This also shows that the other tests would notice a violation.
    await until('the report', () => tab.problems.some((problem) => problem.includes('style-src')));
    tab.problems.length = 0;
  });

  it.each(['light', 'dark'] as const)('fits every width in %s, with the longest names', async (colorScheme) => {
    const domain = colorScheme.padEnd(255, 'w');
    await take(domain, 'W'.repeat(255), { metadata: [['k'.repeat(1_000), 'v'.repeat(3_000)]] });
    await tab.page.emulateMedia({ colorScheme });
    await show(`prefix=${colorScheme}&domain=${domain}`);
    await untilDomains(tab, [domain]);
    await tab.untilText('.event', new RegExp(`^${domain}`));
    await tab.untilText('#current', /kv|k v/);
    for (const width of [320, 390, 768, 1100, 1366]) {
      await tab.page.setViewportSize({ width, height: 900 });
      await expectNoOverflow(tab);
    }
    const background = await tab.page.evaluate('getComputedStyle(document.body).backgroundColor');
    expect(background).toBe(colorScheme === 'light' ? 'rgb(245, 246, 249)' : 'rgb(12, 14, 20)');
  });

  it('closes its watch in a hidden tab, and catches up afterwards', async () => {
    const setHidden = (hidden: boolean): Promise<unknown> =>
      tab.page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${String(hidden)}, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'))`);
    const untilWatches = (count: number): Promise<unknown> =>
      until(`${count} watches`, async () => {
        const metrics = await (await fetch(`http://${node.httpAddress}/metrics`)).text();
        return metrics.includes(`fencepost_rpc_streams{method="Watch"} ${count}\n`);
      });
    await show('prefix=away/');
    await tab.untilText('#feed', /live .* away\/… No event seen yet/);
    await untilWatches(1);
    await setHidden(true);
    await untilWatches(0);
    await take('away/1', 'erin');
    await setHidden(false);
    await tab.untilText('.event', /^away\/1 .* granted erin \d+$/);
  });

  it("shows the members' alarms", async () => {
    const { queueLimit } = (await cluster.status(node)).limits ?? {};
    await cluster.callUntilSuccess(node, { type: 'changeLimits', change: { queueLimit: 7 } });
    await tab.untilText('#alarm-list li', /^(n\d .*queueLimit.*\n?){3}$/);
    await tab.untilText('#health', /^Alarm$/);
    await cluster.callUntilSuccess(node, { type: 'changeLimits', change: { queueLimit: queueLimit ?? 0 } });
    await tab.untilText('#health', /^Healthy$/);
  });

  it('follows a leader kill, reports a lost majority and the loss of its own node, and recovers', async () => {
    await show('prefix=failover/');
    await take('failover/1', 'before');
    await tab.untilText('.event', /before/);
    const [first = node] = cluster.others(node);
    await untilLeads(first);
    await cluster.kill(first);
    await take('failover/2', 'after');
    await tab.untilText('#leader .value', new RegExp(`^(?!${first.name})n\\d$`));
    await tab.untilText('#members tr', new RegExp(`${first.name} unreachable`));
    await tab.untilText('#health', /^Degraded$/);
    await untilDomains(tab, ['failover/1', 'failover/2']);

    await cluster.kill(...cluster.others(node));
    await tab.untilText('#banner', new RegExp(`^Node ${node.name} has no leader.* may be stale`));
    await tab.untilText('#leases-state', /^stale$/);
    for (const other of cluster.others(node)) cluster.start(other);
    await tab.untilText('#health', /^Healthy$/);

    await untilLeads(node);
    await cluster.kill(node);
    await tab.untilText('#banner', new RegExp(`^Node ${node.name} is unreachable.* stale; it dates from ${TIME}`));
    await untilDomains(tab, ['failover/1', 'failover/2']);
    await grant(cluster, first, acquireCall('failover/3', 'meanwhile'));
    cluster.start(node);
    await tab.untilText('#health', /^Healthy$/);
    await untilDomains(tab, ['failover/1', 'failover/2', 'failover/3']);
    await tab.untilText('.event', /^.* meanwhile \d+\n.* after \d+\n.* before \d+$/);
    await tab.untilText('#banner, #leases-state', /^\n$/);
  });
});
