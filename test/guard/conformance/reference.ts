/** The correct guard from which the broken guards are derived. */
import type { Between, GuardedStore, GuardSubject } from '../../../src/guard/conformance/index.js';
import { admit, type Fence, fenceOf, namedIssuer, MAX_JUMP } from '../../../src/guard/core/fence.js';
import { Mutex } from '../../../src/guard/core/mutex.js';
import type { FencedLease, Outcome, Rejected, Stale } from '../../../src/guard/core/types.js';

export const NO_PAUSE: Between = () => Promise.resolve();
const YEAR_MS = 366 * 86_400_000;

/** Simulates one round trip to the database. */
export function step(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

export type Verdict =
  | { readonly status: 'admitted'; readonly earlierIncarnation: string | undefined }
  | Stale
  | Rejected;

export type Result = Exclude<Outcome<undefined>, { status: 'missing' | 'retry' }>;

/**
 * A correct guard over a small in-memory database. It models every feature that the kit tests: transactions that lock
 * and roll back, operator commands, a server that rejects writes without a lease, and a pool of one connection. Each
 * guard in `broken.ts` overrides one part.
 */
export class Reference implements GuardedStore {
  readonly maxJump: bigint = MAX_JUMP;
  rows = new Map<string, string>();
  fences = new Map<string, Fence>();
  /** The token set on the pool's only connection. The server rejects writes while it is undefined. */
  sessionToken: bigint | undefined;
  nowMs = 0;
  /** Number of transactions that `writeAndCrash` commits before the simulated crash. */
  crashAfter = 0;
  #commitsLeft = Infinity;
  readonly #mutex = new Mutex();

  open(lease: FencedLease): Promise<Outcome<unknown>> {
    return this.transaction(() => Promise.resolve(this.raise([lease], '')));
  }

  write(lease: FencedLease, item: string, value: string, between: Between): Promise<Outcome<undefined>> {
    return this.mutate([lease], item, value, between);
  }

  remove(lease: FencedLease, item: string): Promise<Outcome<undefined>> {
    return this.mutate([lease], item, undefined, NO_PAUSE);
  }

  writeAll(leases: readonly FencedLease[], item: string, value: string): Promise<Outcome<undefined>> {
    return this.mutate(leases, item, value, NO_PAUSE);
  }

  read(domain: string, item: string): Promise<string | undefined> {
    return Promise.resolve(this.rows.get(rowOf(domain, item)));
  }

  async writeAndCrash(lease: FencedLease, item: string, value: string): Promise<void> {
    this.#commitsLeft = this.crashAfter;
    await this.write(lease, item, value, NO_PAUSE).catch(() => undefined);
    this.#commitsLeft = Infinity;
    this.sessionToken = undefined;
  }

  /** Sends the write twice, like a driver that received no response. */
  async writeLosingResponse(lease: FencedLease, item: string, value: string): Promise<Outcome<undefined>> {
    await this.write(lease, item, value, NO_PAUSE);
    return this.write(lease, item, value, NO_PAUSE);
  }

  restart(): Promise<void> {
    this.sessionToken = undefined;
    return Promise.resolve();
  }

  age(): Promise<void> {
    this.nowMs += YEAR_MS;
    return Promise.resolve();
  }

  reset(lease: FencedLease): Promise<void> {
    this.fences.set(lease.domain, fenceOf(lease));
    return Promise.resolve();
  }

  allowIssuer(domain: string, cluster: string): Promise<void> {
    const fence = this.fences.get(domain);
    if (fence !== undefined) this.fences.set(domain, { ...fence, issuer: namedIssuer(cluster) });
    return Promise.resolve();
  }

  writeWithoutLease(domain: string, item: string, value: string): Promise<void> {
    if (this.sessionToken === undefined) return Promise.reject(new Error('the server was given no token'));
    this.rows.set(rowOf(domain, item), value);
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Checks the fences, raises them and writes, in one transaction. */
  protected mutate(
    leases: readonly FencedLease[],
    item: string,
    value: string | undefined,
    between: Between,
  ): Promise<Outcome<undefined>> {
    return this.transaction(async () => {
      const outcome = this.raise(leases, item);
      if (outcome.status !== 'applied') return outcome;
      this.sessionToken = leases[0]?.token;
      await between();
      this.change(leases, item, value);
      return outcome;
    });
  }

  /** Serialises transactions and rolls back one that throws. */
  protected transaction<T>(work: () => Promise<T>): Promise<T> {
    return this.#mutex.run(async () => {
      const [rows, fences] = [new Map(this.rows), new Map(this.fences)];
      try {
        await step();
        const result = await work();
        await step();
        if (this.#commitsLeft-- <= 0) throw new Error('the process was killed');
        return result;
      } catch (error) {
        [this.rows, this.fences] = [rows, fences];
        throw error;
      } finally {
        this.endSession();
      }
    });
  }

  protected endSession(): void {
    this.sessionToken = undefined;
  }

  protected change(leases: readonly FencedLease[], item: string, value: string | undefined): void {
    for (const { domain } of leases) {
      if (value === undefined) this.rows.delete(rowOf(domain, item));
      else this.rows.set(rowOf(domain, item), value);
    }
  }

  /** Checks all fences before it raises any. */
  protected raise(leases: readonly FencedLease[], item: string): Result {
    let earlierIncarnation: string | undefined;
    for (const lease of leases) {
      const verdict = this.admit(this.fences.get(this.fenceKey(lease.domain, item)), lease);
      if (verdict.status !== 'admitted') return verdict;
      earlierIncarnation ??= verdict.earlierIncarnation;
    }
    for (const lease of leases) this.setFence(this.fenceKey(lease.domain, item), fenceOf(lease));
    return { status: 'applied', value: undefined, earlierIncarnation };
  }

  protected admit(fence: Fence | undefined, lease: FencedLease): Verdict {
    return admit(fence, lease);
  }

  protected setFence(key: string, fence: Fence): void {
    this.fences.set(key, fence);
  }

  protected fenceKey(...[domain]: [domain: string, item: string]): string {
    return domain;
  }
}

export function rowOf(domain: string, item: string): string {
  return `${domain} ${item}`;
}

export function subjectOf(name: string, create: () => GuardedStore): GuardSubject {
  return { name, create: () => Promise.resolve(create()) };
}
