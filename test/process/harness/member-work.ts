/** Helpers for the membership tests: the `member` command, and a client load that must see no error. */
import { expect } from 'vitest';
import { type Client, connect, type Lease } from '../../../src/client/index.js';
import { until } from '../../support/until.js';
import type { Child } from './child.js';
import type { ProcessNode } from './cluster.js';
import { fencepost } from './package.js';

/** Starts `fencepost member …` with these nodes as endpoints. */
export function startMemberCommand(nodes: readonly ProcessNode[], words: readonly string[]): Child {
  return fencepost(['member', ...words, '--endpoints', nodes.map(({ clientAddress }) => clientAddress).join()]);
}

/** Runs `fencepost member …` and returns its standard output. Rejects unless it exits with 0. */
export async function member(nodes: readonly ProcessNode[], ...words: string[]): Promise<string> {
  return (await startMemberCommand(nodes, words).success()).stdout;
}

/** A client that holds 20 leases while it continuously acquires and releases 8 other domains. */
export class Work implements AsyncDisposable {
  readonly #client: Client;
  readonly #kept: Lease[] = [];
  readonly #workers: Promise<void>[];
  readonly #errors: string[] = [];
  #grants = 0;
  #stop = false;

  private constructor(nodes: readonly ProcessNode[]) {
    this.#client = connect({ endpoints: nodes.map(({ clientAddress }) => clientAddress) });
    this.#workers = Array.from({ length: 8 }, (_, at) => this.#work(`work/${at}`));
  }

  static async on(nodes: readonly ProcessNode[]): Promise<Work> {
    const work = new Work(nodes);
    for (let at = 0; at < 20; at++) work.#kept.push(await work.#client.acquire(`kept/${at}`));
    return work;
  }

  /** Waits for more grants, then asserts that no lease was lost, no call failed and every token increased. */
  async expectHealthy(): Promise<void> {
    const before = this.#grants;
    await until('further grants', () => this.#grants > before + 8 || this.#errors.length > 0);
    expect(this.#errors).toEqual([]);
    expect(this.#kept.filter((lease) => !lease.isHeld()).map(({ domain }) => domain)).toEqual([]);
    const states = await Promise.all(this.#kept.map(({ domain, token }) => this.#client.renew(domain, token)));
    expect(states.filter(({ current }) => !current)).toEqual([]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop = true;
    await Promise.all(this.#workers);
    await this.#client.close();
  }

  async #work(domain: string): Promise<void> {
    let last = 0n;
    while (!this.#stop) {
      try {
        const lease = await this.#client.acquire(domain);
        if (lease.token <= last) this.#errors.push(`${domain} was granted with ${lease.token} after ${last}`);
        last = lease.token;
        this.#grants++;
        await lease.release();
      } catch (error) {
        this.#errors.push(`${domain}: ${String(error)}`);
      }
    }
  }
}
