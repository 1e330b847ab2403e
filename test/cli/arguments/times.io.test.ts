import { beforeEach, expect, it, vi } from 'vitest';
import { formatTime } from '../../../src/cli/arguments/format-time.js';
import { periodOf } from '../../../src/cli/arguments/times.js';

/** Berlin's clocks went forward on the day before. */
const NOW = Date.parse('2026-03-30T09:00+02:00');

beforeEach(() => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  return () => vi.unstubAllEnvs();
});

it.each([
  ['03:12', '03-30 03:12:00.000+02:00', 60_000],
  ['23:12:05', '03-29 23:12:05.000+02:00', 1_000],
  ['Yesterday at 12 AM', '03-29 00:00:00.000+01:00', 60_000],
  ['11pm', '03-29 23:00:00.000+02:00', 60_000],
  ['yesterday', '03-29 00:00:00.000+01:00', 23 * 3_600_000],
  ['2026/01/05 3:12 UTC', '01-05 04:12:00.000+01:00', 60_000],
  ['2026-01-05T03:12:00.123456-0530', '01-05 09:42:00.123+01:00', 1],
  ['2h ago', '03-30 07:00:00.000+02:00', 1],
  ['90 minutes', '03-30 07:30:00.000+02:00', 1],
  [String(NOW / 1_000), '03-30 09:00:00.000+02:00', 1_000],
  [`${NOW / 1_000}.250000`, '03-30 09:00:00.250+02:00', 1],
  ['Mon Jan  5 03:12:07 UTC 2026', '01-05 04:12:07.000+01:00', 1_000],
  ['Mon Jan  5 03:12:07 PM EST 2026', '01-05 21:12:07.000+01:00', 1_000],
  ['Mon Jan  5 03:12:07 -03 2026', '01-05 07:12:07.000+01:00', 1_000],
  ['Mon Jan  5 03:12:07 PM +04 2026', '01-05 12:12:07.000+01:00', 1_000],
  ['06:01:57.125Z', '03-30 08:01:57.125+02:00', 1],
  ['06:01:57Z', '03-30 08:01:57.000+02:00', 1_000],
  ['06:01:57.125+02:00', '03-30 06:01:57.125+02:00', 1],
  ['Mon 05 Jan 2026 03:12:07 AM CET', '01-05 03:12:07.000+01:00', 1_000],
  ['Mon  5 Jan 03:12:07 GMT 2026', '01-05 04:12:07.000+01:00', 1_000],
  ['Mon, 05 Jan 2026 03:12:07 -0400', '01-05 08:12:07.000+01:00', 1_000],
  ['Jan 05 03:12:07', '01-05 03:12:07.000+01:00', 1_000],
  ['Mon 2026-01-05 03:12:07 CET', '01-05 03:12:07.000+01:00', 1_000],
  ['January 5th, 2026, 3 p.m.', '01-05 15:00:00.000+01:00', 60_000],
  ['03:12 CEST', '03-30 03:12:00.000+02:00', 60_000],
  ['midnight', '03-30 00:00:00.000+02:00', 60_000],
  ['11pm yesterday', '03-29 23:00:00.000+02:00', 60_000],
  ['monday 3am', '03-30 03:00:00.000+02:00', 60_000],
  ['tuesday', '03-24 00:00:00.000+01:00', 86_400_000],
  ['03:12 UTC+09:00', '03-29 20:12:00.000+02:00', 60_000],
  ['yesterday 11pm..1am', '03-29 23:00:00.000+02:00', 121 * 60_000],
  ['friday 3am', '03-27 03:00:00.000+01:00', 60_000],
  ['last Monday 3am', '03-23 03:00:00.000+01:00', 60_000],
  ['an hour ago', '03-30 08:00:00.000+02:00', 1],
  ['02:00 to 04:00', '03-30 02:00:00.000+02:00', 121 * 60_000],
  ['08:00..10:00', '03-30 08:00:00.000+02:00', 121 * 60_000],
  ['14:00-16:00 UTC', '03-29 16:00:00.000+02:00', 121 * 60_000],
  ['02:00-02:10', '03-30 02:00:00.000+02:00', 11 * 60_000],
  ['2026-01-05 11pm - 1am', '01-05 23:00:00.000+01:00', 121 * 60_000],
  ['2:00-4:00pm', '03-29 14:00:00.000+02:00', 121 * 60_000],
  ['11pm..now', '03-29 23:00:00.000+02:00', 10 * 3_600_000 + 1],
  ['03:12:07.5', '03-30 03:12:07.500+02:00', 1],
  ['2026-01-05T03:12:07,123456789+00:00', '01-05 04:12:07.123+01:00', 1],
  ['2026-01-05 03:12:07+00', '01-05 04:12:07.000+01:00', 1_000],
  ['2h ago to now', '03-30 07:00:00.000+02:00', 7_200_001],
  ['02:00+04:00', '03-30 00:00:00.000+02:00', 60_000],
  ['02:00-0400', '03-30 08:00:00.000+02:00', 60_000],
  ['02:00:00-04:00', '03-30 08:00:00.000+02:00', 1_000],
  ['2026-01-05T02:00-04:00', '01-05 07:00:00.000+01:00', 60_000],
  ['Jan 13-14', '01-13 00:00:00.000+01:00', 2 * 86_400_000],
  ['January 5-20, 2026 UTC', '01-05 01:00:00.000+01:00', 16 * 86_400_000],
  ['13-14 Jan', '01-13 00:00:00.000+01:00', 2 * 86_400_000],
  ['2026-01-05 03:12:07.123456789 +0000 UTC', '01-05 04:12:07.123+01:00', 1],
  ['2026-01-05 03:12:07.5 -0600 CST m=+0.000012345', '01-05 10:12:07.500+01:00', 1],
  ['2026-01-05 03:12:07 -0300 -03', '01-05 07:12:07.000+01:00', 1_000],
])('reads %s', (typed, shown, ms) => {
  const period = periodOf(typed, NOW);
  const { from, to } = 'from' in period ? period : expect.fail(period.problem);
  expect([formatTime(from), to - from + 1]).toEqual([`2026-${shown}`, ms]);
  expect(periodOf(formatTime(from), NOW)).toEqual({ from, to: from });
});

