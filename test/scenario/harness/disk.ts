/** The simulated disk of a Raft scenario. */
import type { Entry, HardState, LogWrite, Position, SnapshotMeta } from '../../../src/raft/types.js';

/** The state of the toy state machine: the applied commands, in order. */
export type AppliedState = readonly string[];

/** The state at one applied index. */
export interface Cut {
  readonly meta: SnapshotMeta;
  readonly state: AppliedState;
}

/** The durable contents of a disk. */
export interface Image {
  readonly hard: HardState;
  readonly anchor: Position;
  readonly entries: readonly Entry[];
  readonly cut: Cut;
}

/** One queued write. `staged` is the snapshot that a log write installs. */
export type Pending =
  | { readonly type: 'log'; readonly write: LogWrite; readonly staged: Cut | undefined }
  | { readonly type: 'cut'; readonly cut: Cut };

/** Returns `image` after `pending` has reached the disk. Throws if the write does not fit the image. */
function applyPending(image: Image, pending: Pending): Image {
  if (pending.type === 'cut') return { ...image, cut: pending.cut };
  const { write, staged } = pending;
  let { anchor, entries, cut } = image;
  if (write.install !== undefined) {
    if (staged === undefined) throw new Error(`write ${write.seq} installs a snapshot that was not staged`);
    cut = staged;
    anchor = { index: write.install.index, term: write.install.term };
    entries = [];
  }
  const { cutFrom } = write;
  if (cutFrom !== undefined) entries = entries.filter((entry) => entry.index < cutFrom);
  let next = (entries.at(-1)?.index ?? anchor.index) + 1;
  for (const entry of write.entries) {
    if (entry.index !== next) {
      throw new Error(`write ${write.seq} leaves a gap: expected entry ${next}, found ${entry.index}`);
    }
    next++;
  }
  return { hard: write.hard, anchor, entries: [...entries, ...write.entries], cut };
}

/** A member's disk: the durable image, and the writes that are not synced yet. A power loss drops those writes. */
export class Disk {
  image: Image;
  readonly pending: Pending[] = [];
  stalled = false;
  /** Makes the next sync fail. The process then exits, because a failed sync is never retried. */
  failing = false;

  constructor(image: Image) {
    this.image = image;
  }

  /** Makes the oldest pending write durable and returns it. */
  sync(): Pending | undefined {
    const done = this.pending.shift();
    if (done !== undefined) this.image = applyPending(this.image, done);
    return done;
  }

  /** Handles a crash. Unsynced writes are dropped if `lose` is set, and reach the disk otherwise. */
  crash(lose: boolean): void {
    while (!lose && this.pending.length > 0) this.sync();
    this.pending.length = 0;
  }

  /** Drops the entries up to and including `index`, which the durable snapshot must cover. */
  compact(index: number): void {
    const entry = this.image.entries.find((candidate) => candidate.index === index);
    if (entry === undefined || index > this.image.cut.meta.index) {
      throw new Error(`cannot compact to ${index}: the durable snapshot is at ${this.image.cut.meta.index}`);
    }
    const entries = this.image.entries.filter((candidate) => candidate.index > index);
    this.image = { ...this.image, anchor: { index, term: entry.term }, entries };
  }

  /** Index of the last durable entry. */
  get last(): number {
    return this.image.entries.at(-1)?.index ?? this.image.anchor.index;
  }
}
