/** The simulator's own record of who held what, from the reference model. It shares no code with `src/server/history`. */
import type { Command } from '../../../../src/core/lease/commands.js';
import type { Lease } from '../../../../src/core/lease/types.js';
import type { LeaseModel } from '../../../core/lease/model.js';

/** One lease. */
export interface Holding {
  readonly lease: Lease;
  /** The base revision of its cluster. */
  readonly base: number;
  /** The entries with a time from its grant to its end, each with its position in {@link HolderRecord.times}. */
  readonly moments: { readonly revision: number; readonly unixMs: number; readonly position: number }[];
  endedRevision: number;
}

/** Every lease of a run up to a rollback, across all incarnations. */
export class HolderRecord {
  /** The lead of each cluster's tokens, by its base. */
  readonly leadsUs = new Map<number, number | undefined>();
  readonly holdings: Holding[] = [];
  /** The times of all bootstraps and committed entries, in true order, also after a rollback. */
  readonly times: number[] = [];
  readonly #positions = new Map<string, number>();
  #live: Holding[] = [];

  /** Notes a time unless it is known under `key`, and returns its position. */
  noteTime(key: string, unixMs: number): number {
    const position = this.#positions.get(`${key} ${unixMs}`) ?? this.times.push(unixMs) - 1;
    this.#positions.set(`${key} ${unixMs}`, position);
    return position;
  }

  /** Notes the entry that `model` has just applied. */
  committed(model: LeaseModel, command: Command | undefined): void {
    const { base, revision } = model;
    const unixMs = timeOf(command, this.leadsUs.get(base));
    if (unixMs === 0) return;
    const position = this.noteTime(String(revision), unixMs);
    const granted = model.granted.map((lease): Holding => ({ lease, base, moments: [], endedRevision: 0 }));
    this.holdings.push(...granted);
    this.#live = [...this.#live.filter((each) => each.base === base && each.endedRevision === 0), ...granted];
    for (const holding of this.#live) {
      holding.moments.push({ revision, unixMs, position });
      if (model.live(holding.lease) === undefined) holding.endedRevision = revision;
    }
  }

  /** Whether no earlier time is above the one at `position`, and no later one is below it. */
  isInOrder(position: number): boolean {
    const unixMs = this.times[position] ?? 0;
    return this.times.every((other, at) => (at < position ? other <= unixMs : other >= unixMs));
  }
}

/** Returns the wall clock time in a command, or 0. */
export function timeOf(command: Command | undefined, leadUs = 0): number {
  if (command?.type === 'advance') return Math.max(0, command.to - leadUs) / 1_000;
  return command !== undefined && 'atUnixMs' in command ? command.atUnixMs : 0;
}
