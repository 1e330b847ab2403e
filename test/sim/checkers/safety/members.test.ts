import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../../src/raft/types.js';
import { type DiskView, keyOf } from '../../../scenario/harness/invariants.js';
import { member, parseConfiguration } from '../../../scenario/harness/text.js';
import type { Step } from '../../observation.js';
import { MembershipChecker } from './members.js';

describe('MEMBER: a new voter', () => {
  const LEARNS = '{A} learners {B}';
  const lacks = (index: number): string[] => [
    `MEMBER: B is promoted to voter but lacks entry ${index}, which added it`,
  ];

  /** The `committed` configurations start at index 5. B's log on disk ends at `last`. The leader uses `newest`. */
  function faults(committed: readonly string[], last: number, { newest = '{A}->{A,B}', commit = 9 } = {}): string[] {
    const found: string[] = [];
    const judge = new MembershipChecker(({ code, text }) => found.push(`${code}: ${text}`));
    for (const [at, text] of committed.entries())
      judge.committed({ index: 5 + at, configuration: parseConfiguration(text) } as Entry);
    const raft = { role: { type: 'leader' }, commit, configurations: [{ configuration: parseConfiguration(newest) }] };
    const step = { process: { run: 1 }, events: [], effects: [], context: { raft } } as unknown as Step;
    judge.stepped(step, new Map([[keyOf(member('B')), { last } as DiskView]]));
    return found;
  }

  it('must have the entry that added it, but a learner need not', () => {
    expect(faults([LEARNS], 5)).toEqual([]);
    expect(faults([LEARNS], 4)).toEqual(lacks(5));
    expect(faults([LEARNS], 4, { newest: LEARNS })).toEqual([]);
  });

  it('needs no later entry, unless it was removed and added again', () => {
    expect(faults([LEARNS, '{A} learners {B,C}'], 5)).toEqual([]);
    expect(faults([LEARNS, '{A}', LEARNS], 6)).toEqual(lacks(7));
  });

  it('is not checked at a leader that has not committed the entry that added it', () => {
    expect(faults([LEARNS], 4, { commit: 4 })).toEqual([]);
    expect(faults([LEARNS], 4, { commit: 5 })).toEqual(lacks(5));
  });
});

describe('MEMBER: a node in term 2 that is told it is not a member', () => {
  interface Turn {
    readonly events?: readonly object[];
    readonly effects?: readonly object[];
    readonly leader?: object;
    readonly run?: number;
  }
  const TICK = { type: 'tick' };
  const told = (term: number): Turn => ({ events: [{ type: 'message', message: { type: 'notMember', term } }] });
  const sends = (type: string): Turn => ({ effects: [{ type: 'send', message: { type } }] });
  const campaigns = sends('preVote');

  it.each<[string, Turn[], string[]]>([
    ['must not campaign', [told(2), {}, campaigns], ['MEMBER']],
    ['may respond', [told(2), sends('preVoteReply')], []],
    ['may campaign if the message is from an older term', [told(1), campaigns], []],
    ['may campaign after it has heard of a leader', [told(2), { leader: member('A') }, campaigns], []],
    ['may campaign after a step of several events', [told(2), { events: [TICK, TICK] }, campaigns], []],
    ['may campaign after a restart', [told(2), { ...campaigns, run: 2 }], []],
  ])('%s', (_, turns, codes) => {
    const found: string[] = [];
    const judge = new MembershipChecker(({ code }) => found.push(code));
    for (const { events = [TICK], effects = [], leader, run = 1 } of turns) {
      const context = { raft: { role: { type: 'follower' }, hard: { term: 2 }, leader } };
      judge.stepped({ process: { run, member: member('B') }, events, effects, context } as unknown as Step, new Map());
    }
    expect(found).toEqual(codes);
  });
});
