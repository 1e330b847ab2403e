/** Drives an adapter program. `test/suites/clients/conformance/README.md` specifies the protocol. */
import { expect } from 'vitest';
import { until } from '../../../support/until.js';
import { Child } from '../../../support/processes/child.js';

/** A line from an adapter. */
export interface Message {
  readonly id?: number;
  readonly event?: 'ready' | 'lost' | 'granted' | 'ended' | 'started' | 'stopping' | 'stopped' | 'waiting';
  readonly complete?: boolean;
  readonly state?: string;
  readonly shard?: number;
  readonly target?: number;
  readonly domain?: string;
  readonly token?: string;
  readonly dueAtMs?: number;
  readonly attempt?: number;
  readonly valid?: boolean;
  readonly remainingMs?: number;
  readonly value?: unknown;
  readonly lease?: object;
  readonly error?: string;
  readonly message?: string;
  readonly notDone?: boolean;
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
export class Adapter extends Child {
  #last = 0;
  readonly #parsed: Message[] = [];
  #parsedLength = 0;

  private constructor([program = '', ...args]: readonly string[], endpoints: readonly string[], variables: object) {
    const list = endpoints.join(',');
    super(program, args, {
      stdio: 'pipe',
      env: { ...process.env, ...variables, FENCEPOST_ENDPOINTS: list, FENCEPOST_API_ENDPOINTS: list },
    });
  }

  static async start(command: readonly string[], endpoints: readonly string[], variables: object): Promise<Adapter> {
    const adapter = new Adapter(command, endpoints, variables);
    try {
      await adapter.until('the adapter to start', () => adapter.#find(({ event }) => event === 'ready'));
    } catch (error) {
      await adapter[Symbol.asyncDispose]();
      throw error;
    }
    return adapter;
  }

  /** Whether the adapter has the commands of all features. */
  get isComplete(): boolean {
    return this.#find(({ event }) => event === 'ready')?.complete === true;
  }

  /** The events of a watch, a group, an election or a schedule, oldest first. */
  events({ id }: Pending): Message[] {
    return this.#messages().filter(({ target }) => target === id);
  }

  send(op: string, fields: object): Pending {
    const id = ++this.#last;
    this.process.stdin?.write(`${JSON.stringify({ id, op, ...fields })}\n`);
    const matches = (message: Message): boolean => message.id === id;
    return {
      id,
      response: () => this.#find(matches),
      result: () => this.until(`the response to ${op}`, () => this.#find(matches)),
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

  /**
   * Waits until the safe deadline is more than a TTL from now, which takes a renewal that is sent from now on. Fails if
   * the lease is lost first. `checked` sees each remaining time.
   */
  async untilRenewed(lease: HeldLease, ttlMs: number, checked?: (remainingMs: number) => void): Promise<void> {
    const beyond = performance.now() + ttlMs;
    await until('a renewal', async () => {
      const askedAt = performance.now();
      const { remainingMs = 0 } = await this.check(lease);
      // Some scenarios run all clients at once, so the message must identify this one.
      const evidence = `${this.process.spawnfile} printed: ${this.stderr.slice(-2_000)}`;
      expect(remainingMs, `the client must keep its lease (${evidence})`).toBeGreaterThan(0);
      checked?.(remainingMs);
      return askedAt + remainingMs > beyond;
    });
  }

  reportedLoss({ id }: HeldLease): boolean {
    return this.#find(({ event, target }) => event === 'lost' && target === id) !== undefined;
  }

  /** Drops the messages so far, because every wait of a long test would search them. */
  forgetMessages(): void {
    this.output = this.stdout = this.stdout.slice(this.#parsedLength);
    this.#parsed.length = this.#parsedLength = 0;
  }

  /** Returns the latest message that matches. */
  #find(matches: (message: Message) => boolean): Message | undefined {
    return this.#messages().findLast(matches);
  }

  /** Parses each line once, because every wait polls. */
  #messages(): readonly Message[] {
    for (const line of this.stdout.slice(this.#parsedLength).split('\n').slice(0, -1)) {
      this.#parsed.push(JSON.parse(line) as Message);
      this.#parsedLength += line.length + 1;
    }
    return this.#parsed;
  }
}

/** Waits for an acquire that must succeed. */
export async function granted(acquire: Pending): Promise<HeldLease> {
  const result = await acquire.result();
  if (result.token === undefined) throw new Error(`The acquire was not granted: ${JSON.stringify(result)}`);
  return { id: acquire.id, token: BigInt(result.token) };
}
