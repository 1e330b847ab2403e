/**
 * A file system that replays a trace, and shows what a power loss could leave. It assumes only this:
 *
 * - The write of a 512-byte sector is atomic, and never harms synced bytes. Sectors persist in any order.
 * - A file's size may persist without its data. The unsynced end of a file may then hold zeros or garbage.
 * - The operations on one directory persist in order, independently of other directories. A rename is atomic.
 * - The fsync of a new file also persists its name, as on ext4 and XFS. LevelDB relies on that for its write-ahead log.
 */
import { basename, dirname, join } from 'node:path';
import { createRandom, nextInt } from '../../../../src/base/random.js';
import type { Call } from './trace.js';

const SECTOR = 512;
const LEVELDB_BLOCK = 32_768;

/** What can become of a file's unsynced data. */
export const FATES = ['lost', 'kept', 'prefix', 'zero half', 'zero blocks', 'hole', 'garbage', 'mixed'] as const;
export type Fate = (typeof FATES)[number];

/** The choices that describe one power loss. */
export interface PowerLoss {
  readonly fateOf: (path: string) => Fate;
  /** Decides on an unsynced directory operation whose predecessors have all persisted. */
  readonly keepsOperation: () => boolean;
}

/** The contents of each path, with parents first. A directory has none. */
export type Image = ReadonlyMap<string, Buffer | undefined>;

class File {
  /** The synced contents, and then the contents after each later event. */
  #versions = [{ at: -1, bytes: Buffer.alloc(0) as Buffer }];
  readonly #remains = new Map<Fate, Buffer>();

  get bytes(): Buffer {
    return this.#versions.at(-1)?.bytes ?? Buffer.alloc(0);
  }

  change(at: number, bytes: Buffer): void {
    this.#versions.push({ at, bytes });
    this.#remains.clear();
  }

  sync(startedAt: number): void {
    this.#versions = this.#versions.slice(this.#versions.findLastIndex(({ at }) => at < startedAt));
    this.#remains.clear();
  }

  after(fate: Fate): Buffer {
    if (this.#versions.length === 1) return this.bytes;
    const versions = this.#versions.map(({ bytes }) => bytes);
    const remains = this.#remains.get(fate) ?? tear(versions, fate);
    this.#remains.set(fate, remains);
    return remains;
  }
}

/** Returns what `fate` leaves of a file. The first of `versions` is the synced one. */
function tear(versions: readonly Buffer[], fate: Fate): Buffer {
  const [synced = Buffer.alloc(0)] = versions;
  const latest = versions.at(-1) ?? synced;
  if (fate === 'lost') return synced;
  if (fate === 'kept') return latest;
  const random = createRandom(latest.length * 1_000 + versions.length);
  const start = Math.min(synced.length, latest.length);
  if (fate === 'prefix') return latest.subarray(0, nextInt(random, start, latest.length));
  const torn = Buffer.from(latest);
  const sectorOf = (offset: number): number => offset - (offset % SECTOR);
  for (let at = 0; at < torn.length; at += SECTOR) {
    const isLost = {
      'zero half': at >= sectorOf(Math.floor((start + torn.length) / 2)),
      // LevelDB splits a record at the end of a block, so these zeros follow an intact fragment.
      'zero blocks': at > start + LEVELDB_BLOCK - (start % LEVELDB_BLOCK) - 1,
      hole: at === sectorOf(start),
      garbage: nextInt(random, 0, 1) === 0,
      mixed: nextInt(random, 0, 3) === 0,
    }[fate];
    if (!isLost) continue;
    const sector = torn.subarray(at, at + SECTOR).fill(0);
    if (fate === 'garbage') for (let byte = 0; byte < sector.length; byte++) sector[byte] = nextInt(random, 0, 255);
    const older = fate === 'mixed' ? versions[nextInt(random, 0, versions.length - 1)] : synced;
    older?.subarray(at, at + SECTOR).copy(sector);
  }
  return torn;
}

/** A directory's current entries. */
type Directory = Map<string, Inode>;
type Inode = File | Directory;

/** Sets an entry of a directory, or removes it if there is no `inode`. */
interface Edit {
  readonly directory: Directory;
  readonly name: string;
  readonly inode?: Inode;
}

/** An atomic change of one or two directories. */
interface Operation {
  readonly at: number;
  readonly edits: readonly Edit[];
  isSynced: boolean;
}

/** A file system that starts with an empty, durable root. */
export class Disk {
  readonly #root: Directory = new Map();
  readonly #operations: Operation[] = [];
  readonly #descriptors = new Map<number, { readonly inode: Inode; offset: number }>();

