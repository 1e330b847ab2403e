/** Clusters that are slow or mixed, but have no fault. Their leader must stay, and must blame nobody. */
import { impairedMembers, verdictOn } from '../../../../../src/core/replica/health/verdicts.js';
import { forbidChallenges } from '../../checkers/challenges.js';
import type { SimMember } from '../../member.js';
import type { Parameters } from '../../parameters.js';
import { sameMachines } from '../../profiles/alike.js';
import { Load, loadOverrides } from './load.js';
import type { Scenario, Stage } from './stage.js';

/** Longer than a verdict needs, and shorter than a snapshot of these scenarios takes on a slow link. */
const WATCH_MS = 12_000;
const SLOW_LINK = { type: 'bandwidth', bytesPerSecond: 8_000 } as const;
/** The leader has saved a snapshot and shortened its log after this time. */
const COMPACTION_MS = 2_000;
/** Each of these leases adds 2 kB to a snapshot. */
const LARGE_LEASES = 30;

/** Scenarios in which no rule for a half-broken node may apply. */
export const NEEDLESS_ELECTION_SCENARIOS: readonly Scenario[] = [
  { name: 'a snapshot fills a link', overrides: snapshotOverrides(3), run: fillLink },
  { name: 'commits wait for two snapshots', overrides: snapshotOverrides(5), run: waitForSnapshots },
];

/** The log is short, so a member that was down needs a snapshot, and that has many chunks. */
function snapshotOverrides(nodes: number): (parameters: Parameters) => Partial<Parameters> {
  return (drawn) => {
    const parameters = { ...drawn, ...loadOverrides(drawn) };
    const replica = { ...parameters.replica, logKeepBytes: 100, logKeepTransferBytes: 1_000_000 };
    return {
      ...parameters,
      ...sameMachines(nodes),
      replica,
      network: { ...parameters.network, chunkBytes: 2_000, room: 4 },
    };
  };
}

/** The echoes are late for as long as the transfer lasts, but its chunks show that large messages pass. */
async function fillLink(stage: Stage, leader: SimMember): Promise<void> {
  const { network, report } = stage.world;
  const receiver = stage.other(leader);
  await startSlowSnapshots(stage, [receiver]);
  network.wire.impairments.set(receiver.node, SLOW_LINK);
  await stage.wait(WATCH_MS);
  const [leading, receiving, member] = [leader.replica?.context, receiver.replica?.context, leader.member];
  const [blame] = leading === undefined ? [] : impairedMembers(leading);
  if (blame !== undefined)
    report({ code: 'VERDICT', text: `the leader blames a follower whose link its snapshot fills: ${blame.reason}` });
  if (receiving !== undefined && member !== undefined && verdictOn(receiving, member) !== undefined)
    report({ code: 'VERDICT', text: 'a follower blames the leader whose snapshot fills its link' });
  network.wire.impairments.clear();
}

/** Three of five voters would form a quorum without the leader, but another leader would have to start again. */
async function waitForSnapshots(stage: Stage, leader: SimMember): Promise<void> {
  const [lost, , ...receivers] = stage.others(leader);
  await startSlowSnapshots(stage, receivers);
  lost?.kill({ lose: 'none', inFlight: 'lost' });
  forbidChallenges(stage.world, WATCH_MS, 'it only waits for a snapshot');
  stage.begin(stage.call(leader, stage.request()));
  await stage.wait(WATCH_MS);
  stage.world.network.wire.impairments.clear();
  lost?.start();
}

/** Restarts `receivers` far behind the leader, and resolves once each has its first chunk of a slow transfer. */
async function startSlowSnapshots(stage: Stage, receivers: readonly SimMember[]): Promise<void> {
  for (const member of receivers) member.kill({ lose: 'none', inFlight: 'lost' });
  await Load.holdLarge(stage, LARGE_LEASES);
  await stage.wait(COMPACTION_MS);
  const slowDown = async (member: SimMember): Promise<void> => {
    stage.world.network.wire.impairments.set(member.node, { ...SLOW_LINK, kind: 'snapshot' });
    member.start();
    await stage.step(member, ({ events }) => events.some(({ type }) => type === 'chunk'));
  };
  await Promise.all(receivers.map(slowDown));
}
