/** Creates live leases that no client holds, so that they burden only the cluster. */
import { Load } from '../load/load.js';

/** The longest TTL. No such lease needs a renewal or a checkpoint during a benchmark. */
const TTL_MS = 86_400_000;
/** A new process takes over after this many leases, which keeps the client's heap small. */
const LEASES_PER_PROCESS = 100_000;

/**
 * Acquires the leases with the numbers from `from` to below `to`, and waits until every node has applied them.
 * @param {import('../systems/fencepost.js').Fencepost} build
 * @param {import('../systems/fencepost.js').FencepostCluster} cluster
 * @param {number} from
 * @param {number} to
 */
export async function fill(build, cluster, from, to) {
  for (let next = from; next < to; next += LEASES_PER_PROCESS) {
    const filler = new Load(build.driver);
    try {
      await filler.connect(await cluster.leader());
      await filler.run('hold', { from: next, to: Math.min(to, next + LEASES_PER_PROCESS), ttlMs: TTL_MS });
    } finally {
      await filler.kill();
    }
  }
  await cluster.untilLevel();
}
