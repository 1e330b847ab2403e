/** Semaphores: names with several slots. */
import type { AcquireOptions } from '../options.js';
import type { Lease } from './lease.js';
import type { WithLeaseOptions } from './several.js';

/** The options for acquiring one of the {@link Slots}. The semaphore supplies the number of slots. */
export type SlotOptions = Omit<AcquireOptions, 'slots'>;

/** The client methods that a semaphore uses. */
interface Acquirer {
  acquire(domain: string, options: AcquireOptions): Promise<Lease>;
  tryAcquire(domain: string, options: AcquireOptions): Promise<Lease | undefined>;
  withLease<T>(domain: string, options: WithLeaseOptions, work: (lease: Lease) => Promise<T> | T): Promise<T>;
}

/**
 * A semaphore, created by {@link Client.slots}. Each lease covers one slot, and its `domain` is `<name>#<k>`. Tokens
 * are ordered per slot, so a guard keeps one fence for each slot. All waiters share one queue. With a count of 1, the
 * name is an ordinary domain and the lease's `domain` is the name itself.
 */
export interface Slots {
  /** The semaphore's name, without a slot number. */
  readonly name: string;
  /** The number of slots that acquires name. It limits the concurrent holders, unless an operator has grown it. */
  readonly count: number;
  /** Works like {@link Client.acquire}, for the first slot that is free. */
  acquire(options?: SlotOptions): Promise<Lease>;
  /** Works like {@link Client.tryAcquire}, for the first slot that is free. */
  tryAcquire(options?: SlotOptions): Promise<Lease | undefined>;
  /** Works like {@link Client.withLease}, for the first slot that is free. */
  withLease<T>(options: Omit<WithLeaseOptions, 'slots'>, work: (lease: Lease) => Promise<T> | T): Promise<T>;
}

/** Creates a semaphore. The caller has validated `name` and `count`. */
export function slotsOf(client: Acquirer, name: string, count: number): Slots {
  return {
    name,
    count,
    acquire: (options = {}) => client.acquire(name, { ...options, slots: count }),
    tryAcquire: (options = {}) => client.tryAcquire(name, { ...options, slots: count }),
    withLease: (options, work) => client.withLease(name, { ...options, slots: count }, work),
  };
}
