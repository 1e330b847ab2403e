/** Runs `fencepost dev` or `npm start` as a child process, and writes node configurations for them. */
import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../../support/ports.js';

/** A stall is a real problem that a busy test machine can cause at any time, so a node is right to report it. */
const STALL = /the process did not run for longer|a write to the disk has taken more than/;

/** An info line may quote a socket error as its reason. */
const INFO = /^n\d+ {2}info /;

/** The lines in which npm, Node or a Fencepost node reports a problem, except stalls of the machine. */
export function warningsIn(output: string): string[] {
  return output
    .split('\n')
    .filter((line) => /warn|error|deprecat/i.test(line) && !INFO.test(line) && !STALL.test(line));
}

/** Writes `node1.json` and so on into `configDir`, for a cluster on free ports with its data under `dataDir`. */
export async function writeNodeConfigs(configDir: string, dataDir: string, count: number): Promise<void> {
  const address = async (): Promise<string> => `127.0.0.1:${await freePort()}`;
  const members: { nodeId: string; peerAddress: string }[] = [];
  for (let number = 1; number <= count; number++) members.push({ nodeId: `n${number}`, peerAddress: await address() });
  mkdirSync(configDir, { recursive: true });
  for (const [index, member] of members.entries()) {
    const config = {
      cluster: 'dev',
      ...member,
      dataDir: join(dataDir, member.nodeId),
      clientAddress: await address(),
      httpAddress: await address(),
      apiAddress: await address(),
      members,
      form: true,
    };
    writeFileSync(join(configDir, `node${index + 1}.json`), JSON.stringify(config));
  }
}

/** A running local cluster, as a user at a terminal sees it. Use with `await using`. */
export class DevCluster implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #closed: Promise<void>;
  #running = true;
  #out = '';
  #err = '';
  #changed = (): void => undefined;

  constructor(command: string, args: readonly string[], options: Pick<SpawnOptions, 'cwd' | 'env'> = {}) {
    // A process group of its own lets a signal reach npm and its children together, as Ctrl-C does.
    this.#process = spawn(command, args, { ...options, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#out += text;
      this.#changed();
    });
    this.#process.stderr?.setEncoding('utf8').on('data', (text: string) => (this.#err += text));
    this.#process.once('error', (error) => (this.#err += error.message));
    this.#closed = new Promise((resolve) => {
      this.#process.once('close', () => {
        this.#running = false;
        this.#changed();
        resolve();
      });
    });
  }

  /** Waits until standard output matches. Rejects with the output if the process exits first. */
  async waitForOutput(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const match = pattern.exec(this.#out);
      if (match !== null) return match;
      if (!this.#running) throw new Error(`exited without printing ${String(pattern)}:\n${this.#out}${this.#err}`);
      await new Promise<void>((resolve) => (this.#changed = resolve));
    }
  }

  /** Waits until the cluster is ready, and returns the endpoints that it printed. */
  async endpoints(): Promise<string> {
    const [, endpoints = ''] = await this.waitForOutput(/^clients {2,}(\S+)\n[^]*Try in another terminal/m);
    return endpoints;
  }

  /** Signals the process group and waits until all output has arrived. */
  async end(signal: 'SIGINT' | 'SIGTERM' | 'SIGKILL'): Promise<{ code: number | null; out: string; err: string }> {
    const { pid } = this.#process;
    if (this.#running && pid !== undefined) process.kill(-pid, signal);
    await this.#closed;
    return { code: this.#process.exitCode, out: this.#out, err: this.#err };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end('SIGTERM');
  }
}
