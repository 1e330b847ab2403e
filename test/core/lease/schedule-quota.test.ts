import { expect, it } from 'vitest';
import { MAX_SCHEDULES } from '../../../src/base/limits.js';
import { acquire, emptyState, next, resultOf, withdraw } from './kit.js';

const schedule = { cron: '', timeZone: '', everyMs: 1_000, latestOnly: false };

it('a principal gets half of the schedules that others leave, and can still join its own', () => {
  const state = emptyState();
  let request = 0;
  const join = (name: string, principal: string) => {
    const result = resultOf(state, acquire(state, name, ++request, { schedule, principal, waitMs: 1_000 }));
    if (result.type === 'queued') next(state, withdraw(name, request));
    return result.type;
  };
  const fill = (principal: string) => {
    let created = 0;
    while (join(`${principal}/${created}`, principal) === 'queued') created++;
    return created;
  };
  expect([fill('first'), fill('second')]).toEqual([MAX_SCHEDULES / 2, MAX_SCHEDULES / 4]);
  expect(state.schedules.size).toBe(0.75 * MAX_SCHEDULES);
  expect([join('first/0', 'first'), join('first/new', 'first')]).toEqual(['queued', 'overQuota']);
});
