/** Reduces the faults of a failed run and describes the failure: last events, required faults and replay command. */
import type { RunResult } from '../result.js';
import { reduce } from './reduce.js';
import type { CheckerSet } from './worker.js';

/** The budget for reducing a fault list, in reruns and in milliseconds. */
const REDUCE_RUNS = 200;
const REDUCE_MS = 60_000;
/** The number of events to print. */
const LAST_EVENTS = 200;

/** Returns the command that replays `seed` without the listed faults. */
export function replayCommand(seed: number, without: readonly number[], checkers: CheckerSet = 'all'): string {
  const parts = [`npm run sim -- --seed ${seed}`];
  if (without.length > 0) parts.push(`--without ${without.join(',')}`);
  if (checkers !== 'all') parts.push(`--checkers ${checkers}`);
  return parts.join(' ');
}

/** A failure after the unnecessary faults have been removed. */
export interface Reduced {
  /** The run without the faults in `without`. It fails with the same code as the original run. */
  readonly result: RunResult;
  readonly without: readonly number[];
}

/** Removes faults as long as the run fails with the same code. `without` lists the faults that are already removed. */
export async function reduceFaults(
  failed: RunResult,
  without: readonly number[],
  rerun: (without: readonly number[]) => Promise<RunResult>,
): Promise<Reduced> {
  const code = failed.failure?.code;
  const all = failed.faults.map(faultNumber).filter((number) => !without.includes(number));
  let best: Reduced = { result: failed, without };
  const until = performance.now() + REDUCE_MS;
  let runs = 0;
  await reduce(
    all,
    async (kept) => {
      const left = [...without, ...all.filter((number) => !kept.includes(number))].sort((a, b) => a - b);
      runs++;
      const result = await rerun(left);
      if (result.failure?.code !== code) return false;
      best = { result, without: left };
      return true;
    },
    () => runs < REDUCE_RUNS && performance.now() < until,
  );
  return best;
}

/** Formats the report of a failure. */
export function failureText({ result, without }: Reduced, checkers: CheckerSet = 'all'): string {
  const { seed, failure, faults, trace } = result;
  if (failure === undefined) throw new Error(`seed ${seed} has not failed`);
  const kept = faults.filter((line) => !without.includes(faultNumber(line)));
  return [
    `The last ${Math.min(LAST_EVENTS, trace.length)} events of seed ${seed}:`,
    ...trace.slice(-LAST_EVENTS).map((line) => `  ${line}`),
    '',
    kept.length === 0 ? 'The failure needs none of the injected faults.' : `Required faults (${kept.length}):`,
    ...kept.map((line) => `  ${line}`),
    '',
    `seed ${seed} failed after ${Math.round(failure.at)} ms of virtual time: ${failure.code} (${failure.by})`,
    failure.text,
    '',
    `Replay with:  ${replayCommand(seed, without, checkers)}`,
  ].join('\n');
}

/** Parses the number at the start of a line of `RunResult.faults`. */
export function faultNumber(line: string): number {
  const number = Number.parseInt(line, 10);
  if (Number.isNaN(number)) throw new Error(`fault line does not start with a number: ${line}`);
  return number;
}
