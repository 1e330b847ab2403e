import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { packageRoot } from '../package-root.cjs';
import { withoutPreloads } from './config.js';

/**
 * Owns a temporary folder, and a process that cleans up when this one ends, even by SIGKILL. The nodes cannot do that
 * themselves, because they may be paused or dead.
 */
export class Janitor {
  readonly folder = mkdtempSync(resolve(tmpdir(), 'fencepost-'));
  readonly #process = spawn(
    process.execPath,
    [join(packageRoot(), 'dist/testing/processes/janitor-main.js'), this.folder],
    // A signal to the owner's process group must not reach the janitor.
    { detached: true, windowsHide: true, stdio: ['pipe', 'ignore', 'ignore'], env: withoutPreloads(process.env) },
  );
  readonly #exited = new Promise((done) => this.#process.once('close', done));

  constructor() {
    // `close` also cleans up if the janitor was killed.
    this.#process.stdin.on('error', () => undefined);
  }

  /** Makes sure that `child` does not outlive this process. */
  watch(child: ChildProcess): void {
    const { pid } = child;
    if (pid === undefined) return;
    this.#process.stdin.write(`+${pid}\n`);
    child.once('exit', () => this.#process.stdin.write(`-${pid}\n`));
  }

  /** Deletes the folder and ends the janitor. The watched processes must have exited. */
  async close(): Promise<void> {
    try {
      await rm(this.folder, { recursive: true, force: true });
    } finally {
      this.#process.stdin.end();
      await this.#exited;
    }
  }
}
