/** Collects the files that `cert` and `deploy` write, so that a problem leaves the directory unchanged. */
import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { lockDirectory } from './lock.js';

/** The mode of a key or a bearer token. */
export const SECRET = 0o600;
const GROUP_READ = 0o040;

/** The pending changes to one directory. All names are relative to it. */
export class Changes {
  readonly warnings: string[] = [];
  readonly #dir: string;
  readonly #files = new Map<string, { readonly text: string; readonly mode: number }>();
  readonly #removed = new Set<string>();

  private constructor(dir: string) {
    this.#dir = dir;
  }

  /** Locks `dir`, and writes the changes of `plan` unless it throws. `say` gets a notice of a wait for the lock. */
  static async apply<T>(dir: string, plan: (changes: Changes) => Promise<T>, say?: (text: string) => void): Promise<T> {
    const created = mkdirSync(dir, { recursive: true });
    const unlock = await lockDirectory(dir, say);
    try {
      const changes = new Changes(dir);
      const result = await plan(changes);
      changes.commit();
      return result;
    } finally {
      unlock();
      for (
        let at = dir;
        created !== undefined && at.startsWith(created) && readdirSync(at).length === 0;
        at = dirname(at)
      )
        rmdirSync(at);
    }
  }

  /** Returns a view of `dir` without its lock. The caller must commit nothing. */
  static forReading(dir: string): Changes {
    return new Changes(dir);
  }

  /** Whether no file is to be written or deleted so far. */
  get isEmpty(): boolean {
    return this.#files.size + this.#removed.size === 0;
  }

  path(name: string): string {
    return join(this.#dir, name);
  }

  /** Whether the file or folder existed before this run. */
  existed(name: string): boolean {
    return existsSync(this.path(name));
  }

  /** Returns the pending or stored text, or undefined if there is none. */
  read(name: string): string | undefined {
    if (this.#removed.has(name)) return undefined;
    return this.#files.get(name)?.text ?? (this.existed(name) ? readFileSync(this.path(name), 'utf8') : undefined);
  }

  write(name: string, text: string, mode = 0o644): void {
    this.#removed.delete(name);
    this.#files.set(name, { text, mode });
  }

  /** Deletes a file, and its folder if nothing else is in it. */
  remove(name: string): void {
    this.#files.delete(name);
    if (this.existed(name)) this.#removed.add(name);
  }

  /** The stored folders that have `file`. */
  foldersWith(file: string): string[] {
    return readdirSync(this.#dir).filter((folder) => this.read(`${folder}/${file}`) !== undefined);
  }

  /** Writes the file only if it does not exist. */
  create(name: string, text: string): void {
    if (this.read(name) === undefined) this.write(name, text);
  }

  /**
   * Stores the pending changes, which `apply` also does at its end. It writes all drafts before the first rename, so a full
   * disk changes nothing and no node reads a partial file.
   */
  commit(): void {
    const created: string[] = [];
    const drafts = new Map<string, string>();
    try {
      for (const [name, { text, mode }] of this.#files) {
        const path = this.existed(name) ? realpathSync(this.path(name)) : this.path(name);
        const draft = `${path}.${randomUUID()}`;
        created.push(mkdirSync(dirname(path), { recursive: true }) ?? draft);
        writeFileSync(draft, text, { mode, flag: 'wx', flush: true });
        if (existsSync(path)) this.#keepAccess(path, draft, mode === SECRET);
        drafts.set(draft, path);
      }
    } catch (error) {
      for (const path of created) rmSync(path, { recursive: true, force: true });
      throw error;
    }
    for (const [draft, path] of drafts) renameSync(draft, path);
    for (const name of this.#removed) {
      const folder = dirname(this.path(name));
      rmSync(this.path(name));
      if (readdirSync(folder).length === 0) rmSync(folder, { recursive: true });
    }
    this.discard();
  }

  /** Forgets the pending changes. */
  discard(): void {
    this.#files.clear();
    this.#removed.clear();
  }

  /** A node that runs as another user must still read its files. A secret that everyone could read becomes private. */
  #keepAccess(path: string, draft: string, isSecret: boolean): void {
    const { uid, gid, mode } = statSync(path);
    try {
      chownSync(draft, uid, gid);
    } catch {
      this.warnings.push(`${path} cannot keep its owner: run chown ${uid}:${gid} on it as root`);
      return;
    }
    if (!isSecret) chmodSync(draft, mode);
    else if ((mode & 0o007) === 0) chmodSync(draft, SECRET | (mode & GROUP_READ));
  }
}
