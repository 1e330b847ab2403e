/** Starts child processes, collects their output, waits for them and ends them. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { type Condition, type Polling, until } from '../until.js';

/** How a process ended: its exit code, or the name of the signal that killed it. */
export type ExitStatus = number | string;

/** Without `stdio`, standard input is empty and both outputs are collected. */
export type ChildOptions = Pick<SpawnOptions, 'cwd' | 'detached' | 'env' | 'stdio' | 'timeout'>;

/** A started program. Use with `await using`, which kills it. */
export class Child implements AsyncDisposable {
  readonly process: ChildProcess;
  stdout = '';
  stderr = '';
  /** Both outputs, in the order of their arrival. */
  output = '';
  /** Undefined until {@link exited} resolves. */
  exit: ExitStatus | undefined;
  /** Resolves when the process has exited and its output is complete. A descendant may keep the output open. */
  readonly exited: Promise<ExitStatus>;

  constructor(program: string, args: readonly string[], options: ChildOptions = {}) {
    this.process = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
    for (const stream of ['stdout', 'stderr'] as const) {
      this.process[stream]?.setEncoding('utf8').on('data', (text: string) => {
        this[stream] += text;
        this.output += text;
      });
    }
    // A missing program, or a write to one that has exited, shows in the error of the next wait.
    const note = ({ message }: Error): string => (this.output += `${message}\n`);
    this.process.on('error', note).stdin?.on('error', note);
    this.exited = new Promise((done) => {
      this.process.once('close', (code, signal) => {
        this.exit = code ?? String(signal);
        done(this.exit);
      });
    });
  }

  get running(): boolean {
    return this.exit === undefined;
  }

  /** The complete lines of standard output. */
  get lines(): string[] {
    return this.stdout.split('\n').slice(0, -1);
  }

  /** Sends a signal without waiting for its effect. */
  signal(signal: NodeJS.Signals): void {
    this.process.kill(signal);
  }

  /** Signals the whole process group of a `detached` child, as a terminal does. */
  signalGroup(signal: NodeJS.Signals): void {
    if (this.running && this.process.pid !== undefined) process.kill(-this.process.pid, signal);
  }

  /** Sends a signal and waits for the exit. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.exited;
  }

  /** Waits for a condition that this process brings about. Fails at once, with the output, if it exits first. */
  until<T>(what: string, condition: Condition<T>, polling: Omit<Polling, 'more'> = {}): Promise<T> {
    const more = (): string => `${this.process.spawnargs.join(' ')}\n${this.output}`;
    const reached = async (): Promise<T | undefined | false> => {
      // The condition gets one more try after the exit, because the last output may satisfy it.
      const { exit } = this;
      const value = await condition();
      if (exit === undefined || (value !== undefined && value !== false)) return value;
      throw new Error(`waited for ${what}, but the process exited with ${exit}\n${more()}`);
    };
    return until(what, reached, { ...polling, more });
  }

  /** Waits until standard output matches. */
  untilOutput(pattern: RegExp, polling?: Omit<Polling, 'more'>): Promise<RegExpExecArray> {
    return this.until(String(pattern), () => pattern.exec(this.stdout) ?? undefined, polling);
  }

  /** Waits until standard output has `count` lines, and returns all of them. */
  untilLines(count: number): Promise<string[]> {
    return this.until(`${count} lines`, () => this.lines.length >= count && this.lines);
  }

  /** Unlike {@link exited}, this wait has a limit, and then fails with the output. */
  untilExit(polling?: Omit<Polling, 'more'>): Promise<ExitStatus> {
    return this.until('the exit', () => this.exit, polling);
  }

  /** Waits for the exit, whatever its code. */
  async result(): Promise<Result> {
    const code = await this.exited;
    return { code, stdout: this.stdout, stderr: this.stderr };
  }

  /** Waits for the exit. Unless the code is 0, rejects with an error that has the fields of the result. */
  async success(): Promise<Result> {
    const result = await this.result();
    if (result.code === 0) return result;
    const message = `${this.process.spawnargs.join(' ')} exited with ${result.code}\n${this.output}`;
    throw Object.assign(new Error(message), result);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}

/** The exit status and the whole output of a process. */
export interface Result {
  readonly code: ExitStatus;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program that must succeed; see {@link Child.success}. */
export function execute(program: string, args: readonly string[], options?: ChildOptions): Promise<Result> {
  return new Child(program, args, options).success();
}
