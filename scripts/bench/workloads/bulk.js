/** The workload `bulk`: the operations that handle the whole state. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { startOperators } from '../operators/operator.js';
import { makeDirectory, removeDirectory, stopProcess } from '../processes.js';
import { format } from '../results.js';
import { followerOf, upkeep } from './upkeep.js';

/** @typedef {import('../operators/operator.js').Operator} Operator */

/** A leader throttles its snapshot only while it has calls. */
const LIGHT_LOAD = { perSecond: 50, ms: 500 };

/** @param {import('../session.js').Session} session */
export async function bulk(session) {
  const { size, results } = session;
  const { builds, all } = await startOperators(session);
  let filled = 0;
  for (const { leases, runs } of size.bulk) {
    for (const operator of all) await operator.fill(filled, leases);
    filled = leases;
    const table = `bulk, ${format(leases)} leases`;
    /** @param {Operator} operator @param {number} run */
    const turn = async (operator, run) => {
      const home = makeDirectory();
      const backup = join(home, 'backup');
      const operations = {
        list: () => operator.list(),
        backup: () => operator.save(backup),
        restore: () => operator.restore(backup, join(home, 'restored')),
        restart: () => onFollower(operator, operator.restart),
        'wiped follower': () => onFollower(operator, operator.replace),
      };
      for (const [load, seconds] of Object.entries(operations)) {
        await sleep(size.settleMs);
        const row = { table, load, system: operator.name };
        await session.attempt(load, async () => results.add(row, run, { s: await seconds() }));
      }
      removeDirectory(home);
    };
    await session.alternate(all, turn, runs);
  }
  const [subject] = builds;
  for (const other of all) if (other !== subject) await other.cluster.stop();
  if (subject !== undefined) await upkeep(session, subject, filled);
}

/**
 * Stops a follower, and lets `start` bring it back while a client calls the leader.
 * @param {Operator} operator
 * @param {Operator['restart']} start
 */
async function onFollower({ cluster, driver }, start) {
  const load = new Load(driver);
  try {
    await load.connect(await cluster.leader());
    const follower = await followerOf(cluster);
    await stopProcess(follower.child);
    const ended = new AbortController();
    const call = async () => {
      while (!ended.signal.aborted) await load.run('openLoop', LIGHT_LOAD);
    };
    const [seconds] = await Promise.all([start(follower).finally(() => ended.abort()), call()]);
    return seconds;
  } finally {
    await load.kill();
  }
}
