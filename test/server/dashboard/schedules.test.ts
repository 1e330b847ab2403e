import { expect, it } from 'vitest';
import type { Schedule } from '../../../src/server/dashboard/api/types.js';
import { scheduleLabel, Schedules } from '../../../src/server/dashboard/model/schedules.js';

const IDLE: Schedule = { domain: 'a', state: 'SCHEDULE_STATE_IDLE', replicas: 2 };
const { signal } = new AbortController();

/** Returns an API with one schedule on each page, and the prefixes that it was asked for. */
function apiOf(all: readonly Schedule[]) {
  const prefixes: string[] = [];
  const schedules = (prefix: string, pageToken: string) => {
    prefixes.push(prefix);
    const at = Number(pageToken);
    const nextPageToken = at + 1 < all.length ? String(at + 1) : '';
    return Promise.resolve({ schedules: all.slice(at, at + 1), nextPageToken });
  };
  return { schedules, prefixes };
}

it.each<[Partial<Schedule>, string, string]>([
  [{}, 'on time', 'good'],
  [{ state: 'SCHEDULE_STATE_RUNNING', run: { attempt: 1 } }, 'running', 'info'],
  [{ state: 'SCHEDULE_STATE_RUNNING', run: { attempt: 2 }, late: true }, 'failing', 'bad'],
  [{ state: 'SCHEDULE_STATE_DUE', late: true, replicas: 0 }, 'late', 'bad'],
  [{ state: 'SCHEDULE_STATE_SUSPENDED', late: true }, 'suspended', 'bad'],
  [{ replicas: 0 }, 'no replica', 'warn'],
])('labels %j as %s', (change, text, tone) => {
  expect(scheduleLabel({ ...IDLE, ...change })).toEqual({ text, tone });
});

it('puts problems first, and reads a limited number of pages', async () => {
  const api = apiOf([IDLE, { ...IDLE, domain: 'b', late: true }, { ...IDLE, domain: 'c' }]);
  const schedules = new Schedules(api, '', () => [''], 2);
  await schedules.step(signal);
  expect([schedules.all.map(({ domain }) => domain), schedules.hasMore]).toEqual([['b', 'a'], true]);
});

it.each([
  ['', ['shop/', 'bank/']],
  ['shop/eu', ['shop/eu']],
  ['other/', []],
])('asks only for the readable parts of the prefix "%s"', async (prefix, asked) => {
  const api = apiOf([]);
  await new Schedules(api, prefix, () => ['shop/', 'bank/']).step(signal);
  expect(api.prefixes).toEqual(asked);
});
