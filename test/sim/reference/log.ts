/** The reference model of a Raft log. */
import type { Entry, Position } from '../../../src/raft/types.js';

/** The entries after the compaction point. Earlier entries are committed and covered by a durable snapshot. */
export class ModelLog {
  compactionPoint: Position;
  readonly entries: Entry[];

  constructor(compactionPoint: Position, entries: readonly Entry[]) {
    this.compactionPoint = compactionPoint;
    this.entries = [...entries];
  }

  get last(): number {
    return this.compactionPoint.index + this.entries.length;
  }

  get lastTerm(): number {
    return this.entries.at(-1)?.term ?? this.compactionPoint.term;
  }

  at(index: number): Entry | undefined {
    return this.entries[index - this.compactionPoint.index - 1];
  }

  termAt(index: number): number | undefined {
    return index === this.compactionPoint.index ? this.compactionPoint.term : this.at(index)?.term;
  }

  push(entry: Entry): void {
    this.entries.push(entry);
  }

  /** Removes the entries from index `from` on. */
  truncate(from: number): void {
    this.entries.length = Math.max(0, from - this.compactionPoint.index - 1);
  }

  /** Removes the entries up to and including `index`. */
  compact(index: number): void {
    const term = this.termAt(index) ?? 0;
    this.entries.splice(0, index - this.compactionPoint.index);
    this.compactionPoint = { index, term };
  }

  /** Empties the log, which then continues after a snapshot. */
  reset({ index, term }: Position): void {
    this.entries.length = 0;
    this.compactionPoint = { index, term };
  }
}

/** Whether both entries have the same index, term, kind and payload. */
export function sameEntry(left: Entry | undefined, right: Entry | undefined): boolean {
  if (left === right) return true;
  if (left?.index !== right?.index || left?.term !== right?.term || left?.kind !== right?.kind) return false;
  const a = left?.payload ?? new Uint8Array(0);
  const b = right?.payload ?? new Uint8Array(0);
  return Buffer.compare(a, b) === 0;
}
