/** What the dashboard says while nodes really fail. */
import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { chromiumMissing, openTab } from './browser.js';
import { acquireCall, grant } from './kit.js';

describe.skipIf(chromiumMissing !== undefined)(`the dashboard (${chromiumMissing ?? 'in Chromium'})`, () => {
  it('lists the losses under an earlier leader, and confirms no lease without a leader', async () => {
    await using cluster = await ProcessCluster.started();
    const leader = await cluster.untilLeader();
    const node = cluster.other(leader);
    await grant(cluster, node, acquireCall('jobs/held', 'alice'));
    const stuck = await grant(cluster, node, acquireCall('jobs/lost', 'bob'));
    await using client = connect({ endpoints: cluster.endpoints });
    await client.forceRelease(stuck.domain, BigInt(stuck.token), 'it hangs');
    await cluster.kill(leader);
    await grant(cluster, node, acquireCall('jobs/later', 'carol'));

    await using tab = await openTab(`http://${node.apiAddress}/`);
    await tab.page.getByRole('button', { name: 'Losses' }).click();
    const loss = /^jobs\/lost .* force-released bob .* it hangs$/;
    await tab.untilText('.event', loss);
    await tab.page.getByRole('link', { name: 'jobs/held' }).click();
    await tab.untilText('#feed-notice', /^No loss found/);
    await tab.page.keyboard.press('Escape');
    await tab.untilText('.event', loss);

    await tab.page.getByRole('link', { name: 'jobs/held' }).click();
    await tab.untilText('.tenures tbody tr', /^alice .* held$/m);
    await cluster.kill(...cluster.others(node).filter((each) => each !== leader));
    await tab.untilText('#health', /^No leader$/);
    await tab.untilText('.tenures tbody tr', /^alice .* unknown unconfirmed$/m);
    await tab.untilText('#lease-count', /^Leases 2 last known$/);
    expect(tab.problems).toEqual([]);
  });

  it('stops calling its data live while its own node is frozen', async () => {
    await using cluster = await ProcessCluster.started({ nodes: 1 });
    const node = await cluster.untilLeader();
    await using tab = await openTab(`http://${node.apiAddress}/`);
    await tab.untilText('#health, #feed-state', /^Healthy\nlive$/);
    // The state lasts only until the call times out, so the page records it.
    await tab.page.evaluate(`window.shown = new Set();
      const text = (id) => document.getElementById(id).textContent;
      new MutationObserver(() => shown.add(text('health') + ', ' + text('feed-state')))
        .observe(document.body, { subtree: true, childList: true, characterData: true })`);
    cluster.signal(node, 'SIGSTOP');
    await tab.untilText('#health', /^Unreachable$/);
    expect(await tab.page.evaluate('[...shown]')).toContain('No response yet, stale');
    cluster.signal(node, 'SIGCONT');
    await tab.untilText('#health, #feed-state', /^Healthy\nlive$/);
    expect(tab.problems).toEqual([]);
  });

  it.runIf(process.platform === 'linux')('names the verdict on a follower without file descriptors', async () => {
    await using cluster = await ProcessCluster.started();
    const leader = await cluster.untilLeader();
    const follower = cluster.other(leader);
    execFileSync('prlimit', ['--pid', String(follower.child?.pid), '--nofile=10:']);
    await using tab = await openTab(`http://${leader.apiAddress}/`);
    await tab.untilText('#members tr', new RegExp(`${follower.name} no descriptors`));
    await tab.untilText('#alarm-list', new RegExp(`gave no status: ${follower.name} has no file descriptors left`));
    await tab.untilText('#health', /^Degraded$/);
    expect(tab.problems).toEqual([]);
  });
});