  /** Performs `call`, which is event number `at` of the trace. */
  apply(call: Call, at: number): void {
    switch (call.type) {
      case 'mkdir':
        this.#edit(at, { ...this.#entry(call.path), inode: new Map() });
        return;
      case 'remove':
        this.#edit(at, this.#entry(call.path));
        return;
      case 'rename':
        this.#edit(at, this.#entry(call.path), { ...this.#entry(call.to), inode: this.#find(call.path) });
        return;
      case 'open': {
        const { directory, name } = this.#entry(call.path);
        if (call.flags.includes('O_CREAT') && !directory.has(name))
          this.#edit(at, { directory, name, inode: new File() });
        const inode = this.#find(call.path);
        const length = inode instanceof File ? inode.bytes.length : 0;
        if (inode instanceof File && length > 0 && call.flags.includes('O_TRUNC')) inode.change(at, Buffer.alloc(0));
        this.#descriptors.set(call.fd, { inode, offset: call.flags.includes('O_APPEND') ? length : 0 });
        return;
      }
      case 'sync':
      case 'truncate':
      case 'write':
        this.#applyToOpenFile(call, at);
    }
  }

  /** Returns the files that `loss` would leave now. */
  imageAfter(loss: PowerLoss): Image {
    const persisted = new Map<Directory, Directory>();
    const behind = new Set<Directory>();
    for (const { edits, isSynced } of this.#operations) {
      const isKept = isSynced || (!edits.some(({ directory }) => behind.has(directory)) && loss.keepsOperation());
      for (const { directory, name, inode } of edits) {
        const entries = persisted.get(directory) ?? new Map<string, Inode>();
        persisted.set(directory, entries);
        if (!isKept) behind.add(directory);
        else if (inode === undefined) entries.delete(name);
        else entries.set(name, inode);
      }
    }
    const image = new Map<string, Buffer | undefined>();
    const visit = (directory: Directory, parent: string): void => {
      for (const [name, inode] of persisted.get(directory) ?? []) {
        const path = join(parent, name);
        image.set(path, inode instanceof File ? inode.after(loss.fateOf(path)) : undefined);
        if (!(inode instanceof File)) visit(inode, path);
      }
    };
    visit(this.#root, '.');
    return image;
  }

  #applyToOpenFile(call: Extract<Call, { type: 'sync' | 'truncate' | 'write' }>, at: number): void {
    const descriptor = this.#descriptors.get(call.fd);
    if (descriptor === undefined) throw new Error(`the trace never opens ${call.path}`);
    const { inode } = descriptor;
    if (call.type === 'sync') {
      this.#sync(inode, call.startedAt);
    } else if (!(inode instanceof File)) {
      throw new Error(`the trace writes to the directory ${call.path}`);
    } else if (call.type === 'truncate') {
      inode.change(at, Buffer.concat([inode.bytes], call.length));
    } else {
      const position = call.position ?? descriptor.offset;
      const bytes = Buffer.concat([inode.bytes], Math.max(inode.bytes.length, position + call.bytes.length));
      call.bytes.copy(bytes, position);
      inode.change(at, bytes);
      if (call.position === undefined) descriptor.offset += call.bytes.length;
    }
  }

  /** Persists a directory's operations or a file's creation, together with the operations that must precede them. */
  #sync(inode: Inode, startedAt: number): void {
    const covered = this.#operations.filter(({ at }) => at < startedAt);
    const creation = inode instanceof File && covered.find(({ edits }) => edits[0]?.inode === inode);
    if (inode instanceof File) inode.sync(startedAt);
    const directories = new Set([inode]);
    for (const operation of covered.reverse()) {
      if (operation !== creation && !operation.edits.some(({ directory }) => directories.has(directory))) continue;
      operation.isSynced = true;
      for (const { directory } of operation.edits) directories.add(directory);
    }
  }

  #edit(at: number, ...edits: Edit[]): void {
    for (const { directory, name, inode } of edits) {
      if (inode === undefined) directory.delete(name);
      else directory.set(name, inode);
    }
    this.#operations.push({ at, edits, isSynced: false });
  }

  #entry(path: string): Edit {
    const directory = this.#find(dirname(path));
    if (directory instanceof File) throw new Error(`the parent of ${path} is a file`);
    return { directory, name: basename(path) };
  }

  #find(path: string): Inode {
    if (path === '.') return this.#root;
    const { directory, name } = this.#entry(path);
    const inode = directory.get(name);
    if (inode === undefined) throw new Error(`the trace never creates ${path}`);
    return inode;
  }
}
