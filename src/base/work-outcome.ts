/** What a release says about the work under its lease. `WorkOutcome` in `lease.proto` is the reference. */

/** The note that each outcome leaves in the history. Programs compare these texts, so they must never change. */
const NOTES = {
  failed: 'failed',
  no_progress: 'progress timeout',
  time_limit: 'time limit',
  abandoned: 'abandoned',
  succeeded: undefined,
} as const;

/** The note of a scheduled run whose release reports no outcome. */
export const ABANDONED_NOTE = NOTES.abandoned;

type WorkOutcome = keyof typeof NOTES;

/** The names of all outcomes. */
export const WORK_OUTCOMES = Object.keys(NOTES) as readonly WorkOutcome[];

/** How the work ended. It has no field if the holder knows of no failure. */
export interface WorkEnd {
  readonly outcome?: WorkOutcome;
  /** The exit code of a process that has failed. */
  readonly exitCode?: number;
  /** The name of the signal that ended such a process. */
  readonly signal?: string;
}

/** Returns the note for the lease's tenure, or undefined if the holder reports no failure. */
export function outcomeNote({ outcome, exitCode, signal }: WorkEnd): string | undefined {
  if (outcome === undefined || outcome === 'succeeded') return undefined;
  if (exitCode !== undefined) return `${NOTES[outcome]} with exit code ${exitCode}`;
  return signal === undefined ? NOTES[outcome] : `${NOTES[outcome]} with signal ${signal}`;
}
