/**
 * Files and directories that keep their durable state apart from the state that processes see. A name is durable only
 * after its directory is synced. An in-place write is durable only after its file is synced.
 */
import { nextInt } from '../../../../src/base/random.js';
import type { Device } from './device.js';

/** An atomic change to a directory: each name with its new node, or with undefined if the name is removed. */
type NameChange = readonly (readonly [name: string, node: Node | undefined])[];

/** The target of a name. */
export type Node = FileNode | DirectoryNode;

/** Maps each original node to its fork, because two names may refer to the same node. */
type Forks = Map<Node, Node>;

/** A file. */
export class FileNode {
  #bytes: Uint8Array;
  /** Whether `#bytes` is shared and must be copied before a write. Most forks never write. */
  #shared = true;
  #synced: Uint8Array;
  /** The in-place writes since the last sync, oldest first. */
  #unsynced: { readonly bytes: Uint8Array; readonly position: number }[] = [];

  /** Creates a file whose contents are already synced. */
  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#synced = bytes;
  }

  /** The contents that processes see. A later write may change the array. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** Replaces the contents and syncs them. */
  replace(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#shared = true;
    this.#synced = bytes;
    this.#unsynced = [];
  }

  write(bytes: Uint8Array, position: number): void {
    this.#bytes = put(this.#shared ? this.#bytes.slice() : this.#bytes, bytes, position);
    this.#shared = false;
    this.#unsynced.push({ bytes, position });
  }

  sync(): void {
    if (this.#unsynced.length > 0) this.replace(this.#bytes);
  }

  /**
   * Simulates a power loss. Each position keeps one of its unsynced writes, or none. At one position at most, the next
   * write is torn: a prefix of it overwrites the kept one.
   */
  losePower(device: Device): void {
    if (this.#unsynced.length === 0) return;
    let bytes: Uint8Array = this.#synced.slice();
    // Often the kernel has not yet written back any recent write.
    const early = device.oneIn(2);
    let torn = false;
    for (const position of new Set(this.#unsynced.map((write) => write.position))) {
      const versions = this.#unsynced.filter((write) => write.position === position).map((write) => write.bytes);
      const kept = early ? 0 : nextInt(device.random, 0, versions.length);
      const version = versions[kept - 1];
      if (version !== undefined) bytes = put(bytes, version, position);
      const next = versions[kept];
      if (next === undefined) continue;
      device.count('mark lost');
      if (torn || !device.oneIn(3)) continue;
      torn = true;
      bytes = put(bytes, next.subarray(0, nextInt(device.random, 1, next.length - 1)), position);
      device.count('mark torn');
    }
    this.replace(bytes);
  }

  /** Returns a synced copy of the contents that processes see. */
  copy(): FileNode {
    return new FileNode(this.#bytes.slice());
  }

  /** Returns a copy in which the unsynced writes are still unsynced. */
  fork(): FileNode {
    const fork = new FileNode(this.#synced);
    fork.#bytes = this.#bytes;
    this.#shared = true;
    fork.#unsynced = [...this.#unsynced];
    return fork;
  }
}

/** A directory. */
export class DirectoryNode {
  names = new Map<string, Node>();
  #synced: ReadonlyMap<string, Node> = new Map();
  #unsynced: NameChange[] = [];

  change(change: NameChange): void {
    apply(this.names, change);
    this.#unsynced.push(change);
  }

  sync(): void {
    if (this.#unsynced.length === 0) return;
    this.#synced = new Map(this.names);
    this.#unsynced = [];
  }

  /** Simulates a power loss. Each unsynced change is kept or lost independently of the others. */
  losePower(device: Device): void {
    if (this.#unsynced.length > 0) {
      const names = new Map(this.#synced);
      let lost = false;
      for (const change of this.#unsynced) {
        if (device.oneIn(2)) apply(names, change);
        else lost = true;
      }
      if (lost) device.count('file name lost');
      this.names = names;
      this.sync();
    }
    for (const node of this.names.values()) node.losePower(device);
  }

  /** Returns a synced copy of the tree that processes see. */
  copy(): DirectoryNode {
    return this.copyTo(new DirectoryNode());
  }

  /** Returns a copy in which the unsynced changes are still unsynced. Both trees can lose power independently. */
  fork(forks: Forks = new Map()): DirectoryNode {
    return this.forkTo(new DirectoryNode(), forks);
  }

  protected forkTo<T extends DirectoryNode>(other: T, forks: Forks): T {
    const forked = (node: Node): Node => {
      const known = forks.get(node) ?? (node instanceof FileNode ? node.fork() : node.fork(forks));
      forks.set(node, known);
      return known;
    };
    other.names = new Map([...this.names].map(([name, node]) => [name, forked(node)]));
    other.#synced = new Map([...this.#synced].map(([name, node]) => [name, forked(node)]));
    other.#unsynced = this.#unsynced.map((change) =>
      change.map(([name, node]) => [name, node && forked(node)] as const),
    );
    return other;
  }

  protected copyTo<T extends DirectoryNode>(other: T): T {
    other.change([...this.names].map(([name, node]) => [name, node.copy()] as const));
    other.sync();
    return other;
  }
}

function apply(names: Map<string, Node>, change: NameChange): void {
  for (const [name, node] of change) {
    if (node === undefined) names.delete(name);
    else names.set(name, node);
  }
}

/** Writes `bytes` into `target` at `position`, and fills any gap with zeros. Returns `target`, or a longer copy. */
function put(target: Uint8Array, bytes: Uint8Array, position: number): Uint8Array {
  const end = position + bytes.length;
  const result = end > target.length ? new Uint8Array(end) : target;
  if (result !== target) result.set(target);
  result.set(bytes, position);
  return result;
}
