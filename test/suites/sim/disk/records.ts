import { nextInt } from '../../../../src/base/random.js';
import type { Operation } from '../../../../src/server/storage/database.js';
import type { Device } from './device.js';

/** A key as a Latin-1 string. It sorts like the bytes and can be the key of a Map. */
export type KeyText = string;

/** The effect of a batch on one key. */
export interface Change {
  readonly key: KeyText;
  /** Undefined if the key is deleted. */
  readonly value: Uint8Array | undefined;
}

/** The records at one moment. Later writes never change a view. */
export type View = ReadonlyMap<KeyText, Uint8Array>;

/** The kernel is assumed to write everything back once more than this many batches have accumulated. */
const MAX_SINCE = 200;
/** The number of batches that can be undone. */
const MAX_UNDO = 8;

/**
 * The records of a simulated database, with LevelDB's behaviour on power loss. A batch is atomic, because of its
 * checksum. An unsynced batch may be lost even though later synced batches survive, because LevelDB does not sync a
 * write-ahead file when it starts the next one.
 */
export class Records {
  #now: Map<KeyText, Uint8Array>;
  /** Whether a view or a fork refers to `#now`, so that it must be copied before a write. */
  #shared = false;
  /** The records before the batches in `#since`. Undefined while everything is synced. */
  #synced: Map<KeyText, Uint8Array> | undefined;
  #since: { readonly changes: readonly Change[]; readonly synced: boolean }[] = [];
  /** The inverse of each recent batch, oldest first. */
  #undo: (readonly Change[])[] = [];

  constructor(view: View = new Map()) {
    this.#now = new Map(view);
  }

  /** The current records. */
  get view(): View {
    this.#shared = true;
    return this.#now;
  }

  get(key: KeyText): Uint8Array | undefined {
    return this.#now.get(key);
  }

  /** Applies a batch. */
  apply(changes: readonly Change[], synced: boolean): void {
    if (!synced) this.#synced ??= new Map(this.#now);
    if (this.#shared) {
      this.#now = new Map(this.#now);
      this.#shared = false;
    }
    this.#undo.push(changes.map(({ key }) => ({ key, value: this.#now.get(key) })));
    if (this.#undo.length > MAX_UNDO) this.#undo.shift();
    applyTo(this.#now, changes);
    if (this.#synced === undefined) return;
    this.#since.push({ changes, synced });
    if (this.#since.length > MAX_SINCE) this.flush();
  }

  /** Makes all batches durable, as when the kernel writes them back or a start moves them into a synced table. */
  flush(): void {
    this.#synced = undefined;
    this.#since = [];
  }

  /** Simulates a power loss. Each unsynced batch is kept whole or lost. */
  losePower(device: Device): void {
    const records = this.#synced;
    if (records === undefined) return;
    // The unsynced batches that survive are none, a prefix, or a random subset.
    const prefixLength = [0, nextInt(device.random, 0, this.#since.length), undefined][nextInt(device.random, 0, 2)];
    let lost = 0;
    let keptLater = false;
    for (const [at, { changes, synced }] of this.#since.entries()) {
      if (synced || (prefixLength === undefined ? device.oneIn(2) : at < prefixLength)) {
        applyTo(records, changes);
        if (synced && lost > 0) keptLater = true;
      } else lost++;
    }
    if (lost > 0) {
      device.count(keptLater ? 'unsynced lost, later synced kept' : 'unsynced lost');
      device.trace(
        `loses ${lost} unsynced ${lost === 1 ? 'batch' : 'batches'}${keptLater ? ', keeps later ones' : ''}`,
      );
    }
    this.#now = records;
    this.#shared = false;
    this.#undo = [];
    this.flush();
  }

  /** Changes records behind the store's back, to test the startup checks. */
  damage(changes: readonly Change[]): void {
    this.#now = new Map(this.#now);
    this.#shared = false;
    applyTo(this.#now, changes);
    this.#undo = [];
    this.flush();
  }

  /** Damages the database by undoing the last batches, as if they had never been written. */
  undo(batches: number): void {
    this.damage(this.#undo.slice(-batches).reverse().flat());
  }

  /** Returns the keys that recent batches changed, each with its value before the last change. */
  previousValues(): ReadonlyMap<KeyText, Uint8Array | undefined> {
    return new Map(this.#undo.flat().map(({ key, value }) => [key, value]));
  }

  /** Returns a copy in which the unsynced batches are still unsynced. */
  fork(): Records {
    const fork = new Records();
    fork.#now = this.#now;
    fork.#shared = this.#shared = true;
    fork.#synced = this.#synced && new Map(this.#synced);
    fork.#since = [...this.#since];
    fork.#undo = [...this.#undo];
    return fork;
  }
}

/** Converts operations to changes. The bytes are copied, because the caller may reuse its buffers. */
export function changesOf(operations: readonly Operation[]): readonly Change[] {
  return operations.map((operation) => ({
    key: textOf(operation.key),
    value: operation.type === 'put' ? operation.value.slice() : undefined,
  }));
}

export function textOf(key: Uint8Array): KeyText {
  return Buffer.from(key).toString('latin1');
}

/** The inverse of {@link textOf}. */
export function bytesOf(key: KeyText): Uint8Array {
  return Buffer.from(key, 'latin1');
}

function applyTo(records: Map<KeyText, Uint8Array>, changes: readonly Change[]): void {
  for (const { key, value } of changes) {
    if (value === undefined) records.delete(key);
    else records.set(key, value);
  }
}
