/** The simulated disk of a Raft scenario. */
import type { Entry, HardState, LogWrite, Position, SnapshotMeta } from '../../../../src/core/raft/types.js';

/** The state of the toy state machine: the applied commands, in order. */
export type AppliedState = readonly string[];

/** The state at one applied index. */
export interface Snapshot {
  readonly meta: SnapshotMeta;
  readonly state: AppliedState;
}

/** The durable contents of a disk. */
export interface Image {
  readonly hard: HardState;
  readonly compactionPoint: Position;
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot;
}

/** One queued write. `staged` is the snapshot that a log write installs. */
export type PendingWrite =
  | { readonly type: 'log'; readonly write: LogWrite; readonly staged: Snapshot | undefined }
  | { readonly type: 'saveSnapshot'; readonly snapshot: Snapshot };

/** Returns `image` after `pending` has reached the disk. Throws if the write does not fit the image. */
function applyPending(image: Image, pending: PendingWrite): Image {
  if (pending.type === 'saveSnapshot') return { ...image, snapshot: pending.snapshot };
  const { write, staged } = pending;
  let { compactionPoint, entries, snapshot } = image;
  if (write.install !== undefined) {
    if (staged === undefined) throw new Error(`write ${write.seq} installs a snapshot that was not staged`);
    snapshot = staged;
    compactionPoint = { index: write.install.index, term: write.install.term };
    entries = [];
  }
  const { truncateFrom } = write;
  if (truncateFrom !== undefined) entries = entries.filter((entry) => entry.index < truncateFrom);
  let next = (entries.at(-1)?.index ?? compactionPoint.index) + 1;
  for (const entry of write.entries) {
    if (entry.index !== next) {
      throw new Error(`write ${write.seq} leaves a gap: expected entry ${next}, found ${entry.index}`);
    }
    next++;
  }
  return { hard: write.hard, compactionPoint, entries: [...entries, ...write.entries], snapshot };
}

/** A member's disk: the durable image, and the writes that are not synced yet. A power loss drops those writes. */
export class Disk {
  image: Image;
  readonly pending: PendingWrite[] = [];
  stalled = false;
  /** Makes the next sync fail. The process then exits, because a failed sync is never retried. */
  failing = false;

  constructor(image: Image) {
    this.image = image;
  }

  /** Makes the oldest pending write durable and returns it. */
  sync(): PendingWrite | undefined {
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
    if (entry === undefined || index > this.image.snapshot.meta.index) {
      throw new Error(`cannot compact to ${index}: the durable snapshot is at ${this.image.snapshot.meta.index}`);
    }
    const entries = this.image.entries.filter((candidate) => candidate.index > index);
    this.image = { ...this.image, compactionPoint: { index, term: entry.term }, entries };
  }

  /** Index of the last durable entry. */
  get last(): number {
    return this.image.entries.at(-1)?.index ?? this.image.compactionPoint.index;
  }
}
