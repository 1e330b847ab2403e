/** Tests the checkers: each gets a history that violates its invariant and must report it. */
import { describe, expect, it } from 'vitest';
import type { Message } from '../../../../src/core/raft/types.js';
import { type DiskView, Invariants, type NodeView } from './invariants.js';
import { LeaseOracle } from './lease-oracle.js';
import { member, parseConfiguration, parseLog } from './text.js';

const THREE = parseConfiguration('{A,B,C}');

function view(name: string, log: string, more: Partial<NodeView> = {}): NodeView {
  const entries = parseLog(log, 0);
  const last = entries.length;
  return {
    member: member(name),
    run: 1,
    role: 'follower',
    term: entries.at(-1)?.term ?? 0,
    commit: 0,
    applied: 0,
    stable: 0,
    last,
    compactionPoint: { index: 0, term: 0 },
    snapshotIndex: 0,
    configurationsSince: () => [THREE],
    entries: (from, to) => entries.slice(from, to),
    termAt: (index) => (index === 0 ? 0 : entries[index - 1]?.term),
    matches: [],
    ...more,
  };
}

function disk(name: string, log: string, term = 1, vote?: string): DiskView {
  const entries = parseLog(log, 0);
  const hard = { term, vote: vote === undefined ? undefined : member(vote) };
  return {
    member: member(name),
    hard,
    last: entries.length,
    snapshotIndex: 0,
    termAt: (index) => entries[index - 1]?.term,
  };
}

/** Returns the codes of the violations in a sequence of observations. */
function codes(...steps: { views: NodeView[]; disks?: DiskView[] }[]): string[] {
  const invariants = new Invariants();
  for (const { views, disks = [] } of steps) invariants.observe(views, disks);
  return [...new Set(invariants.violations.map((violation) => violation.split(':')[0] ?? ''))];
}

const leader = { role: 'leader' } as const;

