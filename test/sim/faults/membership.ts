/** Faults in the middle of a membership change, after which only one member can win an election. */
import { sameMember } from '../../../src/raft/member.js';
import type { Configuration } from '../../../src/raft/types.js';
import { membershipOf } from '../../../src/raft/view.js';
import { maySpare, names } from '../membership.js';
import type { Step } from '../observation.js';
import type { World } from '../world.js';

/** Responses to a joint entry are delayed by this fraction of the minimum election timeout, so more entries follow. */
const LATE_PART = 0.4;

/**
 * One voter receives nothing while a new member is added and promoted. The final configuration reaches only the new
 * member, and then the leader is lost. The longest log is now on a member that the other voter has never heard of.
 */
export function leaveToNewcomer(world: World): void {
  const { members, network, snares, moments, coverage, clients, parameters } = world;
  const behind = members.find((each) => each !== world.leader() && maySpare(members, each));
  const spare = members.find((each) => !each.forms && each.isNew);
  if (behind?.replica === undefined || spare === undefined) return;
  const known = membershipOf(behind.replica.context.raft).configuration;
  clients.admit(spare.node);
  for (const other of members) if (other !== behind) network.cut(other.node, behind.node);
  snares.lay('newcomer', (effect, step) => {
    const next = changeIn(effect, step);
    const newcomer = next?.outgoing.length === 0 ? next.voters.find((voter) => !names(known, voter)) : undefined;
    const leader = members.find(({ process }) => process === step.process);
    if (newcomer === undefined || leader === undefined) return false;
    const { index } = membershipOf(step.context.raft);
    const others = members.filter(({ node }) => node !== leader.node && node !== newcomer.node);
    for (const { node } of others) network.cut(leader.node, node);
    moments.when(
      parameters.replica.electionMinMs,
      ({ process, context }) => sameMember(process.member, newcomer) && membershipOf(context.raft).index >= index,
      () => {
        if (!maySpare(members, leader)) return;
        coverage.count('longest log with a newcomer');
        // Messages that are queued on the broken links must not arrive when the links are restored.
        network.sever(leader.node);
        leader.kill({ lose: 'unsynced', underWay: 'lost' });
        world.lost = leader;
      },
    );
    return true;
  });
}

/**
 * A leader is removing a voter, and its disk stalls after the joint entry. The leader loses power after it has received
 * a pre-vote request. The longest log may now be on the member that it had already removed.
 */
export function stallWithinRemoval(world: World): void {
  const { members, network, snares, moments, scheduler, coverage, parameters } = world;
  const { electionMinMs, electionMaxMs, heartbeatMs } = parameters.replica;
  snares.lay('removal', (effect, step) => {
    const joint = changeIn(effect, step);
    const leader = members.find(({ process }) => process === step.process);
    if (joint === undefined || leader === undefined || joint.outgoing.length <= joint.voters.length) return false;
    for (const other of members) if (other !== leader) network.clog(other.node, leader.node, LATE_PART * electionMinMs);
    const { index } = membershipOf(step.context.raft);
    const when = (test: (next: Step) => boolean, act: () => void): void => {
      moments.when(2 * electionMaxMs, (next) => next.process === step.process && test(next), act);
    };
    when(
      ({ context }) => context.raft.persistence.stable >= index,
      () => {
        leader.disk.stall();
        scheduler.after(3 * electionMaxMs, () => {
          leader.disk.resume();
        });
      },
    );
    when(
      ({ events }) => events.some((event) => event.type === 'message' && event.message.type === 'preVote'),
      () => {
        // Give the leader's response time to arrive.
        scheduler.after(heartbeatMs, () => {
          if (world.healed) return;
          coverage.count('power lost within a removal');
          leader.kill({ lose: 'unsynced', underWay: 'lost' });
          leader.disk.resume();
          world.startLater(leader, heartbeatMs);
        });
      },
    );
    return true;
  });
}

/** Returns the configuration that a leader writes to its log with this effect, if any. */
function changeIn(effect: Step['effects'][number], { context }: Step): Configuration | undefined {
  if (effect.type !== 'persist' || context.raft.role.type !== 'leader') return undefined;
  return effect.write.entries.findLast(({ kind }) => kind === 'configuration')?.configuration;
}
