import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { packageRoot } from './package-root.cjs';
import { withoutPreloads } from './processes/config.js';

/** A line that `fencepost dev --control` writes. */
type Line = Readonly<Record<string, unknown>>;

/** Runs `fencepost dev --control`, and exchanges JSON lines with it. */
export class ControlClient {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #exited: Promise<void>;
  /** The receivers of the next lines. Responses come in the order of the commands. */
  readonly #pending: ((line: Line) => void)[] = [];
  /** Why no more commands are accepted. */
  #ended: string | undefined;

  constructor(nodes: number) {
    const words = [join(packageRoot(), 'dist/cli/main.js'), 'dev', '--control', '--nodes', String(nodes)];
    // The end of its input stops the cluster. Ctrl-C must not, because the caller's teardown may still need it.
    const child = spawn(process.execPath, words, {
      detached: true,
      windowsHide: true,
      env: withoutPreloads(process.env),
    });
    let errors = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    child.on('error', ({ message }) => (errors += message));
    // A write fails only after the exit, which rejects the command.
    child.stdin.on('error', () => undefined);
    createInterface({ input: child.stdout }).on('line', (text) => {
      this.#pending.shift()?.(JSON.parse(text) as Line);
    });
    this.#exited = new Promise((done) => {
      child.once('close', (code, signal) => {
        this.#ended ??= `The test cluster exited with ${code ?? String(signal)}. ${errors}`.trimEnd();
        for (const receive of this.#pending.splice(0)) receive({ error: this.#ended });
        done();
      });
    });
    this.#child = child;
  }

  /** Waits for the next line that no earlier call waits for. Rejects if the line is an error. */
  async receive(): Promise<Line> {
    const line = await new Promise<Line>((receive) => this.#pending.push(receive));
    if (typeof line['error'] === 'string') throw new Error(line['error']);
    return line;
  }

  async send(op: string, fields: Line = {}): Promise<Line> {
    if (this.#ended !== undefined) throw new Error(`${op}: ${this.#ended}`);
    this.#child.stdin.write(`${JSON.stringify({ op, ...fields })}\n`);
    return await this.receive();
  }

  /** Lets the pending commands finish, and waits until the nodes and their folder are gone. */
  close(): Promise<void> {
    this.#ended ??= 'The test cluster is stopped. Start a new one.';
    this.#child.stdin.end();
    return this.#exited;
  }
}
