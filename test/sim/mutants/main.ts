/** `npm run sim:gate`: mutation testing. Removes each safety rule in turn and requires the simulator to detect it. */
import { bundle, removeBundles } from '../runner/bundle.js';
import { gateOptions, type GateOptions, UsageError } from '../runner/options.js';
import { inParallel, numbers, Worker } from '../runner/pool.js';
import { ENTRY } from '../runner/sim.js';
import { catchOf, patchedFunctions } from './kill.js';
import { readWitnesses, recordWitness } from './killing-seeds.js';
import { isOwnPromise, patchesOf, type Switch } from './mutant.js';
import { SWITCHES } from './mutants.js';

/** With `--judges relation`, the refinement check alone must kill at least this many mutants. */
const RELATION_CATCHES = 15;
/** A mutant that is killed within this many seeds is run with two more series of seeds, to get a median of three. */
const REPEAT_WITHIN = 40;
/** The first seeds of the three series, far apart. */
const SERIES = [1, 1_000_001, 2_000_001] as const;

/** The outcome for one mutant. */
export interface Verdict {
  readonly switch: Switch;
  /** The check that killed the mutant, or undefined if it survived. */
  readonly by: string | undefined;
  /** The number of seeds up to the kill, for each series that killed the mutant. */
  readonly seeds: readonly number[];
  /** The failures that did not count as a kill, as a count for each code. */
  readonly beside: readonly string[];
}

/** Runs the command and returns its exit code, which is 0 if all mutants were killed. */
export async function main(args: readonly string[], say: (line: string) => void): Promise<number> {
  const options = gateOptions(args);
  const chosen = SWITCHES.filter(
    ({ name, quick }) => (options.only === undefined || name === options.only) && (!options.quick || quick === true),
  );
  if (chosen.length === 0) {
    throw new UsageError(
      `unknown mutant ${options.only ?? ''}; the mutants are ${SWITCHES.map(({ name }) => name).join(', ')}`,
    );
  }
  try {
    const dirty = await findDirty(numbers(1, options.cleanSeeds), options.jobs);
    if (dirty !== undefined) {
      say(`error: ${dirty}. Mutation testing needs the unchanged code to pass; investigate with npm run sim.`);
      return 1;
    }
    const verdicts: Verdict[] = [];
    await inParallel(chosen, options.jobs, async (each) => {
      const verdict = await judge(each, options);
      verdicts.push(verdict);
      const [witness] = verdict.seeds;
      if (options.record && witness !== undefined) recordWitness(each.name, witness);
      say(`${verdicts.length}/${chosen.length} ${line(verdict)}`);
      return true;
    });
    // A seed that also fails on the unchanged code says nothing about its mutant.
    const killing = new Set(verdicts.flatMap(({ seeds }) => seeds.slice(0, 1)));
    const unchecked = [...killing].filter((seed) => seed > options.cleanSeeds);
    const falseKill = await findDirty(unchecked, options.jobs);
    if (falseKill === undefined) return report(verdicts, options, say);
    say(`error: ${falseKill}. The mutants that this seed killed may be alive.`);
    return 1;
  } finally {
    removeBundles();
  }
}

/** Runs the seeds on the unchanged code and describes the first failure, if any. */
async function findDirty(seeds: Iterable<number>, jobs: number): Promise<string | undefined> {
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
export async function judge(
  each: Switch,
  options: Pick<GateOptions, 'judges' | 'maxSeeds' | 'quick' | 'witnesses'>,
): Promise<Verdict> {
  const { maxSeeds, quick, witnesses } = options;
  const judges = options.judges === 'harm' && isOwnPromise(each) ? 'checks' : options.judges;
  const worker = new Worker(await bundle(ENTRY, patchesOf(each)));
  const patched = patchedFunctions(each);
  const beside = new Map<string, number>();
  const seeds: number[] = [];
  const witness = witnesses ? readWitnesses().get(each.name) : undefined;
  const hints = witness !== undefined && witness <= maxSeeds ? [witness] : [];
  let by: string | undefined;
  try {
    for (const first of SERIES) {
      const budget = first === SERIES[0] ? maxSeeds : REPEAT_WITHIN;
      for (const tried of [...hints, ...numbers(1, budget)]) {
        const result = await worker.run(first + tried - 1, { judges });
        const caught = catchOf(result, patched, judges);
        if (caught !== undefined && (options.judges !== 'harm' || (each.code ?? caught) === caught)) {
          by ??= caught;
          seeds.push(tried);
          break;
        }
        const { failure } = result;
        if (failure !== undefined) beside.set(failure.code, (beside.get(failure.code) ?? 0) + 1);
      }
      if (quick || witnesses || (seeds[0] ?? Infinity) > REPEAT_WITHIN) break;
    }
  } finally {
    worker.close();
  }
  return { switch: each, by, seeds, beside: [...beside].map(([code, count]) => `${count} × ${code}`) };
}

function line({ switch: { name, area, rule }, by, seeds, beside }: Verdict): string {
  const besides = beside.length === 0 ? '' : ` (other failures: ${beside.join(', ')})`;
  const outcome = by === undefined ? `SURVIVED: ${rule}` : `${by} after ${median(seeds)}`;
  return `${area.padEnd(7)} ${name.padEnd(38)} ${outcome}${besides}`;
}

function report(verdicts: readonly Verdict[], { judges, witnesses }: GateOptions, say: (line: string) => void): number {
  say('');
  say(
    `area    mutant                                 killed by, after ${witnesses ? 'which seed' : 'how many seeds (median)'}`,
  );
  const order = SWITCHES.map(({ name }) => name);
  const sorted = [...verdicts].sort((a, b) => order.indexOf(a.switch.name) - order.indexOf(b.switch.name));
  for (const verdict of sorted) say(line(verdict));
  const caught = verdicts.filter(({ by }) => by !== undefined);
  if (judges === 'harm') {
    const own = caught.filter((verdict) => isOwnPromise(verdict.switch)).length;
    const asserted = caught.filter(({ by }) => by?.startsWith('assertion')).length;
    say(
      `${caught.length - asserted - own} killed by a real violation, ${asserted} by an assertion, ${own} by a feature's own checker`,
    );
  }
  say(`median of the last column: ${median(caught.map(({ seeds }) => median(seeds)))}`);
  say(`${caught.length} of ${verdicts.length} mutants killed`);
  if (judges === 'relation') return caught.length >= RELATION_CATCHES ? 0 : 1;
  return caught.length === verdicts.length ? 0 : 1;
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}
