/** Runs generated ORM programs, and judges them by the rules of oracle.ts. Run this before you change what a guard reloads. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FULL_TAG, IS_SOAK } from '../../support/gate.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { createTables, type Orm, ORMS, type Result, type Run, runPrograms, type Trace } from './interpreters.js';
import { limitsOf } from './limits.js';
import { type Breach, breachesOf } from './oracle.js';
import { drawProgram, linesOf, type Program, ROWS } from './program.js';

const CHOSEN_SEEDS = process.env['FENCEPOST_ORM_SEEDS'];
/** These seeds reach every limit. */
const FIXED_SEEDS = '1-300';
const TIMEOUT_MS = 1_800_000;

function programsOf(orm: Orm, seeds: string): Program[] {
  const [first = 1, last = first] = seeds.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => drawProgram(first + index, orm.sessions));
}

function summaryOf({ error, seen, rows }: Result): string {
  const values = ROWS.map((row) => `${row}: ${rows[row].balance} ${rows[row].state} v${rows[row].version}`);
  return `${error || `saw [${seen.join(', ')}]`}; ${values.join('; ')}`;
}

/** Shows a program up to the step `at`, with the result of each line. A row shows its balance, state and version. */
function report({ program, results }: Trace, at: number, problem: string): string {
  const lines = linesOf(program);
  const steps = results.slice(0, at + 1).map((result, index) => `${lines[index]} -> ${summaryOf(result)}`);
  return [`seed ${program.seed}: ${problem}`, ...steps].join('\n');
}

/** Returns the first breach of each program that no limit explains. After it, the oracle may have lost track. */
function bugsOf({ traces }: Run, orm: Orm): (Breach & { readonly trace: Trace })[] {
  return traces.flatMap((trace) => {
    const bug = breachesOf(trace, orm.name, true).find(({ limit }) => limit === undefined);
    return bug === undefined ? [] : [{ ...bug, trace }];
  });
}

const kind = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(kind === undefined).for(ORMS)('programs in $name', { timeout: TIMEOUT_MS }, (orm) => {
  let server: PostgresServer;
  const run = (seeds: string, isGuarded = true): Promise<Run> =>
    runPrograms(server, { orm, isGuarded }, programsOf(orm, seeds));

  beforeAll(async () => {
    if (kind !== undefined) server = await PostgresServer.start(kind);
    await createTables(server);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  it('keep the rules', async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const bugs = bugsOf(await run(CHOSEN_SEEDS ?? (IS_SOAK ? '1-2000' : FIXED_SEEDS)), orm);
    const examples = bugs.slice(0, 3).map(({ trace, at, rule }) => report(trace, at, rule));
    expect(bugs.length, examples.join('\n\n')).toBe(0);
  });

  it('reach each limit, with its warning', { tags: [FULL_TAG] }, async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const { traces, warnings } = await run(FIXED_SEEDS);
    const reached = new Set(traces.flatMap((trace) => breachesOf(trace, orm.name, true)).map(({ limit }) => limit));
    expect(reached).toEqual(new Set(limitsOf(orm.name).map(([name]) => name)));
    for (const [, { warning }] of limitsOf(orm.name))
      if (warning !== undefined) expect(warnings).toContainEqual(expect.stringContaining(warning));
  });

  // This shows that the oracle predicts the ORM's own version check exactly: no call fails or commits unexpectedly.
  it('without a guard, break only the rule about old values', { tags: [FULL_TAG] }, async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const { traces } = await run(CHOSEN_SEEDS ?? FIXED_SEEDS, false);
    const breaches = traces.flatMap((trace) => breachesOf(trace, orm.name, false).map((each) => ({ ...each, trace })));
    const surprises = breaches.filter(({ rule }) => rule !== 'worked on old values');
    expect(surprises.slice(0, 3).map(({ trace, at, rule }) => report(trace, at, rule))).toEqual([]);
    expect(breaches.filter(({ limit }) => limit === undefined)).not.toHaveLength(0);
  });
});
