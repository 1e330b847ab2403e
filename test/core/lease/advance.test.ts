import { describe, expect, it } from 'vitest';
import { createState } from '../../../src/core/lease/load.js';
import { summaryOf } from '../../../src/core/lease/state.js';
import { hashState } from '../../support/hash-state.js';
import { emptyState, granted, NUMBERING, next, rev } from './kit.js';

function atVersion2() {
  const state = emptyState();
  next(state, { type: 'raiseVersion', version: 2 });
  return state;
}

describe('an Advance', () => {
  it('takes the given revision, and the next token follows it', () => {
    const state = atVersion2();
    next(state, { type: 'advance', to: rev(1_000) });
    expect(state.revision).toBe(rev(1_000));
    expect(granted(state, 'd', 1).token).toBe(rev(1_001));
    expect(summaryOf(state)).toMatchObject({ clusterVersion: 2, skipped: 998 });
  });

  it.each([rev(2), rev(1), rev(-5_000)])('to %i, which is not ahead, is an ordinary entry', (to) => {
    const state = atVersion2();
    next(state, { type: 'advance', to });
    expect(state).toMatchObject({ revision: rev(2), skipped: 0 });
  });

  it('is a bug at cluster version 1', () => {
    expect(() => next(emptyState(), { type: 'advance', to: rev(9) })).toThrow('an Advance at cluster version 1');
  });
});

describe('the cluster version', () => {
  it('never falls, and survives a snapshot', () => {
    const state = atVersion2();
    next(state, { type: 'raiseVersion', version: 1 });
    expect(createState(summaryOf(state), NUMBERING, state.revision, []).clusterVersion).toBe(2);
  });

  it('is absent from the summary at version 1, which the first release must read', () => {
    expect(Object.keys(summaryOf(emptyState()))).toEqual(['forgotten', 'grantsFrozen', 'limits']);
  });

  it('is part of the state hash', () => {
    const other = emptyState();
    next(other, undefined);
    expect(hashState(atVersion2())).not.toBe(hashState(other));
  });
});
