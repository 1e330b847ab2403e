/** Sums the results of many runs and checks that their coverage is sufficient. */
import type { RunResult } from '../result.js';

/** From this many seeds on, an expected counter at zero is a failure. Fewer seeds may miss a rare path by chance. */
export const COVERAGE_SEEDS = 2_000;
/** The means are checked from this many seeds on. */
const MEAN_SEEDS = 200;
/** The lowest acceptable means per seed. Below them, the runs exercise too little to prove anything. */
const MIN_EVENTS = 1_000;
const MIN_GRANTS = 20;

/** Sums over runs. */
export class Totals {
  seeds = 0;
  events = 0;
  grants = 0;
  readonly counts = new Map<string, number>();
  readonly failures: RunResult[] = [];

  add(result: RunResult): void {
    this.seeds++;
    this.events += result.events;
    this.grants += result.grants;
    for (const [name, count] of Object.entries(result.counts)) {
      this.counts.set(name, (this.counts.get(name) ?? 0) + count);
    }
    if (result.failure !== undefined) this.failures.push(result);
  }
}

/** Returns one line for each gap in the coverage. `listed` names the counters that must not be zero. */
export function coverageGaps(totals: Totals, listed: readonly string[]): readonly string[] {
  const { seeds, events, grants, counts } = totals;
  const found: string[] = [];
  if (seeds >= COVERAGE_SEEDS) {
    const never = listed.filter((name) => (counts.get(name) ?? 0) === 0);
    if (never.length > 0) found.push(`never happened in ${seeds} seeds: ${never.join(', ')}`);
  }
  if (seeds >= MEAN_SEEDS && events / seeds < MIN_EVENTS) {
    found.push(`${Math.round(events / seeds)} events per seed; at least ${MIN_EVENTS} are required`);
  }
  if (seeds >= MEAN_SEEDS && grants / seeds < MIN_GRANTS) {
    found.push(`${(grants / seeds).toFixed(1)} grants per seed; at least ${MIN_GRANTS} are required`);
  }
  return found;
}

/** Formats the counters as table rows: first those in `listed`, in that order, then the rest. Zeros are marked. */
export function coverageLines(counts: ReadonlyMap<string, number>, listed: readonly string[]): readonly string[] {
  const others = [...counts.keys()].filter((name) => !listed.includes(name)).sort();
  const names = [...listed, ...others];
  const width = Math.max(0, ...names.map((name) => name.length));
  return names.map((name) => {
    const count = counts.get(name) ?? 0;
    return `  ${name.padEnd(width)}  ${String(count).padStart(9)}${count === 0 ? '  ← never' : ''}`;
  });
}
