/** The repairs of a node's data directory. See `docs/internals/repair.md`. */

/** The reasons for which a node repairs its data directory. */
export const REPAIR_CAUSES = ['empty', 'damaged', 'rolled_back', 'diverged'] as const;

/** One of {@link REPAIR_CAUSES}. */
export type RepairCause = (typeof REPAIR_CAUSES)[number];

/** Why a data directory needs a repair. */
export interface RepairNeed {
  readonly cause: RepairCause;
  /** One line with the finding, such as the name of a damaged file. */
  readonly detail: string;
}

/** A repair that a node has made. */
export interface Repair extends RepairNeed {
  readonly atUnixMs: number;
  /** `rewrite`: the running node wrote its database again from memory. `replace`: it joined with a new directory. */
  readonly method: 'rewrite' | 'replace';
}

/** A repair counts, and is reported, for this long. */
const RECENT_MS = 24 * 3_600_000;
/** A disk that needs this many recent repairs is failing. */
const FAILING_REPAIRS = 3;

/** Returns the problem of a node that stops instead of repairing itself. `detail` is its latest finding. */
export function failingDisk(detail: string): string {
  return `the disk is failing, because this node needs a third repair within a day (${detail})`;
}

/** Whether `text` is a cause that this release knows. */
export function isRepairCause(text: unknown): text is RepairCause {
  return REPAIR_CAUSES.some((cause) => cause === text);
}

/** Returns the repairs of the last day. A clock that was set back cannot keep one for longer than two days. */
export function recentRepairs(repairs: readonly Repair[], unixMs: number): Repair[] {
  return repairs.filter(({ atUnixMs }) => Math.abs(unixMs - atUnixMs) < RECENT_MS);
}

/** Whether one more repair would show the disk to be failing. An empty disk is a new one, so its repair does not count. */
export function isOneRepairTooMany(repairs: readonly Repair[], unixMs: number): boolean {
  const counted = recentRepairs(repairs, unixMs).filter(({ cause }) => cause !== 'empty');
  return counted.length + 1 >= FAILING_REPAIRS;
}

/** Returns the cause as the end of "the data directory …". */
export function describeCause(cause: RepairCause): string {
  switch (cause) {
    case 'empty':
      return 'was empty';
    case 'damaged':
      return 'was damaged';
    case 'rolled_back':
      return 'was rolled back to a copy';
    case 'diverged':
      return "had diverged from the other nodes' state";
  }
}
