import { expect, it } from 'vitest';
import { createCalendar } from '../../../src/server/node/calendar.js';

function dueTimes(cron: string, timeZone: string, from: string, count: number): string[] {
  const calendar = createCalendar();
  let unixMs = Date.parse(from);
  return Array.from({ length: count }, () => {
    const next = calendar.nextAfter(cron, timeZone, unixMs);
    if (typeof next !== 'number') throw new Error(next.problem);
    unixMs = next;
    return new Date(next).toISOString().slice(5, 16);
  });
}

it('a time that summer time skips is due when the clocks have moved', () => {
  expect(dueTimes('30 2 * * *', 'Europe/Berlin', '2027-03-26T12:00Z', 3)).toEqual([
    '03-27T01:30',
    '03-28T01:00',
    '03-29T00:30',
  ]);
  expect(dueTimes('0 0 * * *', 'America/Santiago', '2027-09-04T12:00Z', 2)).toEqual(['09-05T04:00', '09-06T03:00']);
  expect(dueTimes('15 2 * * *', 'Australia/Lord_Howe', '2027-10-01T20:00Z', 2)).toEqual(['10-02T15:30', '10-03T15:15']);
});

it('a fixed time that occurs twice is due once, even for a leader that begins within the second hour', () => {
  expect(dueTimes('30 2 * * *', 'Europe/Berlin', '2027-10-30T12:00Z', 2)).toEqual(['10-31T00:30', '11-01T01:30']);
  expect(dueTimes('30 2 * * *', 'Europe/Berlin', '2027-10-31T01:10Z', 1)).toEqual(['11-01T01:30']);
});

it('a job for every hour keeps its pace through both changes', () => {
  expect(dueTimes('0 * * * *', 'Europe/Berlin', '2027-10-30T23:10Z', 3)).toEqual([
    '10-31T00:00',
    '10-31T01:00',
    '10-31T02:00',
  ]);
  expect(dueTimes('0 * * * *', 'Europe/Berlin', '2027-03-27T23:10Z', 3)).toEqual([
    '03-28T00:00',
    '03-28T01:00',
    '03-28T02:00',
  ]);
});

it('the result for one start is not reused for an earlier start', () => {
  const calendar = createCalendar();
  const at = (time: string) => calendar.nextAfter('@daily', 'UTC', Date.parse(time));
  expect([at('2027-05-02T10:00Z'), at('2027-05-02T23:59Z'), at('2027-05-01T10:00Z')]).toEqual(
    ['2027-05-03', '2027-05-03', '2027-05-02'].map((day) => Date.parse(day)),
  );
});

it.each([
  ['0 0 30 2 *', 'UTC', 'no future date matches it'],
  ['61 * * * *', 'UTC', 'minute: 61'],
  ['0 0 0 1 1 * 2030', 'UTC', '5 or 6'],
  ['2030-01-01T00:00:00', 'UTC', 'it is a date'],
  ['0 0 * * *', 'Mars/Olympus', 'Invalid time zone specified: Mars/Olympus'],
])('%s in %s has a problem', (cron, timeZone, text) => {
  expect(createCalendar().nextAfter(cron, timeZone, Date.parse('2027-01-01'))).toEqual({
    problem: expect.stringContaining(text) as string,
  });
});
