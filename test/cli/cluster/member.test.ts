import { describe, expect, it, vi } from 'vitest';
import type { Answer, Call, ChangeMembersAnswer, MemberView } from '../../../src/base/api.js';
import type { DirectoryId, NodeId } from '../../../src/base/ids.js';
import { errorWith, type FencepostError } from '../../../src/client/errors.js';
import { type Run, run } from '../kit.js';

const MEMBER: MemberView = {
  node: 'n3' as NodeId,
  directory: 'b'.repeat(32) as DirectoryId,
  peerAddress: 'c:7201',
  voter: true,
  reachable: true,
  lag: 2,
};

function answer(done: boolean, progress: string): ChangeMembersAnswer {
  return { type: 'changeMembers', done, progress, members: [MEMBER] };
}

/** Returns the replies in order, one for each call of a change. A status request fails. */
function inTurn(...replies: (Answer | FencepostError)[]) {
  return ({ type }: Call) =>
    (type === 'changeMembers' ? replies.shift() : undefined) ?? errorWith('INTERNAL', 'no reply is left');
}

const changesOf = ({ calls }: Run) => calls.filter((call) => call.type === 'changeMembers');

describe('member', () => {
  it.each<[string, Extract<Call, { readonly type: 'changeMembers' }>['change']]>([
    ['add n4 d:7201', { type: 'add', node: 'n4' as NodeId, peerAddress: 'd:7201' }],
    ['promote n4', { type: 'promote', node: 'n4' as NodeId }],
    ['remove n4', { type: 'remove', node: 'n4' as NodeId }],
    ['replace n4', { type: 'replace', node: 'n4' as NodeId, peerAddress: undefined }],
    ['replace n4 d:7201', { type: 'replace', node: 'n4' as NodeId, peerAddress: 'd:7201' }],
    ['set-address n4 d:7201', { type: 'setAddress', node: 'n4' as NodeId, peerAddress: 'd:7201' }],
  ])('%s', async (words, change) => {
    const result = await run(`member ${words}`, inTurn(answer(true, 'n4 is well')));
    expect(result).toMatchObject({ code: 0, err: '', closed: 1 });
    expect(changesOf(result)).toEqual([{ type: 'changeMembers', change, force: false }]);
    expect(result.out).toBe(
      `n4 is well

MEMBER  PEER ADDRESS  PART   REACHABLE  LAG  DIRECTORY
n3      c:7201        voter  yes          2  ${'b'.repeat(32)}`,
    );
  });

  it('repeats the call until the change is done, and prints each progress message once', async () => {
    const waits = answer(false, 'n3 is catching up');
    const result = await run(
      'member replace n3 --json',
      inTurn(answer(false, 'asks'), waits, waits, answer(true, 'ok')),
    );
    expect(result.calls).toHaveLength(4);
    expect(result.err).toBe('asks\nn3 is catching up');
    expect(JSON.parse(result.out)).toEqual({ progress: 'ok', members: [MEMBER] });
  });

  it('forces a change only after it was rejected, and prints the reason first', async () => {
    const refused = errorWith('WOULD_LOSE_QUORUM', 'n2 is silent');
    const plain = await run('member remove n3', inTurn(refused));
    expect(plain).toMatchObject({ code: 3, out: '' });
    expect(plain.err).toContain('WOULD_LOSE_QUORUM: member: n2 is silent');
    const forced = await run('member remove n3 --force', inTurn(refused, answer(true, 'n3 is gone')));
    expect(forced.code).toBe(0);
    expect(changesOf(forced).map((call) => call.force)).toEqual([false, true]);
    expect(forced.err).toContain('n2 is silent. Forced: the cluster may be unavailable');
    const needless = await run('member remove n3 --force', inTurn(answer(true, 'n3 is gone')));
    expect(changesOf(needless)).toMatchObject([{ force: false }]);
    // --force does not override MEMBER_REFUSED, except in set-address: a member that moves need not respond yet.
    const stranger = errorWith('MEMBER_REFUSED', 'it is n5');
    expect(await run('member add n4 d:1 --force', inTurn(stranger))).toMatchObject({ code: 3 });
    expect(await run('member set-address n4 d:1 --force', inTurn(stranger, answer(true, 'ok')))).toMatchObject({
      code: 0,
    });
    const hopeless = await run('member remove n3 --force', inTurn(refused, refused));
    expect(hopeless.code).toBe(3);
  });

  it('remove says that nothing was removed only if the node was not a member', async () => {
    const status = { type: 'getStatus', role: 'leader', term: 1, alarms: [], members: [MEMBER] } as unknown as Answer;
    const replies = ({ type }: Call) => (type === 'getStatus' ? status : answer(true, 'not a member'));
    expect((await run('member remove n3', replies)).out).toMatch(/^not a member/);
    const typo = await run('member remove n9 --json', replies);
    expect([typo.code, JSON.parse(typo.out)]).toEqual([
      0,
      { progress: 'nothing was removed: not a member', members: [MEMBER] },
    ]);
  });

  it('--timeout-ms does not limit a node that is catching up', async () => {
    using now = vi.spyOn(performance, 'now');
    let nowMs = 0;
    now.mockImplementation(() => (nowMs += 1_000));
    const waits = answer(false, 'n3 is catching up');
    expect((await run('member replace n3 --timeout-ms 1', inTurn(waits, waits, answer(true, 'ok')))).code).toBe(0);
  });

  it('list shows the members as the leader sees them', async () => {
    const status = { type: 'getStatus', role: 'leader', term: 1, alarms: [], members: [MEMBER] } as unknown as Answer;
    const replies = (_: Call, endpoint?: string) => (endpoint === 'a:1' ? status : errorWith('UNREACHABLE', 'refused'));
    const result = await run('member list --endpoints a:1,b:2', replies);
    expect(result).toMatchObject({ code: 0, err: 'b:2: refused' });
    expect(result.out).toContain('n3      c:7201        voter  yes          2');
    expect(JSON.parse((await run('member list --endpoints a:1 --json', replies)).out)).toEqual([MEMBER]);
    expect(await run('member list --endpoints b:2', replies)).toMatchObject({ code: 3, out: '' });
  });

  it.each([
    ['member', 'the subcommand is missing'],
    [
      'member grow n4',
      'the subcommand must be one of list, add, promote, remove, replace, set-address, can-stop, not "grow"',
    ],
    ['member add n4', 'host:port is missing'],
    ['member add n4 d', 'the address must be HOST:PORT with a port from 1 to 65535, not "d"'],
    ['member promote', 'the node is missing'],
    ['member remove n/4', 'node "n/4" must be 1–63 characters'],
    ['member remove n4 n5', 'unexpected argument "n5"'],
    ['member list --force', '--force applies only to a membership change'],
  ])('rejects: %s', async (line, fault) => {
    const result = await run(line);
    expect(result).toMatchObject({ code: 2, calls: [] });
    expect(result.err).toContain(fault);
  });
});
