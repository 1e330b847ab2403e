/** Client load for the rolling upgrade. It repeats no call itself, so it sees every failure that a program would see. */
import { setTimeout as sleep } from 'node:timers/promises';
import type * as fencepost from 'fencepost';
import type { Build } from './build.js';

/** The limit of each call and each wait. */
export const PATIENCE_MS = 60_000;
const CONTENDED = 'contended';

/** One client, which keeps one lease for the whole run. Each method rejects at a failed call or a lost lease. */
export interface Worker extends AsyncDisposable {
  readonly name: string;
  readonly kept: { readonly domain: string; readonly token: bigint };
  /** Waits for a domain, and holds it during `work`. It also checks the kept lease. */
  hold(domain: string, work: (token: bigint) => Promise<void>): Promise<void>;
  /** Waits until the cluster has confirmed another renewal of the kept lease. It must not overlap `hold`. */
  untilRenewed(): Promise<void>;
}

/** A client of `build` whose calls time out only in a broken run. */
export function connectWith(build: Build, options: fencepost.ConnectOptions): fencepost.Client {
  return (build.load('fencepost') as typeof fencepost).connect({ callTimeoutMs: PATIENCE_MS, ...options });
}

/** Lets workers compete for one domain until `stop`. Use with `await using`, which closes them. */
export class Load implements AsyncDisposable {
  /** The number of rounds that each worker has completed. */
  readonly rounds = new Map<Worker, number>();
  /** The tokens of the contended domain, in the order of their grants. */
  readonly tokens: bigint[] = [];
  /** Every failed call, lost lease and double grant. */
  readonly failures: string[] = [];
  readonly #loops: Promise<void>[] = [];
  #owner: string | undefined;
  #stopping = false;

  get workers(): Worker[] {
    return [...this.rounds.keys()];
  }

  add(worker: Worker): void {
    this.rounds.set(worker, 0);
    this.#loops.push(
      this.#work(worker).catch((error: unknown) => {
        this.failures.push(`${worker.name}: ${String(error)}`);
      }),
    );
  }

  /** Lets every worker finish its round. The kept leases stay held. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#loops);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.stop(), ...this.workers.map((worker) => worker[Symbol.asyncDispose]())]);
  }

  async #work(worker: Worker): Promise<void> {
    for (let round = 1; !this.#stopping; round++) {
      await worker.hold(CONTENDED, async (token) => {
        if (this.#owner !== undefined) throw new Error(`granted while ${this.#owner} holds the domain`);
        this.#owner = worker.name;
        this.tokens.push(token);
        // The pause leaves processor time for the node that is starting.
        await sleep(10);
        this.#owner = undefined;
      });
      this.rounds.set(worker, round);
    }
  }
}
