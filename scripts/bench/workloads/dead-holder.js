/** The workload `dead-holder`: the time from `kill -9` of a holder with a crash grace to the grant of its waiting successor. */
import { setTimeout as sleep } from 'node:timers/promises';
import { startTestCluster } from '../../../dist/testing/index.js';
import { importTestModule } from '../builds.js';
import { buildPrograms } from '../load/adapters.js';

const TERMS = { ttlMs: 300_000, crashGraceMs: 1_000, waitMs: 600_000 };

/** @param {import('../session.js').Session} session */
export async function deadHolder(session) {
  const { Adapter, granted } = await importTestModule('suites/clients/conformance/adapter.ts');
  const cluster = await startTestCluster();
  /** @type {AsyncDisposable[]} */
  const owned = [cluster];
  try {
    await session.alternate(await buildPrograms(session.options.systems, owned), async ({ name, command }, run) => {
      const start = () => Adapter.start(command, cluster.endpoints, {});
      const [holder, successor] = await Promise.all([start(), start()]);
      owned.unshift(holder, successor);
      const terms = { ...TERMS, domain: `${name}/${run}` };
      await granted(holder.send('acquire', terms));
      const waiting = successor.send('acquire', terms);
      // The kill must meet the timers at any phase.
      await sleep(1_500 + 1_000 * Math.random());
      const killedAt = performance.now();
      holder.signal('SIGKILL');
      const lease = await granted(waiting);
      const ms = performance.now() - killedAt;
      session.results.add({ table: 'dead-holder', load: 'grace 1 s, TTL 5 min', system: name }, run, { ms });
      await successor.release(lease);
      await successor.kill();
    });
  } finally {
    for (const each of owned) await each[Symbol.asyncDispose]();
  }
}
