import { describe, expect, it } from 'vitest';
import type { Context } from '../../../../src/replica/state.js';
import { forgottenCall, isIdle } from './forgotten.js';

/** Returns a leader with one open call of this type. */
function leader(type: string, work: object = {}, role: object = { type: 'leader' }): Context {
  const requests = new Map([[1, { at: { type: 'served' }, call: { type } }]]);
  const paced = { holderCalls: { waiting: [] }, largeRenewals: { waiting: [] }, otherCalls: { waiting: [] } };
  const leadership = {
    requests,
    pending: new Map(),
    rounds: [],
    waiting: [],
    revisions: { grantsBlocked: false },
    ...paced,
    ...work,
  };
  return { calls: requests, leadership, raft: { role } } as unknown as Context;
}

/** Returns a follower with one open call of this type, in the stage `at`. */
function follower(type: string, at: string): Context {
  const calls = new Map([[1, { at: { type: at }, call: { type } }]]);
  return { calls, raft: { role: { type: 'follower' } } } as unknown as Context;
}

describe('the BOUND check', () => {
  it('lets a follower serve no call but a leadership transfer', () => {
    expect(forgottenCall(follower('get', 'served'))).toBe('a get call waits for a leader term that has ended');
    expect(forgottenCall(follower('get', 'forwarded'))).toBeUndefined();
    expect(forgottenCall(follower('transferLeadership', 'served'))).toBeUndefined();
  });

  it('lets an idle leader keep an acquire open, but not a renewal', () => {
    expect(forgottenCall(leader('acquire'))).toBeUndefined();
    expect(forgottenCall(leader('renew'))).toBe('a renewal waits at an idle leader');
  });

  it.each([
    ['a later step', leader('renew', { holderCalls: { waiting: [{}] } })],
    ['an entry', leader('renew', { pending: new Map([[1, {}]]) })],
    ['a ReadIndex round', leader('renew', { rounds: [{}] })],
    ['the leader to serve', leader('renew', { waiting: [{}] })],
    ['a leadership transfer', leader('renew', {}, { type: 'leader', transfer: {} })],
    ['another node', follower('renew', 'forwarded')],
  ])('lets a renewal wait for %s', (_, context) => {
    expect(isIdle(context)).toBe(false);
    expect(forgottenCall(context)).toBeUndefined();
  });
});
