import { expect, it } from 'vitest';
import { loadScript } from './scripts.js';

type Run = Record<string, { seconds: number; files: Record<string, number> }>;
type Budgets = Record<string, { budget: number; files: Record<string, number> }>;

const { hostFactor, recorded, reportLines } = await loadScript<{
  hostFactor: (budgets: Budgets, run: Run) => number | undefined;
  recorded: (budgets: Budgets, run: Run, factor: number | undefined) => Budgets;
  reportLines: (budgets: Budgets, run: Run, factor: number | undefined) => string[];
}>('budget/compare.js');

const BUDGETS = { io: { budget: 70, files: { a: 10, b: 20, c: 10, d: 20 } }, sim: { budget: 50, files: {} } };
const report = (run: Run): string[] => reportLines(BUDGETS, run, hostFactor(BUDGETS, run));

it('a host of half the speed stays within the budget', () => {
  const run = { io: { seconds: 124, files: { a: 20, b: 44, c: 20, d: 38 } }, sim: { seconds: 90, files: {} } };
  expect(report(run)).toEqual([expect.stringContaining('2.00 times'), '  io: 62 of 70', '  sim: 45 of 50']);
});

it('names the files that grew and the costly new ones', () => {
  const run = { io: { seconds: 242, files: { a: 20, b: 40, c: 60, d: 40, new: 80, cheap: 2 } } };
  expect(report(run).slice(1)).toEqual([
    '  io: 121 of 70, OVER BUDGET',
    '    grew from 10 to 30: c',
    '    grew from 0 to 40: new',
  ]);
});

it('says so if it cannot correct for the host, or has no budget', () => {
  expect(report({ sim: { seconds: 90, files: {} }, changed: { seconds: 5, files: {} } })).toEqual([
    expect.stringContaining('no recorded test file'),
    '  sim: 90 of 50, OVER BUDGET',
    '  changed: 5, without a budget',
  ]);
});

it('records the files in the time of the first host, and raises no budget', () => {
  const run = { io: { seconds: 200, files: { a: 20, new: 180, cheap: 1 } } };
  expect(recorded(BUDGETS, run, 2)).toEqual({ io: { budget: 70, files: { a: 10, new: 90 } }, sim: BUDGETS.sim });
});
