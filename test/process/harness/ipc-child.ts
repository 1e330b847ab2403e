/** Runs test programs as child processes that exchange messages with their test. */
import { type ChildProcess, fork } from 'node:child_process';
import { join, resolve } from 'node:path';
import { build } from 'vite';
import { until } from './cluster.js';

const ROOT = resolve(import.meta.dirname, '../../..');

/**
 * Bundles programs so that plain Node can run them. Their paths are relative to `test`. Returns a folder with one
 * `.mjs` file per program, which the caller must delete. `name` keeps the folders of different tests apart.
 */
export async function bundle(name: string, ...programs: string[]): Promise<string> {
  // The bundle must be three directories below the root, because the code locates the proto files by a relative path.
  const folder = join(ROOT, `node_modules/.cache/fencepost-${name}-${process.pid}`);
  await build({
    root: ROOT,
    configFile: false,
    logLevel: 'error',
    build: {
      ssr: true,
      outDir: folder,
      target: 'node20',
      rolldownOptions: {
        input: programs.map((program) => join(ROOT, 'test', program)),
        output: { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
      },
    },
  });
  return folder;
}

/** A child process that sends reports and receives tasks over IPC. A test can pause, resume and kill it. */
export class IpcChild<Report extends { readonly type: string }, Task extends object> {
  readonly #child: ChildProcess;
  readonly #reports: Report[] = [];
  readonly #exited: Promise<unknown>;

  /** Passes `order` to the program as JSON in its first argument. */
  constructor(program: string, order: object, environment: Readonly<Record<string, string>> = {}) {
    this.#child = fork(program, [JSON.stringify(order)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      // The child must not inherit the test runner's Node flags.
      execArgv: [],
      env: { ...process.env, ...environment },
    });
    this.#child.on('message', (report) => {
      this.#reports.push(report as Report);
    });
    this.#exited = new Promise((done) => this.#child.once('exit', done));
  }

  /** Waits for the next report of this type and removes it from the queue. */
  async next<T extends Report['type']>(type: T): Promise<Extract<Report, { readonly type: T }>> {
    await until(`the process to report "${type}"`, () => this.#reports.some((report) => report.type === type));
    const at = this.#reports.findIndex((report) => report.type === type);
    const [report] = this.#reports.splice(at, 1);
    return report as Extract<Report, { readonly type: T }>;
  }

  tell(task: Task): void {
    this.#child.send(task);
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child.kill(signal);
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}
