import { divergedMembers } from '../../../../../src/server/monitoring/divergence.js';
import { currentConfiguration } from '../../../../../src/core/replica/membership/current.js';
import type { Context } from '../../../../../src/core/replica/state.js';
import { hashState } from '../../../../support/hash-state.js';
import { sameMachines } from '../../profiles/alike.js';
import { chance } from '../../random.js';
import type { Scenario } from './stage.js';

const MEMBERS = 5;

/**
 * Two of five members have the same damage, and some members miss the comparison. Reports DIVERGED if a healthy member
 * is stopped, or if a damaged one is spared although it and a healthy majority were compared. The rest of the run
 * checks that the cluster serves without the stopped members.
 */
export const DIVERGENCE_SCENARIO: Scenario = {
  name: 'two members diverged',
  overrides: () => ({ ...sameMachines(MEMBERS), faultWeights: [], deaf: 'nobody' }),
  async run(stage) {
    const { world, random } = stage;
    while (!world.members.every(({ replica }) => replica !== undefined)) await stage.settle();
    const first = stage.other();
    const damaged = [first, stage.other(first)];
    while (!damaged.some(({ gone }) => gone)) {
      await stage.settle();
      const leading = world.leader()?.replica?.context;
      if (leading === undefined) continue;
      const hashes = world.members.flatMap((member) => {
        const context = member.replica?.context;
        if (context?.applied !== leading.applied || chance(random, 300)) return [];
        return [{ ...context.options.self, hash: hashOf(context, damaged.includes(member)), member }];
      });
      const diverged = divergedMembers(currentConfiguration(leading), hashes);
      const hasMajority = 2 * hashes.filter(({ member }) => !damaged.includes(member)).length > MEMBERS;
      for (const { member, node } of hashes) {
        const stops = diverged.some((each) => each.node === node);
        if (damaged.includes(member) ? hasMajority && !stops : stops)
          world.report({
            code: 'DIVERGED',
            text: `${node} ${stops ? 'is healthy, but stops' : 'is damaged, but serves'}`,
          });
        if (!stops) continue;
        member.gone = true;
        member.kill({ lose: 'none', inFlight: 'lost' });
      }
    }
  },
};

/** Only a copy of the state is damaged, so that all other checkers can stay on. */
function hashOf({ lease }: Readonly<Context>, isDamaged: boolean): string {
  return hashState(isDamaged ? { ...lease, grantsFrozen: !lease.grantsFrozen } : lease);
}
