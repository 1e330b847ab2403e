/** The `Database` port over simulated records. It stands in for LevelDB, with the latency of a simulated disk. */
import { basename } from 'node:path';
import {
  withDirectoryErrors,
  type Database,
  type DatabaseIterator,
  type DatabaseView,
  type Databases,
  type Operation,
} from '../../../../src/server/storage/database.js';
import type { Files } from '../../../../src/base/os/files.js';
import type { KeyRange } from '../../../../src/server/storage/format/keys.js';
import { rereadDatabaseFiles } from '../../../../src/server/storage/leveldb/reread.js';
import { CorruptBytes } from '../../../../src/wire/codec/corrupt.js';
import { never, type Device, type DiskProcess } from './device.js';
import { DirectoryNode, FileNode, type Node } from './file-tree.js';
import { bytesOf, changesOf, Records, textOf, type Change, type KeyText, type View } from './records.js';
import { directoryAt, find } from './sim-files.js';

const MANIFEST = 'MANIFEST-000002';
const LOG = '000003.log';
/** The files without which a database cannot be opened. */
const NAMES = [MANIFEST, LOG, 'CURRENT'];
/** The MANIFEST of a real database that has no table yet, so that all its writes are in `LOG`. */
const FIRST_MANIFEST = Buffer.from('Vvm4+BwAAQEabGV2ZWxkYi5CeXRld2lzZUNvbXBhcmF0b3KknIu+CAABAgMJAAMEBAA=', 'base64');
/** LevelDB clears a range in several batches. This is the number of keys in each simulated batch. */
const CLEARED_TOGETHER = 4;

/** A database directory. Its files are empty, because only their names matter; the data is in `records`. */
export class DatabaseNode extends DirectoryNode {
  readonly records: Records;
  /** The process that has the database open. */
  user: DiskProcess | undefined;
  /** What is left of a write-ahead log that has lost its writes. A process that has the database open still sees them. */
  lostLog: Uint8Array | undefined;

  constructor(records = new Records(), lostLog?: Uint8Array) {
    super();
    this.records = records;
    this.lostLog = lostLog;
  }

  override losePower(device: Device): void {
    super.losePower(device);
    this.records.losePower(device);
  }

  override copy(): DatabaseNode {
    return this.copyTo(new DatabaseNode(new Records(this.records.view), this.lostLog));
  }

  override fork(forks: Map<Node, Node>): DatabaseNode {
    return this.forkTo(new DatabaseNode(this.records.fork(), this.lostLog), forks);
  }
}

/** Returns the databases below `root`, as one process uses them. */
export function simulatedDatabases(root: DirectoryNode, process: DiskProcess): Databases {
  const open = (location: string): Promise<Database> =>
    withDirectoryErrors(location, () =>
      process.perform({
        latencyKind: 'stepMs',
        writes: false,
        apply: () => {
          const node = find(root, location);
          if (!(node instanceof DatabaseNode)) throw new CorruptBytes('CURRENT', 'is missing');
          for (const name of NAMES) if (!node.names.has(name)) throw new CorruptBytes(name, 'is missing');
          if (node.lostLog !== undefined) throw new CorruptBytes(LOG, 'has lost its writes');
          if (node.user?.isAlive() === true) throw new Error(`${location}: is already open`);
          // On opening, LevelDB moves the write-ahead log into a synced table.
          node.records.flush();
          return new SimulatedDatabase(node, process);
        },
      }),
    );
  return {
    open,
    reopen: open,
    reread(location, files, pacer, syncedWrite) {
      const node = find(root, location);
      if (node === undefined) return Promise.reject(new CorruptBytes('CURRENT', 'is missing'));
      // Otherwise the simulated files are empty, so only the checks of the records can find damage within them.
      if (!(node instanceof DatabaseNode) || node.lostLog === undefined) return Promise.resolve();
      return rereadDatabaseFiles(location, withLog(files, node.lostLog), pacer, syncedWrite);
    },
    create(location) {
      const slash = location.lastIndexOf('/');
      const create = (names: readonly string[]) => {
        const parent = directoryAt(root, location.slice(0, slash));
        const name = location.slice(slash + 1);
        if (parent.names.has(name)) throw new Error(`${location}: exists (error_if_exists is true)`);
        const node = new DatabaseNode();
        parent.change([[name, node]]);
        for (const file of names) node.change([[file, new FileNode(new Uint8Array(0))]]);
        return node;
      };
      return process.perform({
        latencyKind: 'syncMs',
        writes: true,
        apply: () => new SimulatedDatabase(create(NAMES), process),
        torn() {
          create(NAMES.slice(0, 1));
          return true;
        },
      });
    },
  };
}

