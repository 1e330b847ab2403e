/** Runs generated ORM programs, and judges them by the rules of oracle.ts. Run this before you change what a guard reloads. */
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FULL_TAG, IS_SOAK } from '../../../support/gate.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { CURRENT } from '../build.js';
import { buildRelease } from '../history.js';
import { RELEASES } from '../releases.js';
import { createTables, type Orm, ORMS, type Result, type Run, runPrograms, type Trace } from './interpreters.js';
import { limitsOf } from './limits.js';
import { type Breach, breachesOf, type Rule } from './oracle.js';
import { drawProgram, linesOf, type Program, ROWS } from './program.js';

const CHOSEN_SEEDS = process.env['FENCEPOST_ORM_SEEDS'];
/** These seeds reach every limit, and every mistake of a release. */
const FIXED_SEEDS = '1-300';
const TIMEOUT_MS = 1_800_000;

/** The rules that a release breaks beyond the documented limits. Django's guard has differed only in its warnings. */
const MISTAKES: Record<string, Record<Orm['name'], Rule[]>> = {
  '0.5.0': { SQLAlchemy: ['worked on old values'], Hibernate: ['worked on old values'], Django: [] },
  '0.6.0': {
    SQLAlchemy: ['passed the version check'],
    Hibernate: ['passed the version check'],
    Django: [],
  },
  '0.7.0': { SQLAlchemy: ['worked on old values'], Hibernate: ['worked on old values'], Django: [] },
};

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

/** Returns the step at which a release has committed a correct call, and today's guard has failed it. */
function regressionOf(released: Trace, today: Trace, orm: Orm): number | undefined {
  // After the first difference, the two programs meet other rows.
  const at = released.results.findIndex(({ error, rows }, index) => {
    const now = today.results[index];
    return error !== now?.error || !isDeepStrictEqual(rows, now.rows);
  });
  if (at === -1 || released.results[at]?.error !== '' || today.results[at]?.error === '') return undefined;
  const wasWrong = breachesOf(released, orm.name, true).some(
    (breach) => breach.at === at && breach.limit !== 'the first call under a lease loads the version',
  );
  return wasWrong ? undefined : at;
}

const kind = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(kind === undefined).for(ORMS)('programs in $name', { timeout: TIMEOUT_MS }, (orm) => {
  let server: PostgresServer;
  let todaysRun: Promise<Run> | undefined;
  const run = (root: string, seeds: string, isGuarded = true): Promise<Run> =>
    runPrograms(server, { orm, root, isGuarded }, programsOf(orm, seeds));

  beforeAll(async () => {
    if (kind !== undefined) server = await PostgresServer.start(kind);
    await createTables(server);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  it('keep the rules', async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const bugs = bugsOf(await run(CURRENT.root, CHOSEN_SEEDS ?? (IS_SOAK ? '1-2000' : FIXED_SEEDS)), orm);
    const examples = bugs.slice(0, 3).map(({ trace, at, rule }) => report(trace, at, rule));
    expect(bugs.length, examples.join('\n\n')).toBe(0);
  });

  it('reach each limit, with its warning', { tags: [FULL_TAG] }, async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const { traces, warnings } = await (todaysRun ??= run(CURRENT.root, FIXED_SEEDS));
    const reached = new Set(traces.flatMap((trace) => breachesOf(trace, orm.name, true)).map(({ limit }) => limit));
    expect(reached).toEqual(new Set(limitsOf(orm.name).map(([name]) => name)));
    for (const [, { warning }] of limitsOf(orm.name))
      if (warning !== undefined) expect(warnings).toContainEqual(expect.stringContaining(warning));
  });

  // This shows that the oracle predicts the ORM's own version check exactly: no call fails or commits unexpectedly.
  it('without a guard, break only the rule about old values', { tags: [FULL_TAG] }, async (context) => {
    if (orm.missing !== undefined) context.skip(orm.missing);
    const { traces } = await run(CURRENT.root, CHOSEN_SEEDS ?? FIXED_SEEDS, false);
    const breaches = traces.flatMap((trace) => breachesOf(trace, orm.name, false).map((each) => ({ ...each, trace })));
    const surprises = breaches.filter(({ rule }) => rule !== 'worked on old values');
    expect(surprises.slice(0, 3).map(({ trace, at, rule }) => report(trace, at, rule))).toEqual([]);
    expect(breaches.filter(({ limit }) => limit === undefined)).not.toHaveLength(0);
  });

  const releases = RELEASES.filter(({ version }) => version in MISTAKES).slice(IS_SOAK ? 0 : -2);
  it.for(releases)(
    'show the mistakes of $version, and keep its correct calls',
    { tags: [FULL_TAG] },
    async (release, context) => {
      if (orm.missing !== undefined) context.skip(orm.missing);
      const released = await run((await buildRelease(release, context)).root, FIXED_SEEDS);
      const bugs = bugsOf(released, orm);
      console.log(
        `${orm.name} on ${release.version}: ${bugs.length} of ${released.traces.length} programs break a rule`,
      );
      expect(new Set(bugs.map(({ rule }) => rule))).toEqual(new Set(MISTAKES[release.version]?.[orm.name]));

      const { traces } = await (todaysRun ??= run(CURRENT.root, FIXED_SEEDS));
      const regressions = traces.flatMap((today, index) => {
        const at = regressionOf(released.traces[index] ?? today, today, orm);
        return at === undefined ? [] : [report(today, at, `${release.version} has committed this call`)];
      });
      expect(regressions.slice(0, 3)).toEqual([]);
    },
  );
});
