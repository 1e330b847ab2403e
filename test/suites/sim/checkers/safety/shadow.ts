/** A model of what a member's disk must contain after a crash. */
import type { HardState, LogWrite, Member, Position } from '../../../../../src/core/raft/types.js';
import type { Loaded } from '../../../../../src/core/replica/types.js';
import type { DiskView } from '../../../scenario/harness/invariants.js';

/** Hard state and log. */
interface Image {
  readonly hard: HardState;
  readonly compactionPoint: Position;
  /** The terms of the entries after the compaction point. */
  readonly terms: readonly number[];
}

type PendingWrite =
  | { readonly type: 'log'; readonly write: LogWrite }
  | { readonly type: 'saveSnapshot'; readonly index: number; readonly keepFrom: number };

/**
 * Tracks the writes that a replica submitted and the ones that its store reported as durable. It shares no code with
 * the store. A restart must find exactly the durable writes, optionally followed by a prefix of the pending ones: a
 * write can reach the disk just before a crash without being reported.
 */
export class ShadowDisk implements DiskView {
  readonly member: Member;
  #image: Image;
  /** The index of the newest durable snapshot. */
  snapshotIndex: number;
  #pending: PendingWrite[] = [];

  constructor(member: Member, loaded: Loaded) {
    this.member = member;
    this.#image = imageOf(loaded);
    this.snapshotIndex = loaded.snapshot.index;
  }

  get hard(): HardState {
    return this.#image.hard;
  }

  get last(): number {
    return this.#image.compactionPoint.index + this.#image.terms.length;
  }

  termAt(index: number): number | undefined {
    const { compactionPoint, terms } = this.#image;
    return index === compactionPoint.index ? compactionPoint.term : terms[index - compactionPoint.index - 1];
  }

  /** Records a log write that the replica submitted. */
  submitted(write: LogWrite): void {
    this.#pending.push({ type: 'log', write });
  }

  /** Records a snapshot that the replica submitted. */
  snapshotSubmitted(index: number, keepFrom: number): void {
    this.#pending.push({ type: 'saveSnapshot', index, keepFrom });
  }

  /** Marks a log write as durable, along with everything submitted before it. */
  written(seq: number): void {
    this.#markDurable((pending) => pending.type === 'log' && pending.write.seq === seq);
  }

  /** Marks a snapshot as durable, along with everything submitted before it. */
  snapshotWritten(index: number): void {
    this.#markDurable((pending) => pending.type === 'saveSnapshot' && pending.index === index);
  }

  /** Checks the state that a restart loaded, then adopts it. Returns the mismatch, or undefined if there is none. */
  restarted(loaded: Loaded): string | undefined {
    const mismatch = this.mismatchOf(loaded);
    this.#image = imageOf(loaded);
    this.snapshotIndex = loaded.snapshot.index;
    this.#pending = [];
    return mismatch;
  }

  /** Describes how `loaded` differs from every allowed disk state. Returns undefined if it matches one. */
  mismatchOf(loaded: Loaded): string | undefined {
    const found = imageOf(loaded);
    let image = this.#image;
    let { snapshotIndex } = this;
    for (let at = 0; ; at++) {
      if (sameImage(image, found) && snapshotIndex <= loaded.snapshot.index) return undefined;
      const pending = this.#pending[at];
      if (pending === undefined) break;
      if (pending.type === 'log') {
        image = written(image, pending.write);
        if (pending.write.install !== undefined) snapshotIndex = pending.write.install.index;
      } else snapshotIndex = Math.max(snapshotIndex, pending.index);
    }
    return `found ${textOf(found)}, but the store had reported as durable ${textOf(this.#image)}`;
  }

  #markDurable(isLast: (pending: PendingWrite) => boolean): void {
    const end = this.#pending.findIndex(isLast);
    for (const pending of this.#pending.splice(0, end + 1)) {
      if (pending.type === 'log') {
        this.#image = written(this.#image, pending.write);
        if (pending.write.install !== undefined) this.snapshotIndex = pending.write.install.index;
      } else this.snapshotIndex = Math.max(this.snapshotIndex, pending.index);
    }
  }
}

function imageOf({ hard, compactionPoint, entries }: Loaded): Image {
  return { hard, compactionPoint, terms: entries.map(({ term }) => term) };
}

function written(image: Image, { hard, truncateFrom, entries, install }: LogWrite): Image {
  const compactionPoint = install === undefined ? image.compactionPoint : { index: install.index, term: install.term };
  const before = install === undefined ? image.terms : [];
  const kept =
    truncateFrom === undefined ? before : before.slice(0, Math.max(0, truncateFrom - compactionPoint.index - 1));
  return { hard, compactionPoint, terms: entries.length === 0 ? kept : [...kept, ...entries.map(({ term }) => term)] };
}

/** Whether the images are equal. `found` may be compacted further, since blocks that a snapshot covers may be gone. */
function sameImage(image: Image, found: Image): boolean {
  const { hard } = image;
  if (hard.term !== found.hard.term || hard.vote?.node !== found.hard.vote?.node) return false;
  const shift = found.compactionPoint.index - image.compactionPoint.index;
  if (shift < 0 || shift > image.terms.length) return false;
  if (shift > 0 && image.terms[shift - 1] !== found.compactionPoint.term) return false;
  const { length } = found.terms;
  return image.terms.length - shift === length && found.terms.every((term, at) => term === image.terms[at + shift]);
}

function textOf({ hard, compactionPoint, terms }: Image): string {
  const end = compactionPoint.index + terms.length;
  return `term ${hard.term} vote ${hard.vote?.node ?? 'none'}, entries ${compactionPoint.index + 1} to ${end} (last of term ${terms.at(-1) ?? compactionPoint.term})`;
}
