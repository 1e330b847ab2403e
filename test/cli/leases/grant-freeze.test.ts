/** `get` and `list` while holders from an earlier incarnation may still work. */
import { expect, it } from 'vitest';
import type { GetStatusAnswer } from '../../../src/base/api.js';
import { LEASE, NOTHING, type Replies, run } from '../kit.js';

const HOUR_MS = 3_600_000;
const FREE = { domain: LEASE.domain, lease: undefined, leftMs: 0, queueLength: 0, coolDownLeftMs: 0 };
const status = (role: string, grantFreezeLeftMs: number | undefined) =>
  ({ type: 'getStatus', role, term: 1, grantFreezeLeftMs }) as GetStatusAnswer;

/** A follower responds. Each node counts the freeze from its own start. */
function frozen(followerMs: number | undefined, leaderMs: number | undefined): Replies {
  return (call) => {
    if (call.type === 'get') return { type: 'get', ...FREE, waiters: [] };
    if (call.type !== 'getStatus') return { type: 'list', domains: [], next: '' };
    const leader = { type: 'answered', status: status('leader', leaderMs) };
    return {
      ...status('follower', followerMs),
      ...(call.allMembers === true && { peers: [leader] }),
    } as GetStatusAnswer;
  };
}

it("get does not call a domain free, and gives the leader's remaining time", async () => {
  const replies = frozen(HOUR_MS, 3 * HOUR_MS);
  const { code, out } = await run('get orders/eu', replies);
  expect([code, out]).toEqual([0, expect.stringMatching(/held +unknown.*\ngrant freeze +3h0m more/)]);
  expect(JSON.parse((await run('get orders/eu --json', replies)).out)).toMatchObject({
    lease: null,
    grantFreezeLeftMs: 3 * HOUR_MS,
  });
});

it('get calls a domain free after the freeze, without waiting for the other members', async () => {
  const { out, calls } = await run('get orders/eu', frozen(undefined, undefined));
  expect(out).toMatch(/held +no/);
  expect(calls).not.toContainEqual(expect.objectContaining({ allMembers: true }));
});

it('get still prints its result if the call for the status fails', async () => {
  const replies = frozen(undefined, undefined);
  const { code, err } = await run('get orders/eu', (call, at) =>
    (call.type === 'getStatus' ? NOTHING : replies)(call, at),
  );
  expect([code, err]).toEqual([0, expect.stringContaining('did not say whether grants are frozen')]);
});

it('list says that its empty result is incomplete', async () => {
  expect(await run('list --json', frozen(HOUR_MS, HOUR_MS))).toMatchObject({
    code: 0,
    out: '',
    err: expect.stringContaining('Grants are frozen') as string,
  });
  expect((await run('list', frozen(undefined, undefined))).err).toBe('');
});
