/** The fences of an in-process guard, and the rules that keep a store at least as high as every token that has acted. */
import { errorMessage } from '../../base/error-message.js';
import { serializable } from '../../base/json.js';
import { type Fence, fenceOf, type FenceStore, isToken } from './fence.js';
import { Mutex } from './mutex.js';
import type { FencedLease } from './types.js';

/** The state of one domain. It is never evicted, because a forgotten fence would let a stale holder write. */
export interface DomainState {
  readonly mutex: Mutex;
  fence: Fence | undefined;
  /** The `performance.now()` at which the last run ended, while its effects are still in flight. */
  drainingSince?: number | undefined;
}

/** Returns the state of a domain, and creates it at the first use. */
export function stateOf(states: Map<string, DomainState>, domain: string): DomainState {
  const state = states.get(domain) ?? { mutex: new Mutex(), fence: undefined };
  states.set(domain, state);
  return state;
}

/** Changes a fence in memory only after the store has saved it. */
export class StoredFences {
  readonly states = new Map<string, DomainState>();
  readonly #store: FenceStore;
  /**
   * The tokens that are known to be durable. A domain has none after a failed save, which may have taken effect. A
   * loaded token does not count, because the previous process may have died between its write and its sync.
   */
  readonly #durable = new Map<string, bigint>();
  #closed = false;

  constructor(store: FenceStore) {
    this.#store = store;
  }

  async load(): Promise<void> {
    const fences = await this.#store.load();
    try {
      for (const [domain, fence] of fences) stateOf(this.states, domain).fence = checkFence(domain, fence);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Makes the fences of admitted leases durable. The caller holds the mutexes of their domains. */
  raise(leases: readonly FencedLease[]): Promise<void> {
    const unsaved = leases.filter(({ domain, token }) => this.#durable.get(domain) !== token);
    return this.#save(new Map(unsaved.map((lease) => [lease.domain, fenceOf(lease)])));
  }

  /** Throws if another guard may be using the store. */
  check(): void {
    this.#store.assertExclusive?.();
  }

  /** Replaces a fence for an operator. Returns false if `to` returns undefined. */
  change(domain: string, to: (fence: Fence | undefined) => Fence | undefined): Promise<boolean> {
    const state = stateOf(this.states, domain);
    return state.mutex.run(async () => {
      const fence = to(state.fence);
      if (fence !== undefined) await this.#save(new Map([[domain, fence]]));
      return fence !== undefined;
    });
  }

  async close(): Promise<void> {
    this.#closed = true;
    // The store's lock must outlast every effect, or the next owner could act at the same time.
    await Promise.all([...this.states.values()].map(({ mutex }) => mutex.run(() => Promise.resolve())));
    await this.#store.close?.();
  }

  async #save(fences: ReadonlyMap<string, Fence>): Promise<void> {
    if (this.#closed) throw new Error('this guard is closed: create another with durableMemoryFence');
    if (fences.size === 0) return;
    for (const domain of fences.keys()) this.#durable.delete(domain);
    try {
      await this.#store.save(fences);
    } catch (cause) {
      throw new Error(
        `the fence of ${[...fences.keys()].join(', ')} may not have been stored: ${errorMessage(cause)}. ` +
          'No work has run. Repair the store, then repeat the call',
        { cause },
      );
    }
    for (const [domain, fence] of fences) {
      stateOf(this.states, domain).fence = fence;
      this.#durable.set(domain, fence.token);
    }
  }
}

function checkFence(domain: unknown, fence: Partial<Fence> | undefined): Fence {
  const { token, issuer, incarnation } = fence ?? {};
  const hasNames = typeof domain === 'string' && typeof issuer === 'string' && typeof incarnation === 'string';
  if (hasNames && typeof token === 'bigint' && isToken(String(token)))
    return serializable({ token, issuer, incarnation });
  throw new TypeError(
    `the store returned an invalid fence for ${String(domain)}: token must be a bigint from 1 to 2^63 - 1, ` +
      'and domain, issuer and incarnation must be strings',
  );
}
