/** Runs the `fencepost` command of a built package in a temporary folder, and ends every process that it started. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Child, type Result } from '../../../../support/processes/child.js';
import { commandOf, ENVIRONMENT, fencepost } from '../../../../support/processes/package.js';

/** Only a broken run waits for so long. */
export const LIMIT_MS = 120_000;
const HOST = join(import.meta.dirname, 'host.mjs');
/** These commands handle signals or end their process themselves, so they cannot share one. */
const NEED_OWN_PROCESS = ['start', 'dev', 'run', 'lock', 'elect'];

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** The workspace's folder by default. */
  readonly cwd?: string;
}

/** A started command, with its arguments. */
export type Run = Child & { readonly words: readonly string[] };

/** A command that has ended, with its arguments. */
export type Ended = Result & { readonly words: readonly string[] };

export class Workspace {
  readonly root: string;
  readonly folder: string;
  readonly #runs: Run[] = [];
  readonly #cleanups: (() => void)[] = [];
  #host: Child | undefined;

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

  /** Runs the package's `bin` to its end. Successive calls share a process, so they must not overlap. */
  async call(words: readonly string[], { env = {}, cwd = this.folder }: RunOptions = {}): Promise<Ended> {
    if (NEED_OWN_PROCESS.includes(words[0] ?? '')) return await ended(this.start(words, { env, cwd }));
    const host = (this.#host ??= new Child(process.execPath, [HOST, commandOf(this.root)], {
      env: ENVIRONMENT,
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    }));
    let reply: Partial<Result> | undefined;
    host.process.once('message', (message: Partial<Result>) => (reply = message)).send({ words, env, cwd });
    const line = `fencepost ${words.join(' ')}`;
    const { code, stdout = '', stderr = '' } = await host.until(`the end of ${line}`, () => reply);
    if (code === undefined) throw new Error(`${line} did not run: the file of the bin itself must set the exit code`);
    return { words, code, stdout, stderr };
  }

  /** Like {@link call}, for a command that must succeed. */
  async succeed(words: readonly string[]): Promise<Ended> {
    const result = await this.call(words);
    if (result.code !== 0) throw new Error(`fencepost ${words.join(' ')} exited with ${result.code}\n${result.stderr}`);
    return result;
  }

  onClose(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  async #close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup();
    await this.#host?.kill();
    // `dev` and `run` need SIGTERM to end their own children.
    for (const run of this.#runs) run.signal(run.words[0] === 'start' ? 'SIGKILL' : 'SIGTERM');
    await Promise.all(this.#runs.map((run) => run.untilExit().catch(() => run.kill())));
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Waits for the end of a started command. */
export async function ended(run: Run): Promise<Ended> {
  const code = await run.untilExit();
  return { words: run.words, code, stdout: run.stdout, stderr: run.stderr };
}

/** The complete lines of `text` that are JSON objects. */
export function jsonLines(text: string): Record<string, unknown>[] {
  const lines = text.split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as Record<string, unknown>);
}
