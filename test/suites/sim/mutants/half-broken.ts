import type { Mutant } from './mutant.js';

const FITNESS = 'src/raft/fitness.ts';
const VERDICTS = 'src/replica/health/verdicts.ts';
const FITNESS_DOC = 'docs/internals/partial-failures.md';

/** Mutants of the rules that judge a node that fails halfway. */
export const HALF_BROKEN_MUTANTS: readonly Mutant[] = [
  {
    name: 'stuck-leader-not-doubted',
    area: 'raft',
    file: 'src/raft/follower.ts',
    text: 'raft.challenge.isLeaderStuck = message.stuck === true;',
    replacement: '',
    rule: 'A leader that cannot commit gives way.',
    source: FITNESS_DOC,
    code: 'GAP',
  },
  {
    name: 'late-path-not-doubted',
    area: 'raft',
    file: FITNESS,
    text: '(getsNoEntries || getsNoLargeMessages) &&',
    replacement: '(getsNoEntries || (getsNoEntries && getsNoLargeMessages)) &&',
    rule: 'A leader whose large messages are late gives way, even while it commits small entries.',
    source: FITNESS_DOC,
    code: 'GAP',
  },
  {
    name: 'doubt-without-better-quorum',
    area: 'raft',
    file: FITNESS,
    text: ' && hasQuorumWithout(raft, leader.node);',
    replacement: ';',
    rule: 'A follower challenges its leader only if it knows a quorum that would do better.',
    source: FITNESS_DOC,
    code: 'CHALLENGE',
  },
  {
    name: 'slow-follower-blames-leader',
    area: 'raft',
    file: FITNESS,
    text: 'raft.challenge.isLeaderStuck && isDiskIdle(raft);',
    replacement: 'raft.challenge.isLeaderStuck && (isDiskIdle(raft) || true);',
    rule: 'A follower whose own disk delays the commit does not challenge the leader.',
    source: FITNESS_DOC,
    code: 'CHALLENGE',
  },
  {
    name: 'unfit-leader-wins-again',
    area: 'raft',
    file: FITNESS,
    text: '< SHUNNED_TIMEOUTS * options.electionMaxTicks',
    replacement: '< 0 * SHUNNED_TIMEOUTS * options.electionMaxTicks',
    rule: 'A deposed leader does not win the next election at once.',
    source: FITNESS_DOC,
    code: 'CHALLENGE',
  },
  {
    name: 'can-stop-ignores-verdicts',
    area: 'raft',
    file: 'src/base/verdict.ts',
    text: "voter === undefined || voter.condition === 'working'",
    replacement: "voter === undefined || !['silent'].includes(voter.condition)",
    rule: 'A stop is allowed only if a majority of working voters remains.',
    source: FITNESS_DOC,
    code: 'VERDICT',
  },
  {
    name: 'lossy-member-works',
    area: 'raft',
    file: VERDICTS,
    text: "if (isUnsteady(context, follower)) return 'unsteady';",
    replacement: "if (isUnsteady(context, follower) && follower.active) return 'working';",
    rule: 'A member that keeps losing contact does not work, even at a moment when it replies.',
    source: FITNESS_DOC,
    code: 'VERDICT',
  },
  {
    name: 'no-alarm-for-impaired-member',
    area: 'raft',
    file: 'src/replica/reads/responses.ts',
    text: '...impairedMembers(context).map(({ reason }) => reason),',
    replacement: '...impairedMembers(context).map(() => undefined),',
    rule: 'The leader raises an alarm for each member that fails halfway.',
    source: FITNESS_DOC,
    code: 'VERDICT',
  },
];
