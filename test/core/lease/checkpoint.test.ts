import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/core/lease/commands.js';
import { leaseOf } from '../../../src/core/lease/lookup.js';
import type { State } from '../../../src/core/lease/state.js';
import type { Lease } from '../../../src/core/lease/types.js';
import { NOTHING, acquire, domain, emptyState, expire, granted, next, release, resultOf } from './kit.js';

function checkpoint(lease: Lease, leftMs: number): Command {
  return { type: 'checkpoint', leases: [{ domain: lease.domain, token: lease.token, leftMs }] };
}
function voided(lease: Lease): Command {
  return { type: 'clearCheckpoint', leases: [{ domain: lease.domain, token: lease.token }] };
}
function current(state: State): Lease {
  const lease = leaseOf(state, domain('a'));
  if (lease === undefined) throw new Error('a is free');
  return lease;
}

describe('Checkpoint and ClearCheckpoint', () => {
  it('set and clear the remaining TTL, and increment the version each time', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    expect(next(state, checkpoint(lease, 7_650))).toEqual({ result: { type: 'done' }, ...NOTHING });
    expect(current(state)).toEqual({ ...lease, version: 1, checkpointLeftMs: 7_650 });
    next(state, checkpoint(lease, 3_000));
    expect(current(state)).toEqual({ ...lease, version: 2, checkpointLeftMs: 3_000 });
    next(state, voided(lease));
    expect(current(state)).toEqual({ ...lease, version: 3, checkpointLeftMs: undefined });
  });

  it('do not mutate a lease object that was returned earlier', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    next(state, checkpoint(lease, 1));
    expect(lease).toMatchObject({ version: 0, checkpointLeftMs: undefined });
  });

  it('do nothing to a lease that is not live, nor to its successor', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    next(state, release(lease));
    const after = granted(state, 'a', 2);
    next(state, checkpoint(lease, 7_650));
    next(state, voided(lease));
    expect(current(state)).toBe(after);
  });

  it('take effect in any term', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    next(state, checkpoint(lease, 7_650), 1);
    next(state, voided(lease), 9);
    expect(current(state)).toMatchObject({ version: 2, checkpointLeftMs: undefined });
  });
});

describe('an expiry', () => {
  it.each([
    ['checkpoint', (lease: Lease) => checkpoint(lease, 7_650)],
    ['ClearCheckpoint, even without a checkpoint,', voided],
  ])('proposed before a %s does nothing, but ends the lease when proposed again', (_name, between) => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    next(state, between(lease));
    expect(next(state, expire([lease])).ended).toEqual([]);
    const seen = current(state);
    expect(next(state, expire([seen])).ended).toEqual([{ lease: seen, reason: 'expired' }]);
  });

  it('with a future version ends nothing', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    expect(next(state, expire([{ ...lease, version: 1 }])).ended).toEqual([]);
  });
});

describe('the end of a grant freeze', () => {
  it('takes effect only in the term in which it was proposed', () => {
    const state = emptyState({ grantsFrozen: true });
    next(state, { type: 'endFreeze', term: 1 }, 2);
    expect(resultOf(state, acquire(state, 'a', 1))).toMatchObject({ type: 'notGranted', reason: 'recovering' });
    next(state, { type: 'endFreeze', term: 2 }, 2);
    expect(resultOf(state, acquire(state, 'a', 1)).type).toBe('granted');
  });

  it('changes nothing if there is no freeze', () => {
    const state = emptyState();
    expect(next(state, { type: 'endFreeze', term: 1 })).toEqual({ result: { type: 'done' }, ...NOTHING });
    expect(state.grantsFrozen).toBe(false);
  });
});
