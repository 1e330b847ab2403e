/** Runs test programs as child processes that exchange messages with their test. */
import { join } from 'node:path';
import { build } from 'vite';
import { Child } from './child.js';
import { ROOT } from './package.js';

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
      target: 'node26',
      rolldownOptions: {
        input: programs.map((program) => join(ROOT, 'test', program)),
        output: { entryFileNames: '[name].mjs', chunkFileNames: '[name]-[hash].mjs' },
      },
    },
  });
  return folder;
}

/** A child process that sends reports and receives tasks over IPC. A test can pause, resume and kill it. */
export class IpcChild<Report extends { readonly type: string }, Task extends object> extends Child {
  readonly #reports: Report[] = [];

  /** Passes `config` to the program as JSON in its first argument. */
  constructor(program: string, config: object, environment: Readonly<Record<string, string>> = {}) {
    super(process.execPath, [program, JSON.stringify(config)], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      env: { ...process.env, ...environment },
    });
    this.process.on('message', (report) => this.#reports.push(report as Report));
  }

  /** Waits for the next report of this type and removes it from the queue. */
  async next<T extends Report['type']>(type: T): Promise<Extract<Report, { readonly type: T }>> {
    const report = await this.until(`the report "${type}"`, () => this.#reports.find((each) => each.type === type));
    this.#reports.splice(this.#reports.indexOf(report), 1);
    return report as Extract<Report, { readonly type: T }>;
  }

  tell(task: Task): void {
    this.process.send(task);
  }
}
