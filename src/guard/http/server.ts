/** The framework-independent server side: passes a request's leases to a guard, and the outcome to the client. */
import { type GuardEvent, observerOf } from '../core/observer.js';
import { type FenceReader, checkRequestLeases } from '../core/request-leases.js';
import type { Applied, FencedLease, Outcome } from '../core/types.js';
import { EARLIER_FIELD, OUTCOME_FIELD } from './client.js';
import { fieldsOf, fieldString, type IncomingFields } from './headers.js';
import { type HttpProblem, problemOf } from './problem.js';

/** Options of {@link nodeFencing}, {@link expressFencing} and {@link fastifyFencing}. `Q` is the request type. */
export interface HttpFencingOptions<Q> {
  /**
   * Returns the domains for which the request needs a lease. Derive them from the addressed resource, such as the URL,
   * never from the fencing headers: a lease of another domain must not grant access. Return undefined or an empty list
   * if the request needs no lease. Its fencing headers are then ignored.
   */
  readonly domains: (request: Q) => string | readonly string[] | undefined;
  /**
   * The guard that the handler uses. If set, a request that the current fence already excludes is rejected before the
   * handler runs. This only saves work: the guard must still check the fence atomically with the write.
   */
  readonly guard?: FenceReader;
  /**
   * Called for each request that `guard` shows to be stale or rejected before the handler runs. The store's guard never
   * sees such a request, so give both the same observer to count every outcome once.
   */
  readonly observer?: (event: GuardEvent) => unknown;
}

/** The fencing helpers common to all frameworks. `Q` is the request type and `A` the response type. */
export interface HttpFencing<Q, A> {
  /**
   * Returns the leases of the request, for the guard's `fenced`. The list is empty if the request needs no
   * lease; guards do not accept an empty list. Throws if the request has not passed `admit`, so that a route without
   * `admit` cannot continue unguarded.
   */
  leases(request: Q): readonly FencedLease[];
  /**
   * Returns whether the guard applied the operation. Call this before you send the response.
   *
   * If true, it has set `Fencing-Outcome: applied` and `Cache-Control: no-store`, and the handler sends the response.
   * Caches must not store that response, least of all for a guarded read. If false, it has sent the error response, and
   * the handler must return. Throws if the request has not passed `admit`.
   */
  applied<T>(response: A, outcome: Outcome<T>): outcome is Applied<T>;
}

/** Access to the requests and responses of one framework. */
export interface Adapter<Q, A> {
  headers(request: Q): IncomingFields;
  setHeader(response: A, name: string, value: string): void;
  send(response: A, problem: HttpProblem): void;
}

/** The logic shared by all adapters. `admit` resolves to undefined after it has sent an error response. */
export function createFencing<Q extends object, A extends object>(
  adapter: Adapter<Q, A>,
  options: HttpFencingOptions<Q>,
): HttpFencing<Q, A> & { admit(request: Q, response: A): Promise<readonly FencedLease[] | undefined> } {
  const { domains, guard } = options;
  const observe = observerOf(options);
  /** The leases of each admitted request, keyed by both the request and its response. */
  const admittedLeases = new WeakMap<object, readonly FencedLease[]>();
  const leasesAt = (key: object): readonly FencedLease[] => {
    const leases = admittedLeases.get(key);
    if (leases === undefined) {
      throw new Error('this request has not passed `admit` of this fencing instance: run `admit` before the handler');
    }
    return leases;
  };
  return {
    async admit(request, response) {
      const named = domains(request) ?? [];
      const needed = typeof named === 'string' ? [named] : named;
      const { leases, refusal } =
        needed.length === 0
          ? { leases: [], refusal: undefined }
          : await checkRequestLeases(fieldsOf(adapter.headers(request)), needed, guard);
      if (refusal?.status === 'stale' || refusal?.status === 'rejected') observe(leases, refusal);
      if (refusal !== undefined) {
        adapter.send(response, problemOf(refusal, leases));
        return undefined;
      }
      admittedLeases.set(request, leases).set(response, leases);
      return leases;
    },
    leases: leasesAt,
    applied<T>(response: A, outcome: Outcome<T>): outcome is Applied<T> {
      const leases = leasesAt(response);
      if (outcome.status !== 'applied') {
        adapter.send(response, problemOf(outcome, leases));
        return false;
      }
      adapter.setHeader(response, OUTCOME_FIELD, 'applied');
      // A response served from a cache would bypass the guard.
      adapter.setHeader(response, 'Cache-Control', 'no-store');
      const { earlierIncarnation } = outcome;
      if (earlierIncarnation !== undefined) {
        adapter.setHeader(response, EARLIER_FIELD, fieldString(earlierIncarnation));
      }
      return true;
    },
  };
}
