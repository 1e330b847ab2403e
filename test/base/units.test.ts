import { expect, it } from 'vitest';
import { parseDuration, parseSize } from '../../src/base/units.js';

it.each([
  ['250ms', 250],
  ['30s', 30_000],
  [' 30 S ', 30_000],
  ['5m', 300_000],
  ['5 minutes', 300_000],
  ['1.1s', 1_100],
  ['.5h', 1_800_000],
  ['1h30m', 5_400_000],
  ['1d 2h', 93_600_000],
  ['0s', 0],
])('%j is a duration of %i ms', (text, ms) => {
  expect(parseDuration(text)).toBe(ms);
});

it.each(['', '30', 's', '-1s', '1h30', '1,5s', '1e3s', '0.1ms', '3 weeks', '30s!', `${'9'.repeat(20)}s`])(
  '%j is not a duration',
  (text) => {
    expect(parseDuration(text)).toBeUndefined();
  },
);

it.each([
  ['100B', 100],
  ['512MiB', 512 * 2 ** 20],
  ['512 mib', 512 * 2 ** 20],
  ['2Gi', 2 ** 31],
  ['1.5GB', 1_500_000_000],
  ['4kB', 4_000],
])('%j is a size of %i bytes', (text, bytes) => {
  expect(parseSize(text)).toBe(bytes);
});

it.each(['', '512', '512M', 'MiB', '-1GB', '1PB', '99999999TB'])('%j is not a size', (text) => {
  expect(parseSize(text)).toBeUndefined();
});
