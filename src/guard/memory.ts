/**
 * A guard for a resource that one process owns and no store protects, such as a value in memory, an open file or a
 * serial device. The owning process acts as a small server. Callers send domain, token, cluster and incarnation with
 * every request, and the owner accesses the resource only through this guard.
 *
 * {@link memoryFence} loses its fences with the process. After a restart it accepts the first token that arrives, even
 * a stale one. That is safe if the resource's state is also lost. A device, or any other state that outlives the
 * process, needs {@link durableMemoryFence}.
 *
 * @packageDocumentation
 */
import { serializable } from '../base/json.js';
import { admitAll, checkLease, type Fence, fenceOf, type FenceStore, namedIssuer } from './core/fence.js';
import { finished } from './core/finished.js';
import { hasMethod } from './core/has-method.js';
import { type DomainState, stateOf, StoredFences } from './core/memory-fences.js';
import { type FencedCall, FencedCalls, SharedLeaseError } from './core/fenced.js';
import { observerOf, type ObserverOptions } from './core/observer.js';
import { sharedWeakMap } from './core/shared-state.js';
import {
  withTimeout,
  type WorkTimeOptions,
  WorkTimeoutError,
  workTimeoutError,
  workTimeoutOf,
} from './core/timeout.js';
import type { FencedLease, LeaseInput, Outcome } from './core/types.js';

export { createFenceFile, fenceFile } from './fence-file/store.js';
export type { Fence, FenceStore } from './core/fence.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from './core/types.js';
export { GuardError, type GuardErrorCode } from './core/guard-error.js';
export { FenceError, isStale } from './core/sql-errors.js';
export type { GuardEvent, ObserverOptions } from './core/observer.js';
export type { WorkTimeOptions } from './core/timeout.js';

/** The work's access to the resource. Once the work has ended, both forms reject without calling `effect`. */
export interface Act<R> {
  /**
   * Runs one effect on the resource and settles with its result. `signal` aborts when the work times out; a cancellable
   * effect should listen to it. Under a shared lease it rejects with a {@link GuardError}, because the effect may write.
   */
  <T>(effect: Effect<R, T>): Promise<T>;
  /** Does the same for an effect that only reads, also under a shared lease. The guard cannot check that it only reads. */
  read<T>(effect: Effect<R, T>): Promise<T>;
}

/** One access to the resource. */
export type Effect<R, T> = (resource: R, signal: AbortSignal) => Promise<T> | T;

/** The work of one guarded operation. It must access the resource only through `act`. */
export type MemoryWork<R, T> = (act: Act<R>) => Promise<T> | T;

/** A guard for one resource of this process. */
export interface MemoryFence<R> {
  /**
   * Checks and raises the fence, runs `work`, and returns its value. It throws a {@link FenceError} for a stale or
   * rejected lease, without calling `work`. Under a shared lease, the work may call only `act.read`.
   *
   * The calls of one domain run one at a time. Those of different domains are concurrent, so a hung holder does not block
   * other domains. With several leases, one per domain, all fences are checked and raised, or none. Such a call locks its
   * domains one by one and keeps each lock while it waits for the next.
   *
   * Nothing is rolled back if `work` throws, so put steps that must happen together into one `act`. If `work` exceeds
   * `workTimeoutMs`, the call throws an error with the code `WORK_TIMEOUT`, and `act` starts no further effects. The
   * domain's next call waits for effects in flight, because they cannot be undone, and throws the same error if one hangs.
   */
  fenced<T>(lease: LeaseInput | readonly LeaseInput[], work: MemoryWork<R, T>): Promise<T>;
  /** Returns the fence of a domain, or undefined if the guard knows none. */
  fence(domain: string): Fence | undefined;
  /**
   * Operator command: makes the domain's fence accept tokens from `cluster` only. The fence keeps its token, so
   * bootstrap the new cluster with a floor above that token. Returns false if the domain has no fence.
   */
  allowIssuer(domain: string, cluster: string): boolean;
  /**
   * Operator command: sets the fence to this lease, even if that lowers the fence. Use it when a token that the cluster
   * never granted has locked all holders out of the domain. Pass the most recently granted lease; an older one lets
   * stale holders write again.
   */
  reset(lease: LeaseInput): void;
}

/**
 * A {@link MemoryFence} whose fences survive a restart. `fenced` stores a raised fence before the work starts,
 * within `workTimeoutMs`. If the store fails, a method rejects without calling the work, and is safe to repeat.
 */
