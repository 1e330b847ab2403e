import type { Call, MemberChange } from '../../../../../src/base/api.js';
import { membershipOf } from '../../../../../src/core/raft/view.js';
import type { SimMember } from '../../member.js';
import { sameMachines } from '../../profiles/alike.js';
import type { Scenario, Stage } from './stage.js';

const ONE_MEMBER_AND_A_SPARE = { ...sameMachines(2), nodes: 1, spares: 1, faultWeights: [], deaf: 'nobody' } as const;

/** Scenarios in which the next election needs a voter that is being removed. */
export const MEMBER_SCENARIOS: readonly Scenario[] = [
  {
    // The voter was added later, so only the joint configuration tells the restarted leader its address.
    name: 'restarted within a removal',
    overrides: () => ONE_MEMBER_AND_A_SPARE,
    async run(stage, leader) {
      const voter = await addVoter(stage, leader);
      await beginRemoval(stage, leader, voter);
      stage.partition([leader], [voter]);
      await stage.settle();
      stage.world.network.sever(leader.node);
      leader.kill({ lose: 'none', inFlight: 'lost' });
    },
  },
  {
    // The leader loses the final configuration and the entries before it, which survive only on the removed voter.
    name: 'longest log on a removed voter',
    overrides: () => ONE_MEMBER_AND_A_SPARE,
    async run(stage, leader) {
      const voter = await addVoter(stage, leader);
      await beginRemoval(stage, leader, voter);
      stage.partition([voter], [leader]);
      await stage.settle();
      stage.stall([leader]);
      await stage.fillLog(leader, 2);
      stage.world.network.heal();
      await stage.step(leader, ({ events }) =>
        events.some((event) => event.type === 'message' && event.message.type === 'preVote'),
      );
      await stage.settle();
      leader.kill({ lose: 'unsynced', inFlight: 'lost' });
    },
  },
  {
    // Without force, a leader would first transfer its leadership, and never lead a configuration that lacks it.
    name: 'leader removed by force',
    overrides: () => ONE_MEMBER_AND_A_SPARE,
    async run(stage, leader) {
      const voter = await addVoter(stage, leader);
      await beginRemoval(stage, leader, leader, true);
      await stage.step(leader, ({ context }) => membershipOf(context.raft).configuration.outgoing.length === 0);
      stage.partition([leader], [voter]);
      await stage.fillLog(leader, 2);
      await stage.settle();
      stage.world.network.heal();
    },
  },
];

async function addVoter(stage: Stage, leader: SimMember): Promise<SimMember> {
  const spare = stage.other(leader);
  await complete(stage, leader, { type: 'add', node: spare.node, peerAddress: `${spare.node}:7201` });
  await complete(stage, leader, { type: 'promote', node: spare.node });
  return spare;
}

/** Resolves as soon as the leader has appended the joint configuration. */
function beginRemoval(stage: Stage, leader: SimMember, { node }: SimMember, force = false): Promise<void> {
  stage.begin(stage.call(leader, callOf({ type: 'remove', node }, force)));
  return stage.step(leader, ({ context }) => membershipOf(context.raft).configuration.outgoing.length > 0);
}

/** Repeats a change until it is done. */
export async function complete(stage: Stage, leader: SimMember, change: MemberChange): Promise<void> {
  for (;;) {
    const response = await stage.call(leader, callOf(change));
    await stage.settle();
    if (response?.type === 'changeMembers' && response.done) return;
  }
}

function callOf(change: MemberChange, force = false): Call {
  return { type: 'changeMembers', change, force };
}