/** Gives the files of a database their real contents, for the production code that reads LevelDB's formats. */
function withLog(files: Files, log: Uint8Array): Files {
  const contents = new Map([
    ['CURRENT', bytesOf(`${MANIFEST}\n`)],
    [MANIFEST, FIRST_MANIFEST],
    [LOG, log],
  ]);
  return { ...files, reread: async (path, pace) => (await files.reread(path, pace)) && contents.get(basename(path)) };
}

class SimulatedView implements DatabaseView {
  readonly view: View;

  constructor(view: View) {
    this.view = view;
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

/** A database that one process has open. Reads come from memory and take no time. */
class SimulatedDatabase implements Database {
  readonly #node: DatabaseNode;
  readonly #records: Records;
  readonly #process: DiskProcess;

  constructor(node: DatabaseNode, process: DiskProcess) {
    this.#node = node;
    this.#records = node.records;
    this.#process = process;
    node.user = process;
  }

  get(key: Uint8Array, options?: { readonly snapshot: DatabaseView }): Promise<Uint8Array | undefined> {
    return this.#resolveIfAlive(this.#viewOf(options?.snapshot).get(textOf(key))?.slice());
  }

  batch(operations: Operation[], { sync }: { readonly sync: boolean }): Promise<void> {
    const changes = changesOf(operations);
    return this.#process.perform({
      latencyKind: sync ? 'syncMs' : 'stepMs',
      writes: true,
      apply: () => {
        this.#records.apply(changes, sync);
        if (sync) this.#process.committed = true;
      },
      // A torn batch fails its checksum, so it has no effect.
      torn: () => true,
    });
  }

  iterator(selection: KeyRange & { readonly snapshot?: DatabaseView }): DatabaseIterator {
    const view = this.#viewOf(selection.snapshot);
    const keys = keysIn(view, selection);
    let at = 0;
    const next = (size: number) =>
      keys.slice(at, (at += size)).map((key): [Uint8Array, Uint8Array] => [bytesOf(key), copyOf(view.get(key))]);
    return {
      nextv: (size) => this.#resolveIfAlive(next(size)),
      close: () => this.#resolveIfAlive(undefined),
      [Symbol.asyncIterator]: () => ({
        next: () => {
          const [value] = next(1);
          return this.#resolveIfAlive(
            value === undefined ? { done: true as const, value: undefined } : { done: false as const, value },
          );
        },
      }),
    };
  }

  keys({ limit, reverse, ...range }: KeyRange & { readonly limit: number; readonly reverse?: boolean }): {
    all(): Promise<Uint8Array[]>;
  } {
    const keys = keysIn(this.#records.view, range);
    if (reverse === true) keys.reverse();
    return { all: () => this.#resolveIfAlive(keys.slice(0, limit).map(bytesOf)) };
  }

  clear({ limit, ...range }: KeyRange & { readonly limit?: number }): Promise<void> {
    const keys = keysIn(this.#records.view, range).slice(0, limit);
    if (keys.length === 0) return this.#resolveIfAlive(undefined);
    const pieces: Change[][] = [];
    for (const [at, key] of keys.entries()) {
      if (at % CLEARED_TOGETHER === 0) pieces.push([]);
      pieces.at(-1)?.push({ key, value: undefined });
    }
    const clear = (count: number) => {
      for (const piece of pieces.slice(0, count)) this.#records.apply(piece, false);
    };
    return this.#process.perform({
      latencyKind: 'stepMs',
      writes: true,
      apply: () => {
        clear(pieces.length);
      },
      torn: () => {
        clear(pieces.length >> 1);
        return pieces.length > 1;
      },
    });
  }

  snapshot(): DatabaseView {
    return new SimulatedView(this.#records.view);
  }

  close(): Promise<void> {
    if (this.#process.isAlive()) this.#node.user = undefined;
    return this.#resolveIfAlive(undefined);
  }

  #viewOf(snapshot: DatabaseView | undefined): View {
    return snapshot instanceof SimulatedView ? snapshot.view : this.#records.view;
  }

  #resolveIfAlive<T>(value: T): Promise<T> {
    return this.#process.isAlive() ? Promise.resolve(value) : never();
  }
}

function keysIn(view: View, { gte, lt }: KeyRange): KeyText[] {
  const [from, to] = [textOf(gte), textOf(lt)];
  return [...view.keys()].filter((key) => key >= from && key < to).sort();
}

function copyOf(value: Uint8Array | undefined): Uint8Array {
  return value?.slice() ?? new Uint8Array(0);
}
