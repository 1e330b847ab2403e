/** A model of what a member's disk must contain after a crash. */
import type { HardState, LogWrite, Member, Position } from '../../../../src/raft/types.js';
import type { Loaded } from '../../../../src/replica/types.js';
import type { DiskView } from '../../../scenario/harness/invariants.js';

/** Hard state and log. */
interface Image {
  readonly hard: HardState;
  readonly anchor: Position;
  /** The terms of the entries after the compaction point. */
  readonly terms: readonly number[];
}

type Waiting =
  | { readonly type: 'log'; readonly write: LogWrite }
  | { readonly type: 'cut'; readonly index: number; readonly keepFrom: number };

/**
 * Tracks the writes that a replica submitted and the ones that its store reported as durable. It shares no code with
 * the store. A restart must find exactly the durable writes, optionally followed by a prefix of the pending ones: a
 * write can reach the disk just before a crash without being reported.
 */
export class Shadow implements DiskView {
  readonly member: Member;
  #image: Image;
  /** The index of the newest durable snapshot. */
  cut: number;
  #waiting: Waiting[] = [];

  constructor(member: Member, loaded: Loaded) {
    this.member = member;
    this.#image = imageOf(loaded);
    this.cut = loaded.snapshot.index;
  }

  get hard(): HardState {
    return this.#image.hard;
  }

  get last(): number {
    return this.#image.anchor.index + this.#image.terms.length;
  }

  termAt(index: number): number | undefined {
    const { anchor, terms } = this.#image;
    return index === anchor.index ? anchor.term : terms[index - anchor.index - 1];
  }

  /** Records a log write that the replica submitted. */
  submitted(write: LogWrite): void {
    this.#waiting.push({ type: 'log', write });
  }

  /** Records a snapshot that the replica submitted. */
  cutSubmitted(index: number, keepFrom: number): void {
    this.#waiting.push({ type: 'cut', index, keepFrom });
  }

  /** Marks a log write as durable, along with everything submitted before it. */
  written(seq: number): void {
    this.#perform((waiting) => waiting.type === 'log' && waiting.write.seq === seq);
  }

  /** Marks a snapshot as durable, along with everything submitted before it. */
  cutWritten(index: number): void {
    this.#perform((waiting) => waiting.type === 'cut' && waiting.index === index);
  }

  /** Checks the state that a restart loaded, then adopts it. Returns the mismatch, or undefined if there is none. */
  restarted(loaded: Loaded): string | undefined {
    const fault = this.faultOf(loaded);
    this.#image = imageOf(loaded);
    this.cut = loaded.snapshot.index;
    this.#waiting = [];
    return fault;
  }

  /** Describes how `loaded` differs from every allowed disk state. Returns undefined if it matches one. */
  faultOf(loaded: Loaded): string | undefined {
    const found = imageOf(loaded);
    let image = this.#image;
    let { cut } = this;
    for (let at = 0; ; at++) {
      if (sameImage(image, found) && cut <= loaded.snapshot.index) return undefined;
      const waiting = this.#waiting[at];
      if (waiting === undefined) break;
      if (waiting.type === 'log') {
        image = written(image, waiting.write);
        if (waiting.write.install !== undefined) cut = waiting.write.install.index;
      } else cut = Math.max(cut, waiting.index);
    }
    return `found ${textOf(found)}, but the store had reported as durable ${textOf(this.#image)}`;
  }

  #perform(isLast: (waiting: Waiting) => boolean): void {
    const end = this.#waiting.findIndex(isLast);
    for (const waiting of this.#waiting.splice(0, end + 1)) {
      if (waiting.type === 'log') {
        this.#image = written(this.#image, waiting.write);
        if (waiting.write.install !== undefined) this.cut = waiting.write.install.index;
      } else this.cut = Math.max(this.cut, waiting.index);
    }
  }
}

function imageOf({ hard, anchor, entries }: Loaded): Image {
  return { hard, anchor, terms: entries.map(({ term }) => term) };
}

function written(image: Image, { hard, cutFrom, entries, install }: LogWrite): Image {
  const anchor = install === undefined ? image.anchor : { index: install.index, term: install.term };
  const before = install === undefined ? image.terms : [];
  const kept = cutFrom === undefined ? before : before.slice(0, Math.max(0, cutFrom - anchor.index - 1));
  return { hard, anchor, terms: entries.length === 0 ? kept : [...kept, ...entries.map(({ term }) => term)] };
}

/** Whether the images are equal. `found` may be compacted further, since blocks that a snapshot covers may be gone. */
function sameImage(image: Image, found: Image): boolean {
  const { hard } = image;
  if (hard.term !== found.hard.term || hard.vote?.node !== found.hard.vote?.node) return false;
  const shift = found.anchor.index - image.anchor.index;
  if (shift < 0 || shift > image.terms.length) return false;
  if (shift > 0 && image.terms[shift - 1] !== found.anchor.term) return false;
  const { length } = found.terms;
  return image.terms.length - shift === length && found.terms.every((term, at) => term === image.terms[at + shift]);
}

function textOf({ hard, anchor, terms }: Image): string {
  const end = anchor.index + terms.length;
  return `term ${hard.term} vote ${hard.vote?.node ?? 'none'}, entries ${anchor.index + 1} to ${end} (last of term ${terms.at(-1) ?? anchor.term})`;
}
