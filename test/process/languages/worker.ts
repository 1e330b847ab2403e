import { type ChildProcess, spawn } from 'node:child_process';
import { delimiter, resolve } from 'node:path';
import { until } from '../harness/cluster.js';
import { FOLDER } from './examples.js';

/** Folders with `buf`. The native binary comes first, because the wrapper in `.bin` starts Node for every call. */
const BUF = [`@bufbuild/buf-${process.platform}-${process.arch}/bin`, '.bin'].map((folder) =>
  resolve(FOLDER, '../../node_modules', folder),
);

/** A lower bound for the duration of one step's work. */
const WORK_MS = 900;

/** The exit code and output of a worker. */
export interface Ending {
  readonly code: number | null;
  readonly lines: readonly string[];
  readonly errors: string;
}

/** An example worker in its own process group, like a job in a terminal. Use with `await using`. */
export class Worker implements AsyncDisposable {
  readonly #child: ChildProcess;
  #out = '';
  #errors = '';
  #code: number | null | undefined;

  constructor(command: string, environment: Readonly<Record<string, string>>) {
    this.#child = spawn('bash', ['-c', command], {
      cwd: FOLDER,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...environment, PATH: [...BUF, process.env['PATH']].join(delimiter) },
    });
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => (this.#out += text));
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.#errors += text));
    this.#child.once('close', (code) => (this.#code = code));
  }

  /** Whether any of the worker's processes is still running. */
  get running(): boolean {
    return this.#code === undefined;
  }

  /** Waits until the worker has checked its lease and begun the work of `step`. Returns its token. */
  atStep(step: number): Promise<string> {
    return this.says(new RegExp(`^step ${step} under token (\\d+)\n`, 'm'));
  }

  /**
   * Pauses the worker during the second of work between its lease check and its write, and returns its token.
   * `written` counts the worker's rows. If this process was too slow to be sure that the pause fell in that window,
   * it resumes the worker and tries again in the next step.
   */
  async stopAtWork(written: () => Promise<number>): Promise<string> {
    const token = await this.atStep(1);
    const worksUntil = new Map<number, number>();
    const surelyWorks = (): boolean =>
      performance.now() < (worksUntil.get(this.#out.match(/^step /gm)?.length ?? 0) ?? 0);
    const stopped = async (): Promise<boolean> => {
      const asked = performance.now();
      // A step begins only after the previous step's row is written.
      worksUntil.set((await written()) + 2, asked + WORK_MS);
      if (!surelyWorks()) return false;
      this.signal('SIGSTOP');
      if (surelyWorks()) return true;
      this.signal('SIGCONT');
      return false;
    };
    await until('a pause during the work of a step', stopped, undefined, this.#output);
    return token;
  }

  /** Waits for output that matches `line`, and returns the first capture group. */
  async says(line: RegExp): Promise<string> {
    await until(line.source, () => line.test(this.#out) || !this.running, undefined, this.#output);
    const found = line.exec(this.#out)?.[1];
    if (found === undefined) throw new Error(`the worker exited without printing ${line.source}:\n${this.#output()}`);
    return found;
  }

  /** Waits until all of the worker's processes have exited. */
  async ended(): Promise<Ending> {
    await until('the worker to exit', () => !this.running, 150_000, this.#output);
    return { code: this.#code ?? null, lines: this.#out.trimEnd().split('\n'), errors: this.#errors };
  }

  /** Sends a signal to the whole process group. */
  signal(signal: NodeJS.Signals): void {
    if (this.running && this.#child.pid !== undefined) process.kill(-this.#child.pid, signal);
  }

  /** Kills only the top process and leaves its children running. */
  killAlone(): void {
    this.#child.kill('SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    await this.ended();
  }

  readonly #output = (): string => this.#out + this.#errors;
}
