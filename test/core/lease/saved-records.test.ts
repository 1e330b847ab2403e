import { expect, it } from 'vitest';
import { savedRecords, takeChanges } from '../../../src/core/lease/records.js';
import { emptyState, granted, next, queued, release } from './kit.js';

it('the saved records begin with the finished requests, and do not follow later changes', () => {
  const state = emptyState();
  next(state, release(granted(state, 'ended', 0)));
  const held = granted(state, 'held', 1);
  queued(state, 'held', 2);
  const { put } = takeChanges(state);
  const saved = savedRecords(state);

  next(state, release(held));
  granted(state, 'later', 3);

  expect([...saved].map(({ type }) => type)).toEqual(['finished', 'domain', 'waiter']);
  expect([...saved]).toEqual(expect.arrayContaining([...put]));
});
