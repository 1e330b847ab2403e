import { expect, it } from 'vitest';
import { Throttle } from '../../../src/cli/outbox/throttle.js';

it.each([
  [429, 60_000, 60_000],
  [503, 86_400_000, 300_000],
  [429, NaN, 1_000],
  [429, -5, 1_000],
  [500, 60_000, 0],
  [202, 60_000, 0],
])('after status %i and a Retry-After of %d ms, the queue pauses for %i ms', (status, askedMs, pauseMs) => {
  expect(new Throttle().pauseAfter(status, askedMs)).toBe(pauseMs);
});

it.each([410, 502, 503, 504])('status %i alone pauses the queue only while no other response arrives', (status) => {
  const throttle = new Throttle();
  const pauses = Array.from({ length: 17 }, () => throttle.pauseAfter(status, NaN));
  expect(pauses.slice(14)).toEqual([0, 1_000, 1_000]);
  throttle.pauseAfter(200, NaN);
  expect(throttle.pauseAfter(status, NaN)).toBe(0);
});