export interface DurableMemoryFence<R> extends Omit<MemoryFence<R>, 'allowIssuer' | 'reset'> {
  /** Like {@link MemoryFence.allowIssuer}, but waits for the domain's earlier calls and stores the fence. */
  allowIssuer(domain: string, cluster: string): Promise<boolean>;
  /** Like {@link MemoryFence.reset}, but waits for the domain's earlier calls and stores the fence. */
  reset(lease: LeaseInput): Promise<void>;
  /** Rejects the calls that have not started, waits for the others and their effects, and closes the store. */
  close(): Promise<void>;
}

/** The domains of each resource, shared by all guards of that resource. */
const domainsByResource = sharedWeakMap<Map<string, DomainState>>('memory');
/** The resources that have a durable guard. A second guard would act on them without storing its fences. */
const storesByResource = sharedWeakMap<FenceStore>('memory-store');
const ONE_GUARD = 'this resource already has a guard, and a durable guard must be the only one: share the first guard';

/**
 * Creates a guard for `resource`. The guard exposes the resource only inside {@link Act}; do not access it through any
 * other reference. Throws a TypeError if an option is invalid, or if the resource has a durable guard.
 */
export function memoryFence<R extends object>(
  resource: R,
  options: WorkTimeOptions & ObserverOptions = {},
): MemoryFence<R> {
  if (storesByResource.has(resource)) throw new TypeError(ONE_GUARD);
  const states = domainsByResource.get(resource) ?? new Map<string, DomainState>();
  const guard = createGuard(resource, options, states);
  domainsByResource.set(resource, states);
  return {
    ...guard,
    allowIssuer(domain, cluster) {
      const state = states.get(domain);
      if (state?.fence === undefined) return false;
      state.fence = serializable({ ...state.fence, issuer: namedIssuer(cluster) });
      return true;
    },
    reset(given) {
      const lease = checkLease(given);
      stateOf(states, lease.domain).fence = fenceOf(lease);
    },
  };
}

/**
 * Creates a guard like {@link memoryFence} that keeps its fences in `store`, such as a {@link fenceFile}. Rejects with
 * the store's error if the fences cannot be loaded. Rejects with a TypeError if an option, the store or a loaded fence
 * is invalid, or if the resource already has a guard.
 */
export async function durableMemoryFence<R extends object>(
  resource: R,
  store: FenceStore,
  options: WorkTimeOptions & ObserverOptions = {},
): Promise<DurableMemoryFence<R>> {
  if (!hasMethod(store, 'load') || !hasMethod(store, 'save'))
    throw new TypeError('store must have the methods load and save: pass fenceFile(path), or your own FenceStore');
  if (storesByResource.has(resource) || domainsByResource.has(resource)) throw new TypeError(ONE_GUARD);
  const stored = new StoredFences(store);
  const guard = createGuard(resource, options, stored.states, stored);
  storesByResource.set(resource, store);
  await stored.load().catch((error: unknown) => {
    storesByResource.delete(resource);
    throw error;
  });
  let closing: Promise<void> | undefined;
  return {
    ...guard,
    allowIssuer: (domain, cluster) =>
      stored.change(domain, (fence) => fence && serializable({ ...fence, issuer: namedIssuer(cluster) })),
    async reset(given) {
      const lease = checkLease(given);
      await stored.change(lease.domain, () => fenceOf(lease));
    },
    close: () => (closing ??= stored.close().finally(() => storesByResource.delete(resource))),
  };
}

