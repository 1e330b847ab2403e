/** Leases, assertions and pauses shared by the conformance cases. */
import { isError } from '../../base/is-error.js';
import type { FencedLease, Outcome, Rejected } from '../core/types.js';
import type { Between, GuardedStore } from './subject.js';

/** Most cases use this domain and one item. */
export const DOMAIN = 'conformance/a';
export const OTHER_DOMAIN = 'conformance/b';
export const ITEM = 'item';

const CLUSTER = 'conformance';
export const OTHER_CLUSTER = 'elsewhere';
const INCARNATION = 'a'.repeat(32);
export const OTHER_INCARNATION = 'b'.repeat(32);

/** How many `retry` outcomes one operation may return. No case creates enough contention to justify more. */
const MAX_RETRIES = 100;

export function leaseOf(token: bigint | number, more: Partial<FencedLease> = {}): FencedLease {
  return { domain: DOMAIN, token: BigInt(token), cluster: CLUSTER, incarnation: INCARNATION, ...more };
}

/** Formats a value, including bigints and errors, for a failure message. */
export function show(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) =>
    typeof part === 'bigint' ? `${part}n` : isError(part) ? part.message : part,
  );
}

export function check(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

export const NO_PAUSE: Between = () => Promise.resolve();

/**
 * Time for an unblocked operation to finish, in milliseconds. No case draws a conclusion if the operation takes longer.
 */
const GRACE_MS = 100;

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}

/** Waits until `work` settles, for at most {@link GRACE_MS}. */
export async function waitBriefly(work: Promise<unknown>): Promise<void> {
  const ended = work.then(
    () => undefined,
    () => undefined,
  );
  await Promise.race([ended, sleep(GRACE_MS)]);
}

/** Repeats the operation while the guard returns `retry`, as a real caller may. */
export async function retryUntilSettled<T>(operation: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
  for (let tries = 0; ; tries++) {
    const outcome = await operation();
    if (outcome.status !== 'retry' || tries === MAX_RETRIES) return outcome;
    await sleep(tries);
  }
}

/** Runs operations on a store and asserts their outcomes. */
export class Actor {
  readonly store: GuardedStore;

  constructor(store: GuardedStore) {
    this.store = store;
  }

  write(lease: FencedLease, value: string, item = ITEM, between = NO_PAUSE): Promise<Outcome<unknown>> {
    return retryUntilSettled(() => this.store.write(lease, item, value, between));
  }

  async expectApplied(lease: FencedLease, value: string, item = ITEM): Promise<string | undefined> {
    return assertApplied(await this.write(lease, value, item), `a write under token ${lease.token}`).earlierIncarnation;
  }

  /** Asserts that a write is stale and leaves the data unchanged. */
  async expectStale(lease: FencedLease, fence: bigint, item = ITEM): Promise<void> {
    const before = await this.store.read(lease.domain, item);
    assertStale(await this.write(lease, `stale ${lease.token}`, item), fence, `a write under token ${lease.token}`);
    await this.expectValue(before, item, lease.domain);
  }

  /** Asserts that a write is rejected for `reason` and leaves the data unchanged. */
  async expectRejected(lease: FencedLease, reason: Rejected['reason']): Promise<void> {
    const before = await this.store.read(lease.domain, ITEM);
    const outcome = await this.write(lease, 'rejected');
    const source = lease.issuer === undefined ? `cluster ${lease.cluster}` : `issuer ${lease.issuer}`;
    const what = `a write under token ${lease.token} of ${source}, incarnation ${lease.incarnation}`;
    check(
      outcome.status === 'rejected' && outcome.reason === reason,
      `${what} ended as ${show(outcome)}; expected rejected, with reason ${reason}`,
    );
    await this.expectValue(before, ITEM, lease.domain);
  }

  async expectValue(value: string | undefined, item = ITEM, domain = DOMAIN): Promise<void> {
    const found = await this.store.read(domain, item);
    check(found === value, `${domain} ${item} contains ${show(found)}; expected ${show(value)}`);
  }

  async expectOpen(
    lease: FencedLease,
  ): Promise<{ write(value: string, between?: Between): Promise<Outcome<unknown>> }> {
    const outcome = await retryUntilSettled(() => this.store.open(lease));
    assertApplied(outcome, `open under token ${lease.token}`);
    return { write: (value, between) => this.write(lease, value, ITEM, between) };
  }
}

/** Asserts that the outcome is `applied`, and returns it. */
export function assertApplied<T>(
  outcome: Outcome<T>,
  what: string,
): Extract<Outcome<T>, { readonly status: 'applied' }> {
  if (outcome.status === 'applied') return outcome;
  throw new Error(`${what} ended as ${show(outcome)}; expected applied`);
}

export function assertStale(outcome: Outcome<unknown>, fence: bigint, what: string): void {
  check(
    outcome.status === 'stale' && outcome.fence === fence,
    `${what} ended as ${show(outcome)}; expected stale, with fence ${fence}`,
  );
}

/** Pauses a write between its check and its commit. */
export class Barrier {
  isOpen = false;
  readonly #reached = Promise.withResolvers<undefined>();
  readonly #opened = Promise.withResolvers<undefined>();

  readonly pass: Between = () => {
    this.#reached.resolve(undefined);
    return this.#opened.promise;
  };

  open(): void {
    this.isOpen = true;
    this.#opened.resolve(undefined);
  }

  /** Waits until `write` reaches the barrier. Throws if the write ends first. */
  async reached(write: Promise<unknown>): Promise<void> {
    const ended = write.then(
      (outcome) => {
        throw new Error(
          `a write ended as ${show(outcome)} and never awaited \`between\`. If the guard runs no work between its ` +
            'check and its commit, skip this case with that reason',
        );
      },
      (error: unknown) => {
        throw error;
      },
    );
    await Promise.race([this.#reached.promise, ended]);
  }
}

/** Returns an optional member of the store that a case needs. Throws if the store lacks it. */
export function requireMember<K extends keyof GuardedStore>(
  store: GuardedStore,
  name: K,
): NonNullable<GuardedStore[K]> {
  const value = store[name];
  if (value === undefined) throw new Error(`the store has no \`${name}\`: add it, or skip this case with a reason`);
  return (typeof value === 'function' ? value.bind(store) : value) as NonNullable<GuardedStore[K]>;
}
