/** The `Files` port over a simulated tree. Operations take time, so a crash can come between any two. */
import { nextInt } from '../../../../src/base/random.js';
import type { Files } from '../../../../src/base/os/files.js';
import type { Device, DiskProcess } from './device.js';
import { DirectoryNode, FileNode, type Node } from './file-tree.js';

/** Splits a path at its last slash. */
function split(path: string): [directory: string, name: string] {
  const slash = path.lastIndexOf('/');
  return [path.slice(0, slash), path.slice(slash + 1)];
}

/** Returns the node at `path` below `root`, if there is one. */
export function find(root: DirectoryNode, path: string): Node | undefined {
  let node: Node | undefined = root;
  for (const name of path.split('/')) {
    if (name === '') continue;
    if (!(node instanceof DirectoryNode)) return undefined;
    node = node.names.get(name);
  }
  return node;
}

/** Returns the directory at `path`. Throws ENOENT if there is none. */
export function directoryAt(root: DirectoryNode, path: string): DirectoryNode {
  const node = find(root, path);
  if (node instanceof DirectoryNode) return node;
  throw missing(path);
}

/** Returns the files below `root`, as one process uses them. */
export function simulatedFiles(root: DirectoryNode, device: Device, process: DiskProcess): Files {
  const read = <T>(apply: () => T) => process.perform({ latencyKind: 'stepMs', writes: false, apply });
  const step = (apply: () => void, torn?: () => boolean) =>
    process.perform({ latencyKind: 'stepMs', writes: true, apply, ...(torn && { torn }) });
  const sync = (apply: () => void, torn?: () => boolean) =>
    process.perform({ latencyKind: 'syncMs', writes: true, apply, ...(torn && { torn }) });
  const readFile = (path: string) =>
    read(() => {
      const node = find(root, path);
      if (!(node instanceof FileNode)) return undefined;
      device.read();
      return node.bytes.slice();
    });

  return {
    makeDirectory: (path) =>
      sync(() => {
        let directory = root;
        for (const name of path.split('/')) {
          if (name === '') continue;
          let next = directory.names.get(name);
          if (next instanceof FileNode) throw Object.assign(new Error(`ENOTDIR: ${path}`), { code: 'ENOTDIR' });
          if (next === undefined) {
            next = new DirectoryNode();
            directory.change([[name, next]]);
            directory.sync();
          }
          directory = next;
        }
      }),
    makePrivate: () => Promise.resolve(),
    list: (path) =>
      read(() => {
        const node = find(root, path);
        return node instanceof DirectoryNode ? [...node.names.keys()] : undefined;
      }),
    read: readFile,
    reread: readFile,
    writeSynced(path, bytes) {
      const [parent, name] = split(path);
      const write = (contents: Uint8Array) => {
        const directory = directoryAt(root, parent);
        const old = directory.names.get(name);
        if (old instanceof FileNode) old.replace(contents);
        else directory.change([[name, new FileNode(contents)]]);
      };
      const copy = bytes.slice();
      return sync(
        () => {
          write(copy);
        },
        () => {
          write(copy.slice(0, nextInt(device.random, 0, copy.length - 1)));
          return true;
        },
      );
    },
    rename: (from, to) =>
      step(() => {
        const [parent, name] = split(from);
        const [otherParent, other] = split(to);
        const directory = directoryAt(root, parent);
        const node = directory.names.get(name);
        if (node === undefined) throw missing(from);
        if (otherParent !== parent) {
          // A file system never loses both names. The new one is taken to be durable at once.
          const target = directoryAt(root, otherParent);
          target.change([[other, node]]);
          target.sync();
          directory.change([[name, undefined]]);
          return;
        }
        directory.change([
          [name, undefined],
          [other, node],
        ]);
      }),
    syncDirectory: (path) =>
      sync(() => {
        directoryAt(root, path).sync();
      }),
    remove(path) {
      const [parent, name] = split(path);
      const apply = () => {
        const directory = directoryAt(root, parent);
        if (directory.names.has(name)) directory.change([[name, undefined]]);
      };
      // A directory is emptied name by name, so a crash can leave some of its entries.
      const torn = () => {
        const node = find(root, path);
        if (!(node instanceof DirectoryNode)) return false;
        for (const inside of [...node.names.keys()]) if (device.oneIn(2)) node.change([[inside, undefined]]);
        return true;
      };
      return step(apply, torn);
    },
    openInPlace: (path) =>
      read(() => {
        const file = find(root, path);
        if (!(file instanceof FileNode)) throw missing(path);
        return {
          write(bytes, position) {
            const copy = bytes.slice();
            const operation = {
              latencyKind: 'stepMs' as const,
              writes: true,
              apply() {
                file.write(copy, position);
              },
            };
            // The write usually reaches the page cache at once.
            return device.oneIn(4) ? process.perform(operation) : process.performNow(operation);
          },
          sync: () =>
            sync(() => {
              file.sync();
            }),
          close: () => step(() => undefined),
        };
      }),
  };
}

function missing(path: string): Error {
  return Object.assign(new Error(`ENOENT: no such file or directory: ${path}`), { code: 'ENOENT' });
}
