/** The scenario of a client among many others. */
import { once } from 'node:events';
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { POLL_TIMEOUT_MS } from '../../../../src/base/protocol-times.js';
import { connect } from '../../../../src/client/index.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { granted } from './adapter.js';
import { HOUR } from './long-calls.js';
import { Stage, type Subject } from './stage.js';

/** These give a pace of 2.4 s at each node, and polls of 6 s. */
const WATCHES = 300;
const WAITERS = 900;

/** A waiter sends neither a check nor a poll for longer than it ever would alone. It also outlasts a reconnection. */
export async function largeFleet(subjects: readonly Subject[]): Promise<void> {
  await using cluster = await ProcessCluster.started();
  await using crowd = connect({ endpoints: cluster.endpoints });
  await crowd.acquire('crowd', HOUR);
  for (let n = 0; n < WAITERS; n++) crowd.acquire('crowd', HOUR).catch(() => undefined);
  await until('the waiters', async () => (await crowd.get('crowd')).queueLength === WAITERS);
  for (const { apiAddress } of cluster.nodes)
    await Promise.all(Array.from({ length: WATCHES }, () => watchAt(apiAddress)));

  await Promise.all(
    subjects.map(async (subject) => {
      await using stage = await Stage.start(cluster, subject);
      const { adapter, observer, links, domain } = stage;
      const rival = await observer.acquire(domain, HOUR);
      const waiting = adapter.send('acquire', { domain, ...HOUR });
      await stage.untilQueued();
      let quietSince = performance.now();
      for (const link of links) link.lookFor(domain);
      await until(`${subject.command.join(' ')} to slow down`, async () => {
        await sleep(100);
        if (links.some((link) => link.hasCarried)) quietSince = performance.now();
        for (const link of links) link.hasCarried = false;
        return performance.now() - quietSince > POLL_TIMEOUT_MS;
      });
      for (const link of links) link.reset();
      await rival.release();
      await granted(waiting);
    }),
  );
}

/** Opens a watch that ends with its node. */
async function watchAt(address: string): Promise<void> {
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false };
  const watch = request(`http://${address}/fencepost.v1.LeaseService/Watch`, options, (response) => response.resume());
  await once(watch.on('error', () => undefined).end('{"prefix":"nothing/"}'), 'response');
}
