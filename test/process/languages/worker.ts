/** An example worker in a process group of its own, as a job of a terminal is. */
import { type ChildProcess, spawn } from 'node:child_process';
import { delimiter, resolve } from 'node:path';
import { until } from '../cluster.js';
import { FOLDER } from './examples.js';

/** The program itself where there is one: what is in `.bin` starts Node first, for every call. */
const BUF = [`@bufbuild/buf-${process.platform}-${process.arch}/bin`, '.bin'].map((folder) =>
  resolve(FOLDER, '../../node_modules', folder),
);

/** The work of a step takes longer than this. */
const WORK_MS = 900;

/** All that a worker's user sees. */
export interface Ending {
  readonly code: number | null;
  readonly lines: readonly string[];
  readonly errors: string;
}

/** See the head of the file. Use with `await using`. */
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

  /** Whether a process of it is left. */
  get running(): boolean {
    return this.#code === undefined;
  }

  /** Waits until it has looked at its lease and begun the work of this step; its token. */
  atStep(step: number): Promise<string> {
    return this.says(new RegExp(`^step ${step} under token (\\d+)\n`, 'm'));
  }

  /**
   * Stops it in the second of work between a look at its lease and the write; its token. `written` counts its rows.
   * Where this process was too slow to be sure of that, the worker goes on to its next step.
   */
  async stopAtWork(written: () => Promise<number>): Promise<string> {
    const token = await this.atStep(1);
    const worksUntil = new Map<number, number>();
    const surelyWorks = (): boolean =>
      performance.now() < (worksUntil.get(this.#out.match(/^step /gm)?.length ?? 0) ?? 0);
    const stopped = async (): Promise<boolean> => {
      const asked = performance.now();
      // No step begins before the row of the one before is there.
      worksUntil.set((await written()) + 2, asked + WORK_MS);
      if (!surelyWorks()) return false;
      this.signal('SIGSTOP');
      if (surelyWorks()) return true;
      this.signal('SIGCONT');
      return false;
    };
    await until('a stop in the work of a step', stopped, undefined, this.#said);
    return token;
  }

  /** Waits for output that matches; its first group. */
  async says(line: RegExp): Promise<string> {
    await until(line.source, () => line.test(this.#out) || !this.running, undefined, this.#said);
    const found = line.exec(this.#out)?.[1];
    if (found === undefined) throw new Error(`the worker ended without ${line.source}:\n${this.#said()}`);
    return found;
  }

  /** Waits for the end of all its processes. */
  async ended(): Promise<Ending> {
    await until('the end of the worker', () => !this.running, 150_000, this.#said);
    return { code: this.#code ?? null, lines: this.#out.trimEnd().split('\n'), errors: this.#errors };
  }

  /** To all its processes. */
  signal(signal: NodeJS.Signals): void {
    if (this.running && this.#child.pid !== undefined) process.kill(-this.#child.pid, signal);
  }

  /** Kills the first process, and leaves those that it has started. */
  killAlone(): void {
    this.#child.kill('SIGKILL');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    await this.ended();
  }

  readonly #said = (): string => this.#out + this.#errors;
}
