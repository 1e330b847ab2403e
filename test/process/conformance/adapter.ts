/** Drives an adapter program. `docs/testing/client-conformance.md` specifies the protocol. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../harness/cluster.js';

/** A line from an adapter. */
export interface Message {
  readonly id?: number;
  readonly event?: 'ready' | 'lost';
  readonly target?: number;
  readonly token?: string;
  readonly valid?: boolean;
  readonly remainingMs?: number;
  readonly error?: 'not_granted' | 'cancelled' | 'failed';
  readonly message?: string;
}

/** A command that was sent. */
export interface Pending {
  readonly id: number;
  /** The response, once it has arrived. */
  readonly response: () => Message | undefined;
  readonly result: () => Promise<Message>;
}

/** A lease that the adapter holds. */
export interface HeldLease {
  readonly id: number;
  readonly token: bigint;
}

/** A running adapter. */
export class Adapter implements AsyncDisposable {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;
  readonly #messages: Message[] = [];
  #stderr = '';
  #exited = false;
  #last = 0;

  private constructor([program = '', ...args]: readonly string[], endpoints: readonly string[]) {
    const list = endpoints.join(',');
    this.#child = spawn(program, args, {
      env: { ...process.env, FENCEPOST_ENDPOINTS: list, FENCEPOST_API_ENDPOINTS: list },
    });
    createInterface({ input: this.#child.stdout }).on('line', (line) =>
      this.#messages.push(JSON.parse(line) as Message),
    );
    this.#child.stderr.setEncoding('utf8').on('data', (text: string) => (this.#stderr += text));
    this.#child.on('error', (error) => (this.#stderr += error.message));
    this.#child.stdin.on('error', () => undefined);
    this.#closed = new Promise((resolve) => this.#child.once('close', resolve)).then(() => (this.#exited = true));
  }

  static async start(command: readonly string[], endpoints: readonly string[]): Promise<Adapter> {
    const adapter = new Adapter(command, endpoints);
    try {
      await adapter.#until('the adapter to start', ({ event }) => event === 'ready');
    } catch (error) {
      await adapter[Symbol.asyncDispose]();
      throw error;
    }
    return adapter;
  }

  send(op: 'acquire' | 'cancel' | 'check' | 'release', fields: object): Pending {
    const id = ++this.#last;
    this.#child.stdin.write(`${JSON.stringify({ id, op, ...fields })}\n`);
    const matches = (message: Message): boolean => message.id === id;
    return {
      id,
      response: () => this.#messages.findLast(matches),
      result: () => this.#until(`the response to ${op}`, matches),
    };
  }

  /** Acquires a free domain. */
  hold(domain: string, ttlMs: number): Promise<HeldLease> {
    return granted(this.send('acquire', { domain, ttlMs, waitMs: 0 }));
  }

  check({ id }: HeldLease): Promise<Message> {
    return this.send('check', { target: id }).result();
  }

  release({ id }: Pick<HeldLease, 'id'>): Promise<Message> {
    return this.send('release', { target: id }).result();
  }

  reportedLoss({ id }: HeldLease): boolean {
    return this.#messages.some(({ event, target }) => event === 'lost' && target === id);
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    await this.#closed;
  }

  async #until(what: string, matches: (message: Message) => boolean): Promise<Message> {
    await until(
      what,
      () => this.#exited || this.#messages.findLast(matches) !== undefined,
      undefined,
      () => this.#stderr,
    );
    const found = this.#messages.findLast(matches);
    if (found === undefined) throw new Error(`The adapter exited before ${what}: ${this.#stderr}`);
    return found;
  }
}

/** Waits for an acquire that must succeed. */
export async function granted(acquire: Pending): Promise<HeldLease> {
  const result = await acquire.result();
  if (result.token === undefined) throw new Error(`The acquire was not granted: ${JSON.stringify(result)}`);
  return { id: acquire.id, token: BigInt(result.token) };
}
