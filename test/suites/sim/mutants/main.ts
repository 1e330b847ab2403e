/** `npm run mutants`: mutation testing. Removes each safety rule in turn and requires the simulator to detect it. */
import { bundle, removeBundles } from '../runner/bundle.js';
import { mutationOptions, type MutationOptions, UsageError } from '../runner/options.js';
import { inParallel, numbers, Worker } from '../runner/pool.js';
import { ENTRY } from '../runner/sim.js';
import { killedBy, patchedFunctions } from './kill.js';
import { likelySeeds, readKillingSeeds, recordKillingSeed } from './killing-seeds.js';
import { needsOwnChecker, patchesOf, type Mutant } from './mutant.js';
import { MUTANTS } from './mutants.js';

/** With `--checkers relation`, the refinement check alone must kill at least this many mutants. */
const MIN_REFINEMENT_KILLS = 15;
/** A mutant that is killed within this many seeds is run with two more series of seeds, to get a median of three. */
const REPEAT_WITHIN = 40;
/** With `--known-seeds`, the search begins with this many similar seeds for each one of `--max-seeds`. */
const LIKELY_FRACTION = 0.2;
/** The first seeds of the three series, far apart. */
const SERIES = [1, 1_000_001, 2_000_001] as const;

/** The outcome for one mutant. */
export interface Verdict {
  readonly mutant: Mutant;
  /** The check that killed the mutant, or undefined if it survived. */
  readonly by: string | undefined;
  /** The number of seeds up to the kill, for each series that killed the mutant. */
  readonly seeds: readonly number[];
  /** The failures that did not count as a kill, as a count for each code. */
  readonly otherFailures: readonly string[];
}

/** Runs the command and returns its exit code, which is 0 if all mutants were killed. */
export async function main(args: readonly string[], print: (line: string) => void): Promise<number> {
  const options = mutationOptions(args);
  const chosen = MUTANTS.filter(
    ({ name, quick }) => (options.only === undefined || name === options.only) && (!options.quick || quick === true),
  );
  if (chosen.length === 0) {
    throw new UsageError(
      `unknown mutant ${options.only ?? ''}; the mutants are ${MUTANTS.map(({ name }) => name).join(', ')}`,
    );
  }
  try {
    const baselineFailure = await findBaselineFailure(numbers(1, options.cleanSeeds), options.jobs);
    if (baselineFailure !== undefined) {
      print(
        `error: ${baselineFailure}. Mutation testing needs the unchanged code to pass; investigate with npm run sim.`,
      );
      return 1;
    }
    const recorded = readKillingSeeds();
    const verdicts: Verdict[] = [];
    await inParallel(chosen, options.jobs, async (each) => {
      const verdict = await testMutant(each, options);
      verdicts.push(verdict);
      const [killingSeed] = verdict.seeds;
      if (options.record && killingSeed !== undefined) recordKillingSeed(each.name, killingSeed);
      print(`${verdicts.length}/${chosen.length} ${line(verdict)}`);
      const isOutdated = killingSeed !== undefined && killingSeed !== recorded.get(each.name)?.[0];
      if (options.knownSeeds && !options.record && isOutdated)
        print(
          `outdated: the gate's seed misses a mutant. Run: npm run mutants -- --known-seeds --only ${each.name} --record`,
        );
      return true;
    });
    // A seed that also fails on the unchanged code says nothing about its mutant.
    const killing = new Set(verdicts.flatMap(({ seeds }) => seeds.slice(0, 1)));
    const unchecked = [...killing].filter((seed) => seed > options.cleanSeeds);
    const falseKill = await findBaselineFailure(unchecked, options.jobs);
    if (falseKill === undefined) return report(verdicts, options, print);
    print(`error: ${falseKill}. The mutants that this seed killed may be alive.`);
    return 1;
  } finally {
    removeBundles();
  }
}

