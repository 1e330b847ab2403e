/** The child processes of a chaos run other than nodes: the clients and the fenced resource. */
import { type ChildProcess, fork } from 'node:child_process';
import { openSync } from 'node:fs';

/** A program that runs in a child process and can be restarted. It sends an IPC message when it is ready. */
export class Program {
  /** Unexpected exits, and failures to exit in time. */
  readonly violations: string[] = [];
  readonly name: string;
  readonly #file: string;
  readonly #config: () => object;
  readonly #log: string;
  #child: ChildProcess | undefined;
  #exited: Promise<unknown> = Promise.resolve();
  #exitExpected = false;

  /** `file` is the script. `config` builds its JSON argument at each start. Its output goes to the file `log`. */
  constructor(name: string, file: string, config: () => object, log: string) {
    this.name = name;
    this.#file = file;
    this.#config = config;
    this.#log = log;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  async start(): Promise<void> {
    const log = openSync(this.#log, 'a');
    const child = fork(this.#file, [JSON.stringify(this.#config())], { stdio: ['ignore', log, log, 'ipc'] });
    this.#child = child;
    this.#exitExpected = false;
    this.#exited = new Promise((done) => {
      child.once('exit', (code, signal) => {
        if (this.#child === child) this.#child = undefined;
        if (!this.#exitExpected)
          this.violations.push(
            `${this.name} exited unexpectedly with ${code ?? signal ?? 'nothing'}: see ${this.#log}`,
          );
        done(undefined);
      });
    });
    await Promise.race([new Promise((done) => child.once('message', done)), this.#exited]);
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal);
  }

  async kill(): Promise<void> {
    this.#exitExpected = true;
    this.#child?.kill('SIGKILL');
    await this.#exited;
  }

  /** Sends SIGKILL without waiting, for use in an `exit` handler. */
  killNow(): void {
    this.#child?.kill('SIGKILL');
  }

  /** Asks the program to finish. If it has not exited after `limitMs`, kills it and records a violation. */
  async end(limitMs: number): Promise<void> {
    if (this.#child === undefined) return;
    this.#exitExpected = true;
    this.#child.send('end');
    let timer: ReturnType<typeof setTimeout> | undefined;
    const late = new Promise<'late'>((done) => {
      timer = setTimeout(done, limitMs, 'late');
    });
    const result = await Promise.race([this.#exited, late]);
    clearTimeout(timer);
    if (result !== 'late') return;
    this.violations.push(`${this.name} did not exit within ${limitMs} ms`);
    await this.kill();
  }
}
