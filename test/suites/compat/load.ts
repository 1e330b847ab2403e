/** Client load for the rolling upgrade. It uses each build's own `connect()` and repeats no call itself. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as fencepost from 'fencepost';
import type { Build } from './build.js';

/** Long enough for a stalled machine. The workers renew in every round, so renewals do not depend on it. */
const TTL_MS = 60_000;
const PATIENCE_MS = 60_000;
const CONTENDED = 'contended';

/** A client of `build` whose calls time out only in a broken run. */
export function connectWith(build: Build, options: fencepost.ConnectOptions): fencepost.Client {
  return (build.load('fencepost') as typeof fencepost).connect({ callTimeoutMs: PATIENCE_MS, ...options });
}

/** One client. It keeps one lease for the whole run and competes for one shared domain. */
export interface Worker {
  readonly name: string;
  readonly client: fencepost.Client;
  readonly kept: fencepost.Lease;
  rounds: number;
}

/** Runs workers until `stop`. Use with `await using`. */
export class Load implements AsyncDisposable {
  readonly workers: Worker[] = [];
  /** The tokens of the shared domain, in the order of their grants. */
  readonly tokens: bigint[] = [];
  /** Every failed call, lost lease and double grant. */
  readonly failures: string[] = [];
  readonly #clients: fencepost.Client[] = [];
  readonly #loops: Promise<void>[] = [];
  #owner: string | undefined;
  #stopping = false;

  /** Adds one worker for each transport of the build's client. */
  async add(label: string, build: Build, endpoints: readonly string[]): Promise<void> {
    for (const transport of ['pipelined', 'unary'] as const) {
      const name = `${label}-${transport}`;
      const client = connectWith(build, { endpoints, transport, holder: name });
      this.#clients.push(client);
      const kept = await client.acquire(`kept/${name}`, { ttlMs: TTL_MS, metadata: { build: label } });
      const worker = { name, client, kept, rounds: 0 };
      this.workers.push(worker);
      this.#loops.push(
        this.#work(worker).catch((error: unknown) => {
          this.failures.push(`${name}: ${String(error)}`);
        }),
      );
    }
  }

  /** Lets every worker finish its round. The kept leases stay held. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#loops);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.stop(), ...this.#clients.map((client) => client.close())]);
  }

  async #work(worker: Worker): Promise<void> {
    const { name, client, kept } = worker;
    while (!this.#stopping) {
      const lease = await client.acquire(CONTENDED, { ttlMs: TTL_MS, waitMs: PATIENCE_MS });
      if (this.#owner !== undefined) throw new Error(`granted while ${this.#owner} holds the domain`);
      this.#owner = name;
      this.tokens.push(lease.token);
      for (const { domain, token } of [lease, kept]) {
        const state = await client.renew(domain, token);
        if (!state.current) throw new Error(`lost ${domain}: ${state.ended.reason}`);
      }
      // The pause leaves processor time for the node that is starting.
      await sleep(10);
      this.#owner = undefined;
      // `lease.release()` never rejects, so it would hide a failed call. Here it only stops the renewals.
      if (!(await client.release(CONTENDED, lease.token))) throw new Error(`lost ${CONTENDED} before its release`);
      await lease.release();
      worker.rounds++;
    }
  }
}
