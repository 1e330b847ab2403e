/** Kills the leader of a real cluster under load, and checks after each kill that nothing acknowledged is lost. */
import { until } from '../../../support/until.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { LeaseLoad } from './lease-load.js';

/** The number of grants before each kill, so that the kill hits a busy cluster. */
const GRANTS_PER_ROUND = 50;

interface Plan {
  readonly rounds: number;
  /** Every nth round kills all nodes at once. */
  readonly allEvery: number;
  /** Whether to delete all data directories at the end and bootstrap the cluster again. */
  readonly wipe: boolean;
  /** Stops after the first round with a violation. */
  readonly untilNoticed?: boolean;
}

/** Returns the stopped load, with its count of grants and its violations. */
export async function killRounds(cluster: ProcessCluster, plan: Plan): Promise<LeaseLoad> {
  const load = new LeaseLoad(cluster);
  load.start();
  for (let round = 1; round <= plan.rounds; round++) {
    const target = load.grants + GRANTS_PER_ROUND;
    await until('grants before the kill', () => load.grants >= target || load.violations.length > 0);
    const leader = await cluster.untilLeader();
    const victims = round % plan.allEvery === 0 ? [...cluster.nodes] : [leader];
    await cluster.kill(...victims);
    if (victims.length < cluster.nodes.length) await cluster.untilLeader();
    for (const node of victims) cluster.start(node);
    await cluster.untilLeader();
    await load.pause();
    await load.verifyKept();
    load.resume();
    if (plan.untilNoticed === true && load.violations.length > 0) break;
  }
  await load.stop();
  if (plan.wipe) {
    await cluster.kill(...cluster.nodes);
    for (const node of cluster.nodes) {
      await cluster.wipe(node);
      cluster.start(node);
    }
    await cluster.untilLeader();
    load.forgetLeases();
    await load.takeAllAgain();
  }
  return load;
}
