/** The child processes of a chaos run other than nodes: the clients and the fenced resource. */
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { Child } from '../../support/processes/child.js';

/** A program that runs in a child process and can be restarted. It sends an IPC message when it is ready. */
export class Program {
  /** Unexpected exits, and failures to exit in time. */
  readonly violations: string[] = [];
  readonly name: string;
  readonly #file: string;
  readonly #config: () => object;
  readonly #log: string;
  #child: Child | undefined;
  #exitExpected = false;

  /** `file` is the script. `config` builds its JSON argument at each start. Its output goes to the file `log`. */
  constructor(name: string, file: string, config: () => object, log: string) {
    this.name = name;
    this.#file = file;
    this.#config = config;
    this.#log = log;
  }

  get running(): boolean {
    return this.#child?.running === true;
  }

  async start(): Promise<void> {
    const log = openSync(this.#log, 'a');
    const args = [this.#file, JSON.stringify(this.#config())];
    const child = new Child(process.execPath, args, { stdio: ['ignore', log, log, 'ipc'] });
    this.#child = child;
    this.#exitExpected = false;
    const exited = child.exited.then((exit) => {
      if (!this.#exitExpected) this.violations.push(`${this.name} exited unexpectedly with ${exit}: see ${this.#log}`);
    });
    await Promise.race([once(child.process, 'message'), exited]);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.signal(signal);
  }

  async kill(): Promise<void> {
    this.#exitExpected = true;
    await this.#child?.kill();
  }

  /** Asks the program to finish. If it has not exited after `limitMs`, kills it and records a violation. */
  async end(limitMs: number): Promise<void> {
    if (this.#child?.running !== true) return;
    this.#exitExpected = true;
    this.#child.process.send('end');
    try {
      await this.#child.untilExit({ limitMs });
    } catch {
      this.violations.push(`${this.name} did not exit within ${limitMs} ms`);
      await this.kill();
    }
  }
}
