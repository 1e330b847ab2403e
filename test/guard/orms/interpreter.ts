/** Drives an interpreter: a program that runs the steps in a real ORM. README.md specifies its commands. */
import { createInterface } from 'node:readline';
import { Child } from '../../support/processes/child.js';
import type { Result } from './oracle.js';

export interface Launch {
  /** The database's port is appended. */
  readonly command: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
}

export class Interpreter extends Child {
  readonly #lines: AsyncIterator<string, undefined>;

  constructor({ command: [program = '', ...args], variables }: Launch, port: number) {
    super(program, [...args, String(port)], { stdio: 'pipe', env: { ...process.env, ...variables } });
    if (this.process.stdout === null) throw new Error('The interpreter has no output.');
    this.#lines = createInterface(this.process.stdout)[Symbol.asyncIterator]();
  }

  async ask(command: object): Promise<Result> {
    this.process.stdin?.write(`${JSON.stringify(command)}\n`);
    const { value: line } = await this.#lines.next();
    if (line === undefined) throw new Error(`The interpreter ended at ${JSON.stringify(command)}\n${this.stderr}`);
    return JSON.parse(line) as Result;
  }
}
