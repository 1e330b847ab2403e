/** The dashboard's formats, URLs and chart geometry. */
// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { printable as printableInCli } from '../../../src/cli/output/printable.js';
import { compact, count, duration, endLabel, printable, timeOf } from '../../../src/server/dashboard/model/format.js';
import { axisTop, pathsOf } from '../../../src/server/dashboard/model/plot.js';
import { hashOf, parseRoute } from '../../../src/server/dashboard/model/route.js';

it.each([
  [-5, '0 ms'],
  [0.254, '0.25 ms'],
  [999.7, '1.0 s'],
  [59_990, '1 min'],
  [91_000, '1 min 31 s'],
  [3_599_900, '1 h'],
  [90_000_000, '1 d 1 h'],
])('%d ms is shown as %s', (ms, text) => {
  expect(duration(ms)).toBe(text);
});

it('shortens rates and groups counts', () => {
  expect([0, 0.5, 12.54, 999.9, 12_345].map(compact)).toEqual(['0', '0.5', '12.5', '1k', '12.3k']);
  expect([999, 1_234_567].map(count)).toEqual(['999', '1\u202f234\u202f567']);
});

it('invents neither a time nor a reason', () => {
  expect([undefined, '0', '17'].map(timeOf)).toEqual([undefined, undefined, 17]);
  expect(endLabel('END_REASON_OF_A_NEWER_NODE')).toEqual({ text: 'ended', tone: 'plain' });
});

it('restores every route from its URL', async () => {
  const part = fc.oneof(fc.string({ unit: 'grapheme' }), fc.constantFrom('gpu#1', 'a+b=c&d', '%2F'));
  await fc.assert(
    fc.property(fc.record({ prefix: part, contains: part, domain: part }), (route) => {
      expect(parseRoute(new URL(hashOf(route), 'http://localhost').hash)).toEqual(route);
    }),
  );
});

it('ends an axis at a round number', () => {
  expect([0, 0.03, 1, 41, 801].map(axisTop)).toEqual([1, 0.03, 1, 60, 1_000]);
});

it('interrupts a line where nothing was measured', () => {
  const points = [
    [0, 0],
    [1, 2],
    [2, undefined],
    [4, 1],
  ] as const;
  expect(pathsOf(points, { from: 0, to: 4, top: 2 }).line).toBe('M0.00 100.00L25.00 0.00M100.00 50.00m-1 0h2');
});

it('escapes the same characters as the CLI', () => {
  const all = Array.from({ length: 0x10000 }, (_, unit) => String.fromCharCode(unit));
  expect(all.filter((unit) => printable(unit) !== printableInCli(unit))).toEqual([]);
});
