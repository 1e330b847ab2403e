import { expect, test } from 'vitest';
import { loadScript } from '../../support/scripts.js';

interface Results {
  add(row: { table: string; load: string; system: string }, run: number, figures: Record<string, number>): void;
  cells(table: string): string[][];
}

const { median, quantile, turnOrder } = await loadScript<{
  median: (values: number[]) => number;
  quantile: (values: number[], share: number) => number;
  turnOrder: (items: string[], run: number) => string[];
}>('bench/stats.js');
const { Results, format, markdown } = await loadScript<{
  Results: new () => Results;
  format: (value: number) => string;
  markdown: (cells: string[][]) => string;
}>('bench/results.js');
const { aimCells } = await loadScript<{ aimCells: (results: Results, guardRows?: object[]) => string[][] }>(
  'bench/aims.js',
);
const { chart } = await loadScript<{ chart: (results: Results, caption: string) => string }>('bench/chart.js');

/** The rates of each system by run. An undefined rate is a failed turn. */
function resultsOf(rates: Record<string, (number | undefined)[]>): Results {
  const results = new Results();
  for (const [system, byRun] of Object.entries(rates)) {
    for (const [run, rate] of byRun.entries()) {
      if (rate !== undefined) results.add({ table: 'cycles', load: '64 × 1', system }, run, { 'cycles/s': rate });
    }
  }
  return results;
}

test('medians and quantiles sort by value', () => {
  expect([[100, 9, 20], [4, 1, 10, 2], []].map(median)).toEqual([20, 3, NaN]);
  const values = Array.from({ length: 100 }, (_, at) => 100 - at);
  expect([0, 0.5, 0.99, 1].map((share) => quantile(values, share))).toEqual([1, 50, 99, 100]);
});

test('every other run reverses the order of turns', () => {
  expect([0, 1, 2].map((run) => turnOrder(['a', 'b', 'c'], run).join(''))).toEqual(['abc', 'cba', 'abc']);
});

test('a ratio pairs the figures of one run, and leaves out a run that lacks one', () => {
  const results = resultsOf({ fencepost: [900, 10, 40, 60], etcd: [undefined, 5, 20, 6] });
  expect(results.cells('cycles')).toEqual([
    ['load', 'system', 'runs', 'cycles/s', 'range', 'fencepost ÷ this'],
    ['64 × 1', 'fencepost', '4', '50', '10–900', ''],
    ['64 × 1', 'etcd', '3', '6', '5–20', '2'],
  ]);
});

test('only the aims with both of their figures are reported', () => {
  expect(aimCells(resultsOf({ go: [60], etcd: [10], zookeeper: [120] })).slice(1)).toEqual([
    ['go, 64 × 1: cycles/s', 'zookeeper', '0.500', '≥ 1.1', 'missed'],
  ]);
});

test("a guard's aim refers to one writer", () => {
  const row = { resource: 'MariaDB 10.11', variant: 'domain layout' };
  const rows = [16, 1].map((writers) => ({ ...row, writers, 'against begin … commit': String(2 * writers) }));
  expect(aimCells(new Results(), rows).slice(1)).toEqual([
    ['MariaDB, domain layout: time', 'unfenced', '2', '≤ 2.5', 'met'],
  ]);
});

test('figures keep three digits, and a table drops its empty columns', () => {
  expect([0.12345, 12.345, 1_234_567.8, NaN].map(format)).toEqual(['0.123', '12.3', '1 234 568', '']);
  const cells = [
    ['a', 'empty', 'b'],
    ['long', '', '1'],
  ];
  expect(markdown(cells)).toBe('| a    | b |\n| ---- | - |\n| long | 1 |');
});

test('the chart draws medians to scale, and names what was not measured', () => {
  const svg = chart(resultsOf({ go: [10, 20, 90], zookeeper: [100] }), 'a <b> & c');
  const bars = [...svg.matchAll(/<rect x.* width="(\d+)".*\n.*>(.*)<\/text>/g)];
  expect(bars.map(([, width, label]) => `${label}: ${width}`)).toEqual(['20: 23', '100: 115']);
  expect(svg.match(/not measured/g)).toHaveLength(46);
  expect(svg).toContain('a &lt;b> &amp; c');
});
