/**
 * The workload `expiry`: many leases expire together, while another client acquires at a fixed rate.
 *
 * A client spreads its renewals over time, so the deadlines of its leases differ. A new leader restarts all timers at
 * one instant. The workload therefore kills the holder and then moves the leadership.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Load } from '../load/load.js';
import { until } from '../processes.js';
import { format } from '../results.js';
import { Rig } from '../rig.js';

const ACQUIRES_PER_SECOND = 100;
/** The watch covers one lease in a hundred, so that it adds little work. See `hold` in `load/child.js`. */
const SAMPLE = { prefix: 'held/0/', share: 1 / 100 };

/** @param {import('../session.js').Session} session */
export async function expiry(session) {
  for (const storm of session.size.storms) {
    const load = `${format(storm.leases)} leases`;
    await session.alternate(
      session.systems.builds,
      async (build, run) => {
        const cluster = await build.start();
        const rig = new Rig(build, cluster);
        try {
          const ttlEndsAt = await abandonLeases(build, cluster, storm);
          await rig.connected(async () => {
            const figures = await measure(rig, cluster, storm, ttlEndsAt);
            session.results.add({ table: 'expiry', load, system: build.name }, run, figures);
          });
        } finally {
          await rig.stop();
        }
      },
      1,
    );
  }
}

/**
 * Leaves leases with one deadline behind. Returns the time at which their TTL has passed since the leader change.
 * @param {import('../systems/fencepost.js').Fencepost} build
 * @param {import('../systems/fencepost.js').FencepostCluster} cluster
 * @param {{ leases: number, ttlMs: number }} storm
 */
async function abandonLeases(build, cluster, { leases, ttlMs }) {
  const holder = new Load(build.driver);
  try {
    await holder.connect(await cluster.leader());
    await holder.run('hold', { from: 0, to: leases, ttlMs });
    const lost = await holder.run('countLost');
    if (lost > 0) throw new Error(`the holder lost ${lost} leases before the measurement`);
  } finally {
    await holder.kill();
  }
  await cluster.withClient((client) => client.transferLeadership());
  return performance.now() + ttlMs;
}

/**
 * @param {Rig} rig
 * @param {import('../systems/fencepost.js').FencepostCluster} cluster
 * @param {{ leases: number, ttlMs: number }} storm
 * @param {number} ttlEndsAt
 */
async function measure(rig, cluster, { leases, ttlMs }, ttlEndsAt) {
  const leader = await cluster.leader();
  return cluster.withClient(
    async (client) => {
      const watch = client.observe(SAMPLE.prefix, { signal: AbortSignal.timeout(ttlMs + 120_000) });
      await watch.next();
      let left = Math.ceil(leases * SAMPLE.share);
      const nextEnds = async () => {
        const { value } = await watch.next();
        if (value === undefined) throw new Error('the leases did not expire in time');
        const ended = value.changes.filter(({ type }) => type === 'ended').length;
        left -= ended;
        return ended;
      };

      const quiet = await rig.load.run('openLoop', { perSecond: ACQUIRES_PER_SECOND, ms: ttlMs / 3 });
      await sleep(Math.max(0, ttlEndsAt - performance.now()));
      const cpu = rig.cpuMeter();
      while ((await nextEnds()) === 0);
      const firstAt = performance.now();
      const untilGone = async () => {
        try {
          while (left > 0) await nextEnds();
          await until('the last lease to expire', async () => (await client.list('held/').next()).done);
          return performance.now();
        } finally {
          await rig.load.run('stopOpenLoop');
        }
      };
      const [during, lastAt] = await Promise.all([
        rig.load.run('openLoop', { perSecond: ACQUIRES_PER_SECOND }),
        untilGone(),
      ]);
      const { 'nodes µs': nodes, 'leader µs': leaderUs } = cpu(leases);
      return {
        'first to last s': (lastAt - firstAt) / 1_000,
        'leases/s': (leases / (lastAt - firstAt)) * 1_000,
        'TTL to last s': (lastAt - ttlEndsAt) / 1_000,
        'p50 ms': during.p50,
        'p99 ms': during.p99,
        'p99 ms before': quiet.p99,
        'nodes µs': nodes,
        'leader µs': leaderUs,
      };
    },
    [leader],
  );
}