/** Runs the seeds on the unchanged code and describes the first failure, if any. */
async function findBaselineFailure(seeds: Iterable<number>, jobs: number): Promise<string | undefined> {
  const module = await bundle(ENTRY);
  const workers = Array.from({ length: jobs }, () => new Worker(module));
  let found: string | undefined;
  try {
    await inParallel(seeds, jobs, async (seed, job) => {
      const failure = (await workers[job]?.run(seed))?.failure;
      if (failure !== undefined) found ??= `seed ${seed} fails without any mutant (${failure.code}: ${failure.text})`;
      return found === undefined;
    });
    return found;
  } finally {
    for (const worker of workers) worker.close();
  }
}

/** Runs seeds on the mutated code until one of them kills the mutant or `maxSeeds` is reached. */
export async function testMutant(
  each: Mutant,
  options: Pick<MutationOptions, 'checkers' | 'maxSeeds' | 'quick' | 'knownSeeds'>,
): Promise<Verdict> {
  const { maxSeeds, quick, knownSeeds } = options;
  const checkers = options.checkers === 'harm' && needsOwnChecker(each) ? 'checks' : options.checkers;
  const worker = new Worker(await bundle(ENTRY, patchesOf(each)));
  const patched = patchedFunctions(each);
  const otherFailures = new Map<string, number>();
  const seeds: number[] = [];
  function* candidates(budget: number): Iterable<number> {
    if (knownSeeds) yield* likelySeeds(each.name, Math.floor(budget * LIKELY_FRACTION));
    yield* numbers(1, budget);
  }
  let by: string | undefined;
  try {
    for (const first of SERIES) {
      const budget = first === SERIES[0] ? maxSeeds : REPEAT_WITHIN;
      for (const tried of candidates(budget)) {
        const result = await worker.run(first + tried - 1, { checkers });
        const killed = killedBy(result, patched, checkers);
        if (killed !== undefined && (options.checkers !== 'harm' || (each.code ?? killed) === killed)) {
          by ??= killed;
          seeds.push(tried);
          break;
        }
        const { failure } = result;
        if (failure !== undefined) otherFailures.set(failure.code, (otherFailures.get(failure.code) ?? 0) + 1);
      }
      if (quick || knownSeeds || (seeds[0] ?? Infinity) > REPEAT_WITHIN) break;
    }
  } finally {
    worker.close();
  }
  return { mutant: each, by, seeds, otherFailures: [...otherFailures].map(([code, count]) => `${count} × ${code}`) };
}

function line({ mutant: { name, area, rule }, by, seeds, otherFailures }: Verdict): string {
  const suffix = otherFailures.length === 0 ? '' : ` (other failures: ${otherFailures.join(', ')})`;
  const outcome = by === undefined ? `SURVIVED: ${rule}` : `${by} after ${median(seeds)}`;
  return `${area.padEnd(7)} ${name.padEnd(38)} ${outcome}${suffix}`;
}

function report(
  verdicts: readonly Verdict[],
  { checkers, knownSeeds }: MutationOptions,
  print: (line: string) => void,
): number {
  print('');
  print(
    `area    mutant                                 killed by, after ${knownSeeds ? 'which seed' : 'how many seeds (median)'}`,
  );
  const order = MUTANTS.map(({ name }) => name);
  const sorted = [...verdicts].sort((a, b) => order.indexOf(a.mutant.name) - order.indexOf(b.mutant.name));
  for (const verdict of sorted) print(line(verdict));
  const killed = verdicts.filter(({ by }) => by !== undefined);
  if (checkers === 'harm') {
    const own = killed.filter((verdict) => needsOwnChecker(verdict.mutant)).length;
    const asserted = killed.filter(({ by }) => by?.startsWith('assertion')).length;
    print(
      `${killed.length - asserted - own} killed by a real violation, ${asserted} by an assertion, ${own} by a feature's own checker`,
    );
  }
  print(`median of the last column: ${median(killed.map(({ seeds }) => median(seeds)))}`);
  print(`${killed.length} of ${verdicts.length} mutants killed`);
  if (checkers === 'relation') return killed.length >= MIN_REFINEMENT_KILLS ? 0 : 1;
  return killed.length === verdicts.length ? 0 : 1;
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}
