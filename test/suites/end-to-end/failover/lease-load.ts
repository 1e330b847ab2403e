/**
 * Puts load on a cluster while its nodes are killed, and checks every acknowledged operation. An acknowledged lease
 * must still be held afterwards. An acknowledged release must have freed its domain. Each grant must have a higher
 * token than all earlier grants of its domain.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { AcquireAnswer, LeaseRef } from '../../../../src/base/api.js';
import type { Domain } from '../../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../../src/base/revision.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { acquireOf } from '../../../support/processes/calls.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';

/** The TTL is longer than the test, so a lost lease is a bug and not an expiry. */
const TTL_MS = 600_000;
const WORKERS = 12;
/** Every nth acquire of a worker takes a new domain and keeps it. The others acquire and release its hot domain. */
const KEEP_EVERY = 4;

/** Twelve workers that acquire and release, and record every violation. */
export class LeaseLoad {
  /** The violations, in the order of detection. */
  readonly violations: string[] = [];
  /** The leases that were acknowledged and not released. */
  readonly kept = new Map<Domain, Revision>();
  grants = 0;
  /** The highest acknowledged token of each domain. */
  readonly #highest = new Map<Domain, Revision>();
  readonly #cluster: ProcessCluster;
  readonly #running: Promise<void>[] = [];
  #stop = false;
  #paused = false;
  #busy = 0;
  #seen: Revision = ZERO_REVISION;

  constructor(cluster: ProcessCluster) {
    this.#cluster = cluster;
  }

  start(): void {
    for (let worker = 0; worker < WORKERS; worker++) this.#running.push(this.#work(worker));
  }

  /** Waits for the operations in flight and starts no new ones. */
  async stop(): Promise<void> {
    this.#stop = true;
    await Promise.all(this.#running);
  }

  /** Like {@link stop}, but only until {@link resume}. The acknowledged state does not change during the pause. */
  async pause(): Promise<void> {
    this.#paused = true;
    while (this.#busy > 0) await sleep(5);
  }

  resume(): void {
    this.#paused = false;
  }

  /** Prepares for a new incarnation of the cluster. The leases are gone, but tokens must still increase. */
  forgetLeases(): void {
    this.kept.clear();
    this.#seen = ZERO_REVISION;
  }

  /** Renews every kept lease and records a violation for each lost one. Call it while paused or stopped. */
  async verifyKept(): Promise<void> {
    const leases: LeaseRef[] = [...this.kept].map(([domain, token]) => ({ domain, token }));
    for (let from = 0; from < leases.length; from += 1_000) {
      const part = leases.slice(from, from + 1_000);
      const results = await this.#repeat(
        async (node) => (await this.#cluster.call(node, { type: 'renew', leases: part }, 5_000)).answer.results,
      );
      for (const [at, result] of results.entries()) {
        const lease = part[at];
        if (lease === undefined || result.type === 'live') continue;
        this.violations.push(`lost: ${lease.domain} ${lease.token} is ${result.ended.reason}`);
        this.kept.delete(lease.domain);
      }
    }
  }

  /** Acquires the last 300 domains again, unless they are kept. Each must get a higher token. Call it at the end. */
  async takeAllAgain(): Promise<void> {
    for (const domain of [...this.#highest.keys()].slice(-300)) {
      if (!this.kept.has(domain)) await this.#acquire(domain);
    }
  }

  async #work(worker: number): Promise<void> {
    const hot = `hot/${worker}` as Domain;
    for (let turn = 0; !this.#stop; turn++) {
      if (this.#paused) {
        await sleep(10);
        continue;
      }
      this.#busy++;
      try {
        const domain = turn % KEEP_EVERY === 0 ? (`kept/${worker}/${turn}` as Domain) : hot;
        const token = await this.#acquire(domain);
        if (token !== undefined && domain === hot) await this.#release({ domain, token });
      } catch (error) {
        this.violations.push(`worker ${worker}: ${String(error)}`);
      } finally {
        this.#busy--;
      }
    }
  }

  async #acquire(domain: Domain): Promise<Revision | undefined> {
    const call = acquireOf(domain, { holder: 'load', ttlMs: TTL_MS, seenRevision: this.#seen });
    const { outcome } = await this.#repeat<AcquireAnswer>(
      async (node) => (await this.#cluster.call(node, call, 5_000)).answer,
    );
    if (outcome.type !== 'granted') {
      this.violations.push(`${domain} is free and was not granted: ${JSON.stringify(outcome)}`);
      return undefined;
    }
    const { token } = outcome.lease;
    const before = this.#highest.get(domain);
    if (before !== undefined && token <= before)
      this.violations.push(`${domain} was granted with ${token} after ${before}`);
    this.#highest.set(domain, token);
    this.kept.set(domain, token);
    this.grants++;
    if (token > this.#seen) this.#seen = token;
    return token;
  }

  async #release(lease: LeaseRef): Promise<void> {
    const answer = await this.#repeat(
      async (node) => (await this.#cluster.call(node, { type: 'release', lease }, 5_000)).answer,
    );
    if (!answer.released)
      this.violations.push(
        `lost before its release: ${lease.domain} ${lease.token} is ${answer.ended?.reason ?? 'gone'}`,
      );
    this.kept.delete(lease.domain);
  }

  /** Retries the same request on the running nodes in turn until it succeeds, as a client would. */
  async #repeat<T>(once: (node: ProcessNode) => Promise<T>): Promise<T> {
    let last: unknown;
    const end = Date.now() + 60_000;
    for (let attempt = 0; Date.now() < end; attempt++) {
      const running = this.#cluster.nodes.filter(({ child }) => child !== undefined);
      const node = running[(attempt + this.#busy) % Math.max(1, running.length)];
      if (node === undefined) await sleep(20);
      else {
        try {
          return await once(node);
        } catch (error) {
          last = error;
          await sleep(10);
        }
      }
    }
    throw new Error('no response within 60 s', { cause: last });
  }
}