it('reads its own output in UTC', () => {
  vi.stubEnv('TZ', 'UTC');
  expect(periodOf(formatTime(NOW - 750), NOW)).toEqual({ from: NOW - 750, to: NOW - 750 });
});

it.each([
  ['Dec 31 23:59:59', '2025-12-31T22:59:59Z'],
  ['May 04 03:12:07', '2025-05-04T01:12:07Z'],
  ['May 3-4', '2025-05-02T22:00Z'],
])('reads %s, which has no year, as the latest such day', (typed, time) => {
  expect(periodOf(typed, NOW)).toMatchObject({ from: Date.parse(time) });
});

it.each([
  ['6M', '6m for minutes, or 180d for months'],
  ['01:00-04:00', '"01:00 UTC-04:00", or give --at a range like "01:00 to 04:00"'],
  ['2026-01-05 02:00-04:00', '"01:00 to 04:00"'],
  ['03:12 -03', 'UTC-04:00'],
  ['02/03/2026', '2026-05-04'],
  ['2026-13-01', 'the month before the day'],
  ['5.1.2026', '2026-05-04'],
  ['2025-10-26 02:30', '"2025-10-26 02:30:00.000+02:00" or "2025-10-26 02:30:00.000+01:00"'],
  ['2025-10-26 01:30 to 02:30', 'showed it twice'],
  ['Jan 5 03:12 CST', 'UTC+HH:MM'],
  ['2025-07-01 03:12 CET', 'UTC+HH:MM'],
  ['2025-10-26 02:30:00 CET', 'UTC+HH:MM'],
  ['2025-11-02 01:30 ET', 'UTC+HH:MM'],
  ['Thu Jan 8 03:12:07 NST 2026', 'UTC+HH:MM'],
  ['now to 11pm', 'a range must begin before it ends'],
  ['friday midnight', '00:00'],
  ['last night', '"yesterday 11pm"'],
  ['last week', '"yesterday 11pm"'],
])('rejects the ambiguous %s, and names the forms that work', (typed, advice) => {
  const { problem } = periodOf(typed, NOW) as { problem: string };
  expect(problem).toMatch(/^is ambiguous: /);
  expect(problem).toContain(advice);
});

it.each([
  ['yesterday 23:00 UTC', '2026-03-29T23:00Z'],
  ['today 01:00 UTC', '2026-03-30T01:00Z'],
  ['monday 01:00 UTC', '2026-03-30T01:00Z'],
])('takes the date of %s from the typed zone', (typed, time) => {
  vi.stubEnv('TZ', 'Pacific/Honolulu');
  expect(periodOf(typed, NOW)).toMatchObject({ from: Date.parse(time) });
});

it('takes a shared abbreviation if it fits the local zone', () => {
  vi.stubEnv('TZ', 'America/Chicago');
  expect(periodOf('Jan 5 08:00 CST', NOW)).toMatchObject({ from: Date.parse('2026-01-05T14:00Z') });
});

it.each([
  ...['', '3', '24:00', '13pm', '2026-02-30', '1960-01-01', 'utc', '03:12 XYZ', '03:12 Asia/Tokyo'],
  ...['Tue Jan 5 2026', 'today 3am yesterday', '03:12 2026', '99999999d', 'March'],
])('rejects "%s"', (typed) => {
  expect(periodOf(typed, NOW)).toHaveProperty('problem', expect.stringMatching(/^is not a time/));
});
