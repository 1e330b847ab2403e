import type { Step } from '../observation.js';
import type { World } from '../world.js';

/** Reports a follower that challenges its leader within the next `ms`. `although` says why that is needless. */
export function forbidChallenges({ stepTriggers, report }: World, ms: number, although: string): void {
  const challenges = ({ effects, context: { raft } }: Step): boolean =>
    raft.leader !== undefined && effects.some((effect) => effect.type === 'send' && effect.message.type === 'preVote');
  stepTriggers.when(ms, challenges, () => {
    report({ code: 'CHALLENGE', text: `a follower challenged its leader, although ${although}` });
  });
}
