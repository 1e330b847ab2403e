/** Buffers the recent changes for the watchers of a node. */
import { violation } from '../../../base/assert.js';
import { RowQueue } from '../../../base/collections/row-queue.js';
import type { Domain } from '../../../base/ids.js';
import { type LeaseOptions, withOptions } from '../../../base/lease-options.js';
import type { Revision } from '../../../base/revision.js';
import type { ChangeView } from '../../../base/watch.js';
import { bytesOf, type Change, changeView, footprintOf } from './changes.js';

/** The columns of every change. Numbers and values are counted separately. */
const NUMBER = { revision: 0, bytes: 1, footprint: 2 } as const;
const VALUE = { type: 0, domain: 1 } as const;
/** The remaining columns, whose meaning depends on the type. */
const GRANTED = {
  number: { token: 3, ttlMs: 4, grantedAtUnixMs: 5 },
  value: { holder: 2, metadata: 3, options: 4 },
} as const;
const ENDED = { number: { token: 3, currentToken: 4, atUnixMs: 5 }, value: { reason: 2, by: 3, note: 4 } } as const;
const QUEUE_CHANGED = { number: { queueLength: 3 } } as const;
const NUMBER_COLUMNS = 6;
const VALUE_COLUMNS = 5;
/** Most grants share this object. */
const NO_OPTIONS: LeaseOptions = {};
/** The number of views that are kept. Watchers that keep up are a few messages apart at most. */
const KEPT_VIEWS = 2_048;

type ChangeOf<T extends Change['type']> = Extract<Change, { readonly type: T }>;

/**
 * A bounded buffer of recent changes, shared by all watchers of a node. All members apply the same entries, so every
 * node has the same changes in the same order, and a watch can resume at any node. Each change has a position, which
 * rises by one from change to change. Only positions below {@link end} that were not dropped may be read.
 */
export class ChangeRing {
  readonly #rows = new RowQueue(NUMBER_COLUMNS, VALUE_COLUMNS);
  /** The views that were read last, by position modulo {@link KEPT_VIEWS}. */
  readonly #views: ({ readonly position: number; readonly view: ChangeView } | undefined)[] = [];
  #oldest: Revision;
  #bytes = 0;
  #footprint = 0;

  /** Creates an empty ring that is complete from `oldest` on. */
  constructor(oldest: Revision) {
    this.#oldest = oldest;
  }

  /** The buffer is complete from this revision on. */
  get oldest(): Revision {
    return this.#oldest;
  }

  /** The position after the newest change. */
  get end(): number {
    return this.#rows.end;
  }