describe('the invariant checkers', () => {
  it('accept a valid history', () => {
    const disks = [disk('A', '[1 1:x]'), disk('B', '[1 1:x]'), disk('C', '[]')];
    const a = view('A', '[1 1:x]', { ...leader, commit: 2, stable: 2, matches: [{ member: member('B'), match: 2 }] });
    expect(codes({ views: [a, view('B', '[1 1:x]'), view('C', '[]')], disks })).toEqual([]);
  });

  it('ES: two leaders in a term, also one that resumes it', () => {
    expect(codes({ views: [view('A', '[1]', leader), view('B', '[1]', leader)] })).toEqual(['ES']);
    expect(codes({ views: [view('A', '[1]', leader)] }, { views: [view('A', '[1]', { ...leader, run: 2 })] })).toEqual([
      'ES',
    ]);
  });

  it('ES and SYNC: two votes in a term, and one sent before it is durable', () => {
    const grant = (to: string): Message => {
      return { type: 'voteReply', from: member('B'), to: member(to), term: 1, granted: true, attempt: 1 };
    };
    const invariants = new Invariants();
    invariants.sent(grant('A'), disk('B', '[]', 1, 'A'), view('B', '[]'));
    expect(invariants.violations).toEqual([]);
    invariants.sent(grant('C'), disk('B', '[]', 1, 'C'), view('B', '[]'));
    expect(invariants.violations).toEqual(['ES: B votes twice in term 1']);
    const early = new Invariants();
    early.sent(grant('A'), disk('B', '[]', 0), view('B', '[]'));
    expect(early.violations).toEqual([
      'SYNC: B sends its vote in term 1 before it is durable',
      'SYNC: B sends term 1 before it is durable',
    ]);
  });

  it('SYNC: an entry acknowledged, or counted as stable, before it is durable', () => {
    const invariants = new Invariants();
    const base = {
      type: 'appendReply',
      from: member('B'),
      to: member('A'),
      term: 1,
      request: 1,
      durable: 0,
      diskLow: false,
    } as const;
    invariants.sent({ ...base, result: { type: 'matched', index: 2 } }, disk('B', '[1]'), view('B', '[1 1:x]'));
    expect(invariants.violations).toEqual(['SYNC: B acknowledges 2 in term 1 before it is durable']);
    expect(codes({ views: [view('B', '[1 1:x]', { stable: 2 })], disks: [disk('B', '[1]')] })).toEqual(['SYNC']);
  });

  it('LM: different content or predecessor at one index and term, decreasing terms, a leader that truncates', () => {
    expect(codes({ views: [view('A', '[1 1:x]'), view('B', '[1 1:y]')] })).toEqual(['LM']);
    expect(codes({ views: [view('A', '[1 2:x]'), view('B', '[2 2:x]')] })).toEqual(['LM']);
    expect(codes({ views: [view('A', '[2 1]')] })).toEqual(['LM']);
    const before = { views: [view('A', '[1 1:x]', leader)] };
    expect(codes(before, { views: [view('A', '[1]', { ...leader, term: 1 })] })).toEqual(['LM']);
  });

  it('LC: a later leader without a committed entry', () => {
    const disks = [disk('A', '[1 1:x]'), disk('B', '[1 1:x]')];
    const first = { views: [view('A', '[1 1:x]', { ...leader, commit: 2, stable: 2 })], disks };
    expect(codes(first, { views: [view('C', '[1 2]', leader)], disks })).toEqual(['LC']);
  });

  it('LC: an entry of an old term committed while a log of a later term lacks it', () => {
    const views = [view('A', '[1 1:x 3]', { ...leader, commit: 2 })];
    const disks = [disk('A', '[1 1:x 3]'), disk('B', '[1 1:x]')];
    expect(codes({ views, disks: [...disks, disk('C', '[1]')] })).toEqual([]);
    expect(codes({ views, disks: [...disks, disk('C', '[1 2]')] })).toEqual(['LC']);
  });

  it('LC: no violation if the other log has no later term, or has the entry in its snapshot', () => {
    const views = [view('A', '[1 1:x 3]', { ...leader, commit: 2 })];
    const beside = (rival: DiskView) => codes({ views, disks: [disk('A', '[1 1:x]'), disk('B', '[1 1:x]'), rival] });
    const compacted = { ...disk('C', '[1 1:x 2]'), termAt: (index: number) => (index === 3 ? 2 : undefined) };
    expect(beside(disk('C', '[1]', 2))).toEqual([]);
    expect(beside({ ...compacted, snapshotIndex: 2 })).toEqual([]);
    expect(beside({ ...disk('C', '[1 2 2]'), snapshotIndex: 1 })).toEqual(['LC']);
  });

  it.each([
    ['{A,B} learners {C}', 2, []],
    ['{A,B}', 2, ['SMS']],
    ['{A,B} learners {C2}', 2, ['SMS']],
    ['{A,B} learners {C}', 1, ['SMS']],
    // No log entry holds the initial configuration.
    ['{A,B,C}', 0, []],
  ])('SMS: a snapshot with %s as of entry %i', (text, configurationIndex, expected) => {
    const log = '[1 1:{A,B}]';
    const committed = parseConfiguration('{A,B} learners {C}');
    const entries = parseLog(log, 0).map((entry) =>
      entry.index === 2 ? { ...entry, configuration: committed } : entry,
    );
    const invariants = new Invariants();
    invariants.observe([view('A', log, { commit: 2, entries: () => entries })], [disk('A', log), disk('B', log)]);
    invariants.saved(member('A'), { index: 2, term: 1, configuration: parseConfiguration(text), configurationIndex });
    expect(invariants.violations.map((violation) => violation.split(':')[0])).toEqual(expected);
  });

  it('SMS: different entries committed or applied at one index, or a skipped entry', () => {
    const disks = ['A', 'B', 'C'].map((name) => disk(name, '[1 1:x]'));
    const first = { views: [view('A', '[1 1:x]', { commit: 2 })], disks };
    expect(codes(first, { views: [view('B', '[1 2:y]', { commit: 2 })], disks })).toEqual(['SMS']);
    const invariants = new Invariants();
    invariants.observe(first.views, disks);
    const [, x, y] = parseLog('[1 2:z 2:y]', 0);
    if (x === undefined || y === undefined) throw new Error('two entries were expected');
    invariants.applied(member('B'), 1, x);
    expect(invariants.violations).toEqual(['SMS: B applies an entry at 2 that is not the committed one']);
    invariants.restored(member('C'), 1, 1);
    invariants.applied(member('C'), 1, y);
    expect(invariants.violations.at(-1)).toBe('SMS: C applies 3 after 1');
  });

  it('CQ: committed without a majority of each voter set; SYNC: counted but not durable', () => {
    const some = [disk('A', '[1]'), disk('B', '[]'), disk('C', '[]')];
    expect(codes({ views: [view('A', '[1]', { commit: 1 })], disks: some })).toEqual(['CQ']);
    const joint = parseConfiguration('{A,B,C}->{C,D,E}');
    const old = [disk('A', '[1]'), disk('B', '[1]'), disk('C', '[1]'), disk('D', '[]'), disk('E', '[]')];
    expect(codes({ views: [view('A', '[1]', { commit: 1, configurationsSince: () => [joint] })], disks: old })).toEqual(
      ['CQ'],
    );
    const semaphore = view('A', '[1]', { ...leader, matches: [{ member: member('B'), match: 1 }] });
    expect(codes({ views: [semaphore], disks: some })).toEqual(['SYNC']);
  });

  it('CQ: a configuration committed without its own majorities, whichever configuration follows it', () => {
    const log = '[1 1:{A,D}->{A,E} 1]';
    const on = (...names: string[]) =>
      codes({ views: [view('A', log, { commit: 3 })], disks: names.map((name) => disk(name, log)) });
    expect(on('A', 'B', 'D', 'E')).toEqual([]);
    expect(on('A', 'B', 'D')).toEqual(['CQ']);
    expect(on('A', 'B', 'E')).toEqual(['CQ']);
  });

  it('MONO: the term, commit index, applied index or a match index decreases', () => {
    const disks = ['A', 'B', 'C'].map((name) => disk(name, '[1 1 1]'));
    const at = (more: Partial<NodeView>): { views: NodeView[]; disks: DiskView[] } => ({
      views: [view('A', '[1 1 1]', more)],
      disks,
    });
    expect(codes(at({ term: 3 }), at({ term: 2 }))).toEqual(['MONO']);
    expect(codes(at({ commit: 3 }), at({ commit: 2 }))).toEqual(['MONO']);
    expect(codes(at({ commit: 3, applied: 3 }), at({ commit: 3, applied: 2 }))).toEqual(['MONO']);
    const matched = (match: number) => at({ ...leader, matches: [{ member: member('B'), match }] });
    expect(codes(matched(3), matched(2))).toEqual(['MONO']);
    const invariants = new Invariants();
    invariants.restored(member('A'), 1, 5);
    invariants.restored(member('A'), 1, 3);
    expect(invariants.violations).toEqual(['MONO: A: applied 5 restored to 3']);
  });

  it('ORDER: applied index above the commit index, or stable index above the last index', () => {
    const disks = ['A', 'B', 'C'].map((name) => disk(name, '[1 1]'));
    expect(codes({ views: [view('A', '[1 1]', { commit: 1, applied: 2 })], disks })).toEqual(['ORDER']);
    expect(codes({ views: [view('A', '[1]', { stable: 2 })], disks: [] })).toEqual(['ORDER']);
  });

  it('LIN: a read that misses a write acknowledged before it', () => {
    const invariants = new Invariants();
    invariants.acknowledged('x');
    const mustSee = invariants.acknowledgedSoFar();
    invariants.acknowledged('y');
    invariants.checkRead('r', mustSee, ['x']);
    expect(invariants.violations).toEqual([]);
    invariants.checkRead('r', mustSee, ['y']);
    expect(invariants.violations).toEqual(['LIN: read r does not see x']);
  });

  it('ONCE and LEASE: one request with two tokens; a lower token after a higher one was returned', () => {
    const oracle = new LeaseOracle();
    oracle.granted('r1', 'd', 5, 0, 1);
    oracle.granted('r1', 'd', 5, 2, 3);
    // This request was sent before the higher token was returned, so its response is only late.
    oracle.granted('r2', 'd', 9, 4, 10);
    oracle.granted('r3', 'd', 7, 6, 11);
    expect(oracle.violations).toEqual([]);
    oracle.granted('r4', 'd', 8, 12, 13);
    oracle.granted('r1', 'd', 10, 14, 15);
    expect(oracle.violations).toEqual([
      'LEASE: an acquire of d is granted 8 after 9 was returned',
      'ONCE: request r1 was granted 5 and 10',
    ]);
  });
});
