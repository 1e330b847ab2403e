/**
 * `node scripts/budget.js`: compares the CPU time of the last `.ci/run` with the budgets in `.ci/budget.json`, and names
 * the test files that have grown. With `--record`, it stores the times of that run's files, but changes no budget.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { hostFactor, recorded, reportLines } from './budget/compare.js';
import { root } from './prepare.js';

const { values } = parseArgs({ options: { record: { type: 'boolean' } } });
const BUDGET = join(root, '.ci/budget.json');
const DURATIONS = join(root, '.cache/durations');

/**
 * Returns the fields of each line of a file that `.ci/run` has written.
 * @param {string} name
 */
function rowsOf(name) {
  const lines = readFileSync(join(DURATIONS, name), 'utf8').match(/.+/g) ?? [];
  return lines.map((line) => line.split(/\s/));
}

/** @returns {import('./budget/compare.js').Run} */
function readRun() {
  const stepsWithFiles = readdirSync(DURATIONS);
  /** @type {import('./budget/compare.js').Run} */
  const run = {};
  for (const [step = '', , , stepSeconds] of rowsOf('steps')) {
    const part = (run[step.replace(/:.*/, '')] ??= { seconds: 0, files: {} });
    part.seconds += Number(stepSeconds);
    if (!stepsWithFiles.includes(`${step}.tsv`)) continue;
    // A file whose tests were all left out has no CPU time.
    for (const [, seconds, file = ''] of rowsOf(`${step}.tsv`)) if (seconds !== '?') part.files[file] = Number(seconds);
  }
  return run;
}

/** @type {unknown} */
const parsed = JSON.parse(readFileSync(BUDGET, 'utf8'));
const budgets = /** @type {import('./budget/compare.js').Budgets} */ (parsed);
const run = readRun();
const factor = hostFactor(budgets, run);
for (const line of reportLines(budgets, run, factor)) console.log(line);
if (values.record === true) writeFileSync(BUDGET, `${JSON.stringify(recorded(budgets, run, factor), undefined, 2)}\n`);
