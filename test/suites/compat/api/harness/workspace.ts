/** Runs the `fencepost` command of a built package in a temporary folder, and ends every process that it started. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Child } from '../../../../support/processes/child.js';
import { fencepost } from '../../../../support/processes/package.js';

/** Only a broken run waits for so long. */
export const LIMIT_MS = 120_000;

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** The workspace's folder by default. */
  readonly cwd?: string;
}

/** A started command, with its arguments. */
export type Run = Child & { readonly words: readonly string[] };

export class Workspace {
  readonly root: string;
  readonly folder: string;
  readonly #runs: Run[] = [];
  readonly #cleanups: (() => void)[] = [];

  private constructor(root: string, folder: string) {
    this.root = root;
    this.folder = folder;
  }

  /** Calls `work` with a workspace for the package in `root`, and cleans up however it ends. */
  static async use<T>(root: string, work: (workspace: Workspace) => Promise<T>): Promise<T> {
    const workspace = new Workspace(root, await mkdtemp(join(tmpdir(), 'fencepost-compat-')));
    try {
      return await work(workspace);
    } finally {
      await workspace.#close();
    }
  }

  /** Starts the package's `bin`. Settings in the environment of the test itself do not reach it. */
  start(words: readonly string[], { env, cwd = this.folder }: RunOptions = {}): Run {
    const run = Object.assign(fencepost(words, { root: this.root, cwd, env }), { words });
    this.#runs.push(run);
    return run;
  }

  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  async #close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    // `dev` and `run` need SIGTERM to end their own children.
    for (const run of this.#runs) run.signal(run.words[0] === 'start' ? 'SIGKILL' : 'SIGTERM');
    await Promise.all(this.#runs.map((run) => run.untilExit().catch(() => run.kill())));
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** The complete lines of `text` that are JSON objects. */
export function jsonLines(text: string): Record<string, unknown>[] {
  const lines = text.split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Record<string, unknown>);
}
