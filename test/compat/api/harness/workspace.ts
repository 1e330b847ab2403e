/** Runs the `fencepost` command of a built package in a temporary folder, and ends every process that it started. */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

/** Only a broken run waits for so long. */
export const LIMIT_MS = 120_000;

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** The workspace's folder by default. */
  readonly cwd?: string;
}

/** A started command. Its output grows until `exited` resolves. */
export interface Run {
  readonly words: readonly string[];
  stdout: string;
  stderr: string;
  /** The exit code or the signal; undefined while the process runs. */
  exit: number | string | undefined;
  readonly exited: Promise<number | string>;
  kill(signal: NodeJS.Signals): void;
}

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
    const inherited = Object.entries(process.env).filter(([name]) => !/^FENC(EPOST|ING)_/.test(name));
    const child = spawn(process.execPath, [binOf(this.root), ...words], {
      cwd,
      env: { ...Object.fromEntries(inherited), ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const run: Run = {
      words,
      stdout: '',
      stderr: '',
      exit: undefined,
      exited: new Promise((done, fail) => {
        child.once('error', fail).once('close', (code, signal) => {
          run.exit = code ?? String(signal);
          done(run.exit);
        });
      }),
      kill: (signal) => child.kill(signal),
    };
    child.stdout.setEncoding('utf8').on('data', (text: string) => (run.stdout += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => (run.stderr += text));
    this.#runs.push(run);
    return run;
  }

  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  async #close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    // `dev` and `run` need SIGTERM to end their own children.
    for (const run of this.#runs) run.kill(run.words[0] === 'start' ? 'SIGKILL' : 'SIGTERM');
    const timer = setTimeout(() => {
      for (const run of this.#runs) run.kill('SIGKILL');
    }, LIMIT_MS);
    await Promise.allSettled(this.#runs.map((run) => run.exited));
    clearTimeout(timer);
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** The script that the package installs as `fencepost`. */
export function binOf(root: string): string {
  const { bin } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    bin?: string | Record<string, string>;
  };
  const script = typeof bin === 'string' ? bin : bin?.['fencepost'];
  if (script === undefined) throw new Error('package.json declares no fencepost command');
  return join(root, script);
}

/** Waits for a condition that `run` brings about. Throws with its output when it exits first. */
export async function until(run: Run, what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = Date.now() + LIMIT_MS;
  for (;;) {
    const exit = run.exit;
    if (await condition()) return;
    if (exit !== undefined || Date.now() > deadline) {
      const state = exit === undefined ? 'still runs' : `exited with ${exit}`;
      throw new Error(`waited for ${what}; fencepost ${run.words.join(' ')} ${state}\n${run.stdout}${run.stderr}`);
    }
    await sleep(50);
  }
}

/** Waits for the exit code, within the limit. */
export async function exitOf(run: Run): Promise<number | string> {
  await until(run, 'the exit', () => run.exit !== undefined);
  return run.exited;
}

/** The complete lines of `text` that are JSON objects. */
export function jsonLines(text: string): Record<string, unknown>[] {
  const lines = text.split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Record<string, unknown>);
}
