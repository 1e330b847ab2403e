import { expect, it } from 'vitest';
import { Throttle } from '../../../src/cli/outbox/throttle.js';

const DOMAINS = Array.from({ length: 17 }, (_, index) => `orders/${index}`);

it.each([
  [429, 60_000, 60_000],
  [503, 86_400_000, 300_000],
  [429, NaN, 1_000],
  [429, -5, 1_000],
  [410, NaN, 1_000],
  [502, NaN, 1_000],
  [504, NaN, 1_000],
  [500, 60_000, 0],
  [202, 60_000, 0],
])('status %i with a Retry-After of %d ms pauses for %i ms, from the 16th domain on', (status, askedMs, pauseMs) => {
  const throttle = new Throttle();
  const pauses = DOMAINS.map((domain) => throttle.pauseAfter(domain, status, askedMs));
  expect(pauses.slice(14)).toEqual([0, pauseMs, pauseMs]);
});

it('never stops other domains because one domain is limited', () => {
  const throttle = new Throttle();
  for (let attempt = 0; attempt < 20; attempt++) expect(throttle.pauseAfter('accounts/7', 429, 60_000)).toBe(0);
});

it('counts the domains afresh after any other response', () => {
  const throttle = new Throttle();
  for (const domain of DOMAINS) throttle.pauseAfter(domain, 429, 60_000);
  throttle.pauseAfter('orders/0', 200, NaN);
  expect(throttle.pauseAfter('orders/1', 429, 60_000)).toBe(0);
});