function createGuard<R>(
  resource: R,
  options: WorkTimeOptions & ObserverOptions,
  states: Map<string, DomainState>,
  stored?: StoredFences,
): Pick<MemoryFence<R>, 'fenced' | 'fence'> {
  const workTimeoutMs = workTimeoutOf(options);
  const observe = observerOf(options);
  const calls = new FencedCalls();

  const checkAndRun = async <T>(
    leases: readonly FencedLease[],
    runner: EffectRunner<R>,
    work: MemoryWork<R, T>,
    limitMs: number,
  ): Promise<Outcome<T>> => {
    const verdict = admitAll(leases, (domain) => stateOf(states, domain).fence);
    if (verdict.status !== 'admitted') return verdict;
    // Raise before the work, because effects cannot be undone. If failed work left the fence low, a stale holder could
    // act after those effects. A fence raised without effects is harmless.
    const raiseAndWork: MemoryWork<R, T> = (act) => {
      if (stored === undefined) {
        for (const { domain, fence } of verdict.raised) stateOf(states, domain).fence = fence;
        return work(act);
      }
      // As an effect, a save keeps its domains locked after a timeout, so it cannot overwrite a later save.
      // It leaves the resource alone, so a shared lease may run it.
      return act
        .read(async (_, signal) => {
          await stored.raise(leases);
          signal.throwIfAborted();
        })
        .then(() => work(act));
    };
    const value = await withTimeout(runner.run(raiseAndWork), limitMs, () => {
      runner.abort();
      const result = 'no further effect starts. Effects in flight may still complete, and the next run waits for them';
      return workTimeoutError(leases, limitMs, result);
    });
    return { status: 'applied', value: finished(value), earlierIncarnation: verdict.earlierIncarnation };
  };

  const run = async <T>(call: FencedCall, work: MemoryWork<R, T>): Promise<Outcome<T>> => {
    const { leases, readOnly = false, ttlMs } = call;
    const limitMs = options.workTimeoutMs ?? ttlMs ?? workTimeoutMs;
    const domains = leases.map(({ domain }) => stateOf(states, domain));
    const runner = new EffectRunner(resource, stored, readOnly);
    // The caller's promise settles at the timeout, but the locks are held until all effects in flight have ended.
    const outcome = await new Promise<Outcome<T>>((resolve, reject) => {
      let hasFailed = false;
      const watch = watchHungEffects(domains, limitMs, (error) => {
        hasFailed = true;
        reject(error);
      });
      const locked = withLocks(domains, async () => {
        clearInterval(watch);
        if (hasFailed) return;
        await checkAndRun(leases, runner, work, limitMs).then(resolve, reject);
        for (const state of domains) state.drainingSince = performance.now();
        await runner.drain();
        for (const state of domains) state.drainingSince = undefined;
      });
      locked.catch(reject);
    });
    return observe(leases, outcome);
  };

  return {
    fenced: (lease, work) => calls.call(lease, (call) => run(call, work)),
    fence: (domain) => states.get(domain)?.fence,
  };
}

/** Runs `work` while holding all mutexes. Every caller passes them in domain order, which prevents deadlock. */
function withLocks([first, ...others]: readonly DomainState[], work: () => Promise<void>): Promise<void> {
  return first === undefined ? work() : first.mutex.run(() => withLocks(others, work));
}

/** Reports once if an effect outlasts its run by `limitMs`. A long queue of healthy runs does not count. */
function watchHungEffects(
  domains: readonly DomainState[],
  limitMs: number,
  report: (error: Error) => void,
): ReturnType<typeof setInterval> {
  const watch = setInterval(() => {
    if (!domains.some(({ drainingSince = Infinity }) => performance.now() - drainingSince >= limitMs)) return;
    clearInterval(watch);
    const problem = `an effect of an earlier run has blocked this one for more than workTimeoutMs = ${limitMs}`;
    report(new WorkTimeoutError(`${problem}: repair the device, or let the effect listen to its signal`));
  }, limitMs);
  return watch;
}

/** Tracks the effects of one run. */
class EffectRunner<R> {
  readonly #resource: R;
  readonly #stored: StoredFences | undefined;
  readonly #readOnly: boolean;
  readonly #abort = new AbortController();
  readonly #running = new Set<Promise<unknown>>();
  #open = true;

  constructor(resource: R, stored: StoredFences | undefined, readOnly: boolean) {
    this.#readOnly = readOnly;
    this.#stored = stored;
    this.#resource = resource;
  }

  async run<T>(work: MemoryWork<R, T>): Promise<T> {
    const read = <V>(effect: Effect<R, V>): Promise<V> => this.#act(effect);
    const write = <V>(effect: Effect<R, V>): Promise<V> =>
      this.#readOnly ? Promise.reject(new SharedLeaseError({ readWith: 'act.read' })) : this.#act(effect);
    try {
      return await work(Object.assign(write, { read }));
    } finally {
      this.#open = false;
    }
  }

  /** Blocks new effects and aborts the signal of the effects in flight. */
  abort(): void {
    this.#open = false;
    this.#abort.abort(new Error('the guarded run timed out'));
  }

  /** Resolves when no effect is in flight. Call it only after new effects have been blocked. */
  async drain(): Promise<void> {
    await Promise.allSettled(this.#running);
  }

  async #act<T>(effect: Effect<R, T>): Promise<T> {
    if (!this.#open) throw new Error('the work of this handle has ended: call `act` only inside the work');
    this.#stored?.check();
    const running = (async () => effect(this.#resource, this.#abort.signal))();
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }
}
