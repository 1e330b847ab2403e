/** Counts the steps, fsyncs and messages of three nodes with the default settings, in virtual time. */
import type { Event } from '../../../src/core/replica/types.js';
import { acquireOf, responseOf } from '../../core/replica/helpers.js';
import { scene } from '../../core/replica/waiters/kit.js';
import type { ClusterCall } from '../../support/cluster-node.js';
import type { MemoryCluster } from '../../support/memory-cluster.js';
import type { Counts } from './record.js';

/** No interval is a multiple of a tick, so the cycles meet every phase of the nodes' timers. */
const LOADS = {
  '5 cycles/s': { cycles: 100, intervalMs: 200.7 },
  '1 024 cycles/s': { cycles: 1_024, intervalMs: 1_000 / 1_024 },
};
/** A client reacts to a response within this time. */
const CLIENT_MS = 0.1;

/** Returns the mean of the three nodes for one cycle. It includes the heartbeats between two cycles. */
export async function countClusterWork(): Promise<Counts> {
  const counts: Counts = {};
  for (const [name, { cycles, intervalMs }] of Object.entries(LOADS)) {
    const { cluster, leader } = await scene();
    cluster.latency = [0.25, 0.25];
    cluster.diskMs = [0.6, 0.6];
    const totals = countSteps(cluster);
    let completed = 0;
    for (let at = 0; at < cycles; at++) {
      startCycle(cluster, leader, `b-${at}`, () => completed++);
      await cluster.run(intervalMs);
    }
    await cluster.until('the last cycle', () => completed === cycles);
    for (const [what, total] of Object.entries(totals))
      counts[`${name}: ${what}`] = total / cycles / cluster.nodes.size;
  }
  return counts;
}

/** The cluster delivers every tick. A real node sleeps through those that its replica has called idle. */
function countSteps(cluster: MemoryCluster): Counts {
  const totals = { steps: 0, 'fsyncs of the log and of snapshots': 0, messages: 0 };
  const isSync = ({ type }: Event): boolean => type === 'written' || type === 'snapshotWritten';
  for (const name of cluster.nodes.keys()) {
    const replica = cluster.replica(name);
    const step = replica.step.bind(replica);
    let idleUntilMs = 0;
    replica.step = (time, events) => {
      const effects = step(time, events);
      const isAsleep = time.nowMs < idleUntilMs - 0.001 && events.every(({ type }) => type === 'tick');
      if (isAsleep) return effects;
      idleUntilMs = time.nowMs + replica.idleMs();
      totals.steps++;
      totals['fsyncs of the log and of snapshots'] += events.filter(isSync).length;
      totals.messages += effects.filter(({ type }) => type === 'send').length;
      return effects;
    };
  }
  return totals;
}

function startCycle(cluster: MemoryCluster, leader: string, domain: string, done: () => void): void {
  const whenAnswered = (call: ClusterCall, then: (answer: ReturnType<typeof responseOf>) => void): void => {
    cluster.after(CLIENT_MS, () => {
      if (call.result === undefined) whenAnswered(call, then);
      else then(responseOf(call.result));
    });
  };
  whenAnswered(cluster.call(leader, acquireOf(domain)), (answer) => {
    if (answer.type !== 'acquire' || answer.outcome.type !== 'granted') throw new Error(`${domain} was not granted`);
    whenAnswered(cluster.call(leader, { type: 'release', lease: answer.outcome.lease }), done);
  });
}
