import { expect, it } from 'vitest';
import { trendsOf } from './growth.js';

it.each<[string, boolean, (minute: number) => number]>([
  ['a slow leak', true, (minute) => minute / 10],
  ['a leak under a sawtooth', true, (minute) => minute / 10 + 20 * (minute % 5)],
  ['a leak that starts halfway', true, (minute) => Math.max(minute, 30)],
  ['a sawtooth', false, (minute) => 20 * (minute % 5)],
  ['a cache that fills', false, (minute) => Math.min(minute, 30)],
  ['one step', false, (minute) => (minute < 45 ? 0 : 50)],
  ['rising spikes', false, (minute) => (minute % 10 === 9 ? minute : 0)],
  ['a drift within the noise', false, (minute) => minute / 100],
])('%s counts as growth: %s', (_, grows, heapAt) => {
  const samples = Array.from({ length: 61 }, (_, minute) => ({ node: { heapMiB: heapAt(minute), openFiles: 30 } }));

  expect(trendsOf(samples)).toMatchObject([
    { name: 'node', resource: 'heapMiB', grows },
    { name: 'node', resource: 'openFiles', grows: false },
  ]);
});
