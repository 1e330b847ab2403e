/** A client load that must see no error while nodes fail, stop or are replaced. */
import { expect } from 'vitest';
import { type Client, connect, type Lease } from '../../../src/client/index.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { until } from '../until.js';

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
