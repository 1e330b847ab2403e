/** Faults in the middle of a membership change, after which only one member can win an election. */
import { sameMember } from '../../../../src/core/raft/member.js';
import type { Configuration } from '../../../../src/core/raft/types.js';
import { membershipOf } from '../../../../src/core/raft/view.js';
import { canLoseDisk, listsMember } from '../membership.js';
import type { Step } from '../observation.js';
import type { World } from '../world.js';

/** Responses to a joint entry are delayed by this fraction of the minimum election timeout, so more entries follow. */
const LATE_PART = 0.4;

/**
 * One voter receives nothing while a new member is added and promoted. The final configuration reaches only the new
 * member, and then the leader is lost. The longest log is now on a member that the other voter has never heard of.
 */
export function leaveToNewcomer(world: World): void {
  const { members, network, effectTriggers, stepTriggers, coverage, clients, parameters } = world;
  const behind = members.find((each) => each !== world.leader() && canLoseDisk(members, each));
  const spare = members.find((each) => !each.mayBootstrap && each.isNew);
  if (behind?.replica === undefined || spare === undefined) return;
  const known = membershipOf(behind.replica.context.raft).configuration;
  clients.admit(spare.node);
  for (const other of members) if (other !== behind) network.partition(other.node, behind.node);
  effectTriggers.set('newcomer', (effect, step) => {
    const next = changeIn(effect, step);
    const newcomer = next?.outgoing.length === 0 ? next.voters.find((voter) => !listsMember(known, voter)) : undefined;
    const leader = members.find(({ process }) => process === step.process);
    if (newcomer === undefined || leader === undefined) return false;
    const { index } = membershipOf(step.context.raft);
    const others = members.filter(({ node }) => node !== leader.node && node !== newcomer.node);
    for (const { node } of others) network.partition(leader.node, node);
    stepTriggers.when(
      parameters.replica.electionMinMs,
      ({ process, context }) => sameMember(process.member, newcomer) && membershipOf(context.raft).index >= index,
      () => {
        if (!canLoseDisk(members, leader)) return;
        coverage.count('longest log with a newcomer');
        // Messages that are queued on the broken links must not arrive when the links are restored.
        network.sever(leader.node);
        leader.kill({ lose: 'unsynced', inFlight: 'lost' });
        world.lostLeader = leader;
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
  const { members, network, effectTriggers, stepTriggers, scheduler, coverage, parameters } = world;
  const { electionMinMs, electionMaxMs, heartbeatMs } = parameters.replica;
  effectTriggers.set('removal', (effect, step) => {
    const joint = changeIn(effect, step);
    const leader = members.find(({ process }) => process === step.process);
    if (joint === undefined || leader === undefined || joint.outgoing.length <= joint.voters.length) return false;
    for (const other of members)
      if (other !== leader) network.stall(other.node, leader.node, LATE_PART * electionMinMs);
    const { index } = membershipOf(step.context.raft);
    const when = (test: (next: Step) => boolean, act: () => void): void => {
      stepTriggers.when(2 * electionMaxMs, (next) => next.process === step.process && test(next), act);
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
          leader.kill({ lose: 'unsynced', inFlight: 'lost' });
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
