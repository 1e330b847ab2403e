/** `npm run sim`: runs seeds on all cores, prints their coverage, and shows how to replay the first failure. */
import { EXPECTED_COVERAGE, requiredCoverage } from '../expected-coverage.js';
import { recordedSeeds } from '../mutants/killing-seeds.js';
import { seedsOf } from '../profiles/draw.js';
import type { RunResult } from '../result.js';
import { bundle, removeBundles } from './bundle.js';
import { failureText, reduceFaults } from './failure.js';
import { simOptions, type SimOptions } from './options.js';
import { inParallel, numbers, Worker } from './pool.js';
import { coverageLines, coverageGaps, Totals } from './totals.js';
import type { WireOptions } from './worker.js';

/** The entry module of a worker process. */
export const ENTRY = 'test/suites/sim/main.ts';
/** The interval between progress lines. */
const PROGRESS_EVERY_MS = 10_000;

/** Runs the command and returns its exit code, which is 0 if all checks passed. `print` receives the output lines. */
export async function main(args: readonly string[], print: (line: string) => void, entry = ENTRY): Promise<number> {
  const options = simOptions(args);
  try {
    const module = await bundle(entry);
    return options.single ? await runOne(module, options, print) : await runMany(module, options, print);
  } finally {
    removeBundles();
  }
}

/** Runs one seed twice, to check that it is deterministic. */
async function runOne(module: string, options: SimOptions, print: (line: string) => void): Promise<number> {
  const { from: seed, without, checkers, trace } = options;
  const workers = [new Worker(module), new Worker(module)] as const;
  try {
    const wanted: WireOptions = { without, checkers, trace: true };
    const [first, second] = await Promise.all([workers[0].run(seed, wanted), workers[1].run(seed, wanted)]);
    if (first.digest !== second.digest) {
      print(`seed ${seed} is not deterministic: two runs have the digests ${first.digest} and ${second.digest}`);
      print(firstDifference(first.trace, second.trace));
      return 1;
    }
    if (trace) for (const line of first.trace) print(line);
    for (const line of coverageLines(new Map(Object.entries(first.counts)), [])) print(line);
    print(`seed ${seed}: ${first.events} events, ${first.grants} grants, digest ${first.digest}, twice`);
    if (first.failure === undefined) {
      for (const fault of first.faults) print(`  fault ${fault}`);
      print(`seed ${seed} is clean`);
      return 0;
    }
    await show(first, options, workers[0], print);
    return 1;
  } finally {
    for (const worker of workers) worker.close();
  }
}

function chooseSeeds({ recorded, profile, from, seeds }: SimOptions): number[] {
  if (recorded) return recordedSeeds();
  return [...(profile === undefined ? numbers(from, seeds) : seedsOf(profile, from, seeds))];
}

async function runMany(module: string, options: SimOptions, print: (line: string) => void): Promise<number> {
  const { from, profile, recorded, jobs, checkers, without, all } = options;
  const chosen = chooseSeeds(options);
  const workers = Array.from({ length: jobs }, () => new Worker(module));
  const totals = new Totals();
  const startedAt = performance.now();
  let printedAt = startedAt;
  try {
    await inParallel(chosen, jobs, async (seed, job) => {
      const result = await run(workers, job, seed, { checkers, without });
      totals.add(result);
      const { failure } = result;
      if (failure !== undefined) print(`seed ${seed} failed: ${failure.code} ${failure.text.split('\n', 1).join('')}`);
      const now = performance.now();
      if (now - printedAt >= PROGRESS_EVERY_MS) {
        printedAt = now;
        print(`${totals.seeds} of ${chosen.length} seeds, ${totals.failures.length} failed`);
      }
      return all || failure === undefined;
    });
    const minutes = (performance.now() - startedAt) / 60_000;
    print('How often each fault and each rare path occurred:');
    for (const line of coverageLines(totals.counts, EXPECTED_COVERAGE)) print(line);
    const rate = Math.round(totals.seeds / minutes);
    print(
      `${totals.seeds} seeds from ${recorded ? 'killing-seeds.json' : from} in ${(minutes * 60).toFixed(1)} s: ${rate} seeds per minute, ${Math.round(rate / jobs)} per core; ` +
        `${Math.round(totals.events / totals.seeds)} events and ${(totals.grants / totals.seeds).toFixed(1)} grants per seed`,
    );
    const gaps = profile === undefined ? coverageGaps(totals, requiredCoverage(totals.seeds)) : [];
    for (const line of gaps) print(`Insufficient coverage: ${line}`);
    const failures = totals.failures.sort((left, right) => left.seed - right.seed);
    const [first] = failures;
    if (first !== undefined) {
      const [worker] = workers;
      if (worker !== undefined) await show(first, options, worker, print);
    }
    print(failures.length === 0 && gaps.length === 0 ? 'sim: clean' : 'sim: FAILED');
    return failures.length === 0 && gaps.length === 0 ? 0 : 1;
  } finally {
    for (const worker of workers) worker.close();
  }
}

function run(workers: readonly Worker[], job: number, seed: number, options: WireOptions): Promise<RunResult> {
  const worker = workers[job];
  if (worker === undefined) throw new RangeError(`there is no worker ${job}`);
  return worker.run(seed, options);
}

async function show(
  failed: RunResult,
  options: SimOptions,
  worker: Worker,
  print: (line: string) => void,
): Promise<void> {
  const { checkers } = options;
  print(`seed ${failed.seed}: reducing the list of faults …`);
  const reduced = await reduceFaults(failed, options.without, (without) =>
    worker.run(failed.seed, { without, checkers }),
  );
  print(failureText(reduced, checkers));
}

function firstDifference(left: readonly string[], right: readonly string[]): string {
  const at = left.findIndex((line, index) => line !== right[index]);
  return at < 0
    ? `the traces agree for ${left.length} lines; one of them may be longer`
    : `the traces diverge at event ${at + 1}:\n  ${left[at] ?? ''}\n  ${right[at] ?? ''}`;
}