  /** Empties the ring after a snapshot replaced the state. It is then complete from `oldest` on. */
  clear(oldest: Revision): void {
    while (this.#rows.first < this.#rows.end) this.#dropChange();
    this.#oldest = oldest;
  }

  /**
   * Appends the changes of one revision. It then drops the oldest revisions while the encoded size exceeds `maxBytes`,
   * or the heap exceeds `maxFootprint`. The newest revision is kept, whatever its size.
   */
  append(revision: Revision, changes: readonly Change[], maxBytes: number, maxFootprint: number): void {
    if (revision < this.#oldest)
      throw violation`revision ${revision} is below the ring's oldest revision ${this.#oldest}`;
    const rows = this.#rows;
    const start = rows.end;
    for (const change of changes) this.#write(revision, change);
    while ((this.#bytes > maxBytes || this.#footprint > maxFootprint) && rows.first < start) {
      this.#oldest = (this.revisionAt(rows.first) + 1) as Revision;
      for (const end = this.endOfRevision(rows.first); rows.first < end;) this.#dropChange();
    }
  }

  /** Returns the position of the first change at or after `revision`, or {@link end} if there is none. */
  positionOf(revision: Revision): number {
    let { first: low, end: high } = this.#rows;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.revisionAt(middle) < revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the position after the last change that has the same revision as the change at `position`. */
  endOfRevision(position: number): number {
    const revision = this.revisionAt(position);
    let end = position + 1;
    while (end < this.#rows.end && this.revisionAt(end) === revision) end++;
    return end;
  }

  revisionAt(position: number): Revision {
    return this.#rows.number(position, NUMBER.revision) as Revision;
  }

  domainAt(position: number): Domain {
    return this.#rows.value(position, VALUE.domain) as Domain;
  }

  /** An upper bound of the change's encoded size. */
  bytesAt(position: number): number {
    return this.#rows.number(position, NUMBER.bytes);
  }

  /** Returns the event for a change. Watchers get the same object, so the server can encode it once for all. */
  viewAt(position: number): ChangeView {
    const kept = this.#views[position % KEPT_VIEWS];
    if (kept?.position === position) return kept.view;
    const view = changeView(this.revisionAt(position), this.changeAt(position));
    this.#views[position % KEPT_VIEWS] = { position, view };
    return view;
  }

  /** Returns a new object with the fields that were appended. */
  changeAt(position: number): Change {
    const number = (column: number): number => this.#rows.number(position, column);
    const value = (column: number): unknown => this.#rows.value(position, column);
    const type = value(VALUE.type) as Change['type'];
    const domain = this.domainAt(position);
    switch (type) {
      case 'granted': {
        const lease = {
          domain,
          token: number(GRANTED.number.token) as Revision,
          holder: value(GRANTED.value.holder) as string,
          metadata: value(GRANTED.value.metadata) as ChangeOf<'granted'>['lease']['metadata'],
          ttlMs: number(GRANTED.number.ttlMs),
          grantedAtUnixMs: number(GRANTED.number.grantedAtUnixMs),
        };
        return { type, domain, lease: withOptions(lease, value(GRANTED.value.options) as LeaseOptions) };
      }
      case 'ended':
        return {
          type,
          domain,
          token: number(ENDED.number.token) as Revision,
          reason: value(ENDED.value.reason) as ChangeOf<'ended'>['reason'],
          by: value(ENDED.value.by) as string,
          note: value(ENDED.value.note) as string,
          currentToken: number(ENDED.number.currentToken) as Revision,
          atUnixMs: number(ENDED.number.atUnixMs),
        };
      case 'queueChanged':
        return { type, domain, queueLength: number(QUEUE_CHANGED.number.queueLength) };
    }
  }

  #write(revision: Revision, change: Change): void {
    const rows = this.#rows;
    const row = rows.push();
    const bytes = bytesOf(change);
    const footprint = footprintOf(change);
    this.#bytes += bytes;
    this.#footprint += footprint;
    rows.setNumber(row, NUMBER.revision, revision);
    rows.setNumber(row, NUMBER.bytes, bytes);
    rows.setNumber(row, NUMBER.footprint, footprint);
    rows.setValue(row, VALUE.type, change.type);
    rows.setValue(row, VALUE.domain, change.domain);
    switch (change.type) {
      case 'granted':
        rows.setNumber(row, GRANTED.number.token, change.lease.token);
        rows.setNumber(row, GRANTED.number.ttlMs, change.lease.ttlMs);
        rows.setNumber(row, GRANTED.number.grantedAtUnixMs, change.lease.grantedAtUnixMs);
        rows.setValue(row, GRANTED.value.holder, change.lease.holder);
        rows.setValue(row, GRANTED.value.metadata, change.lease.metadata);
        rows.setValue(row, GRANTED.value.options, withOptions(NO_OPTIONS, change.lease));
        return;
      case 'ended':
        rows.setNumber(row, ENDED.number.token, change.token);
        rows.setNumber(row, ENDED.number.currentToken, change.currentToken);
        rows.setNumber(row, ENDED.number.atUnixMs, change.atUnixMs);
        rows.setValue(row, ENDED.value.reason, change.reason);
        rows.setValue(row, ENDED.value.by, change.by);
        rows.setValue(row, ENDED.value.note, change.note);
        return;
      case 'queueChanged':
        rows.setNumber(row, QUEUE_CHANGED.number.queueLength, change.queueLength);
    }
  }

  #dropChange(): void {
    const rows = this.#rows;
    this.#bytes -= rows.number(rows.first, NUMBER.bytes);
    this.#footprint -= rows.number(rows.first, NUMBER.footprint);
    // A view would keep the change's metadata alive, outside the ring's limits.
    if (this.#views[rows.first % KEPT_VIEWS]?.position === rows.first) this.#views[rows.first % KEPT_VIEWS] = undefined;
    rows.shift();
  }
}
