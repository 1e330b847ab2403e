/** The command lines of `npm run sim` and `npm run mutants`. */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { PROFILE_NAMES } from '../profiles/draw.js';
import type { CheckerSet } from './worker.js';

/** The values of `--checkers`, which selects the checkers of a run. */
const CHECKER_SETS = ['all', 'checks', 'harm', 'relation'] as const;

/** The options of `npm run sim`. */
export interface SimOptions {
  /** The first seed. `seeds` is the number of seeds. */
  readonly from: number;
  readonly seeds: number;
  /** Run only the seeds with this profile or scripted scenario. */
  readonly profile: string | undefined;
  /** Run the seeds that kill the mutants, instead of a range. */
  readonly recorded: boolean;
  /** `--seed` was given. That seed runs twice and is reported in detail. */
  readonly single: boolean;
  readonly jobs: number;
  readonly trace: boolean;
  readonly without: readonly number[];
  readonly checkers: CheckerSet;
  /** Do not stop at the first failure. */
  readonly all: boolean;
}

/** The options of `npm run mutants`, which runs the mutation tests. */
export interface MutationOptions {
  readonly quick: boolean;
  /** Try each mutant's recorded killing seed first, and do not measure a median. */
  readonly knownSeeds: boolean;
  /** Save the killing seeds to killing-seeds.json. */
  readonly record: boolean;
  readonly only: string | undefined;
  readonly maxSeeds: number;
  readonly cleanSeeds: number;
  readonly checkers: CheckerSet;
  readonly jobs: number;
}

/** The command line is invalid. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Parses the arguments of `npm run sim`. Throws {@link UsageError}. */
export function simOptions(args: readonly string[]): SimOptions {
  const { values } = parsed(() =>
    parseArgs({
      args: [...args],
      options: {
        seeds: { type: 'string', default: '200' },
        from: { type: 'string', default: '1' },
        profile: { type: 'string' },
        recorded: { type: 'boolean', default: false },
        seed: { type: 'string' },
        jobs: { type: 'string' },
        trace: { type: 'boolean', default: false },
        without: { type: 'string', default: '' },
        checkers: { type: 'string', default: 'all' },
        all: { type: 'boolean', default: false },
      },
    }),
  );
  const single = values.seed !== undefined;
  if (values.recorded && (single || values.profile !== undefined))
    throw new UsageError('--recorded chooses the seeds itself. Remove --seed and --profile.');
  return {
    from: parseInteger('seed', values.seed ?? values.from),
    seeds: single ? 1 : parseInteger('seeds', values.seeds),
    profile: profile(values.profile),
    recorded: values.recorded,
    single,
    jobs: jobs(values.jobs),
    trace: values.trace,
    without: values.without === '' ? [] : values.without.split(',').map((number) => parseInteger('without', number)),
    checkers: checkers(values.checkers),
    all: values.all,
  };
}

/** Parses the arguments of `npm run mutants`. Throws {@link UsageError}. */
export function mutationOptions(args: readonly string[]): MutationOptions {
  const { values } = parsed(() =>
    parseArgs({
      args: [...args],
      options: {
        quick: { type: 'boolean', default: false },
        'known-seeds': { type: 'boolean', default: false },
        record: { type: 'boolean', default: false },
        only: { type: 'string' },
        'max-seeds': { type: 'string', default: '5000' },
        'clean-seeds': { type: 'string', default: '300' },
        // The refinement check, like any check that restates a rule, would detect even a harmless change.
        checkers: { type: 'string', default: 'harm' },
        jobs: { type: 'string' },
      },
    }),
  );
  return {
    quick: values.quick,
    knownSeeds: values['known-seeds'],
    record: values.record,
    only: values.only,
    maxSeeds: parseInteger('max-seeds', values['max-seeds']),
    cleanSeeds: parseInteger('clean-seeds', values['clean-seeds']),
    checkers: checkers(values.checkers),
    jobs: jobs(values.jobs),
  };
}

function parsed<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new UsageError(error instanceof Error ? error.message : String(error));
  }
}

function parseInteger(name: string, text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new UsageError(`--${name} takes a whole number, not "${text}"`);
  return Number(text);
}

function jobs(text: string | undefined): number {
  return text === undefined ? availableParallelism() : Math.max(1, parseInteger('jobs', text));
}

function profile(text: string | undefined): string | undefined {
  if (text === undefined || PROFILE_NAMES.includes(text)) return text;
  throw new UsageError(`--profile takes ${PROFILE_NAMES.join('; ')}, not "${text}"`);
}

function checkers(text: string): CheckerSet {
  const found = CHECKER_SETS.find((each) => each === text);
  if (found === undefined) throw new UsageError(`--checkers takes ${CHECKER_SETS.join(', ')}, not "${text}"`);
  return found;
}
