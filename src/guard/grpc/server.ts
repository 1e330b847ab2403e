/** The server side: passes the leases of a call to a guard, and the guard's outcome to the client. */
import { Metadata } from '@grpc/grpc-js';
import { type GuardEvent, observerOf } from '../core/observer.js';
import { type FenceReader, checkRequestLeases } from '../core/request-leases.js';
import type { FencedLease, LeaseInput, Outcome } from '../core/types.js';
import { EARLIER_KEY, fieldsOf, type IncomingMetadata, OUTCOME_KEY } from './metadata.js';
import { callErrorOf, refusalError } from './status.js';

/** The part of a server call that this module reads. Every grpc-js call, unary or streaming, implements it. */
export interface GrpcCall {
  /** The metadata that the client sent. */
  readonly metadata: IncomingMetadata;
}

/** Options of {@link grpcFencing}. */
export interface GrpcFencingOptions<C> {
  /**
   * Returns the domains for which the call needs a lease. Derive them from the resource that the call addresses, never
   * from its fencing metadata: a lease of another domain must not grant access. Return undefined or an empty list if
   * the call needs no lease. Its fencing metadata is then ignored.
   */
  readonly domains: (call: C) => string | readonly string[] | undefined;
  /**
   * The guard that the handler uses. If set, a call that the current fence already excludes is rejected before the
   * handler runs. This only saves work: the guard must still check the fence atomically with the write.
   */
  readonly guard?: FenceReader;
  /**
   * Called for each call that `guard` shows to be stale or rejected before the handler runs. The store's guard never
   * sees such a call, so give both the same observer to count every outcome once.
   */
  readonly observer?: (event: GuardEvent) => unknown;
}

/** The callback with which a unary grpc-js handler ends its call. */
export type UnaryCallback<T> = (error: Error | null, value?: T, trailers?: Metadata) => void;

/** Fencing helpers for handlers whose calls have the type `C`. */
export interface GrpcFencing<C> {
  /**
   * Wraps `work` as a unary grpc-js handler. `work` must pass the leases to a guard's `fenced` and return its `outcomeOf`. An
   * `applied` outcome sends its value as the response, and any other outcome ends the call with an error status. If
   * `work` throws, the call ends with that error. A write under a shared lease ends it with FAILED_PRECONDITION.
   */
  unary<T>(
    work: (call: C, leases: readonly FencedLease[]) => Promise<Outcome<T>> | Outcome<T>,
  ): (call: C, callback: UnaryCallback<T>) => void;
  /**
   * For streaming handlers: checks the call at its start and resolves to its leases. Rejects with a
   * {@link GrpcRefusalError}, with which the handler must end the call. Each later message that changes data needs its
   * own call of `fenced` on the guard.
   */
  admit(call: C): Promise<readonly FencedLease[]>;
  /** For streaming handlers: returns the value of an `applied` outcome. Otherwise throws a {@link GrpcRefusalError}. */
  valueOf<T>(outcome: Outcome<T>, leases: readonly LeaseInput[]): T;
}

/** Creates fencing helpers for grpc-js handlers. */
export function grpcFencing<C extends GrpcCall = GrpcCall>(options: GrpcFencingOptions<C>): GrpcFencing<C> {
  const { domains, guard } = options;
  const observe = observerOf(options);
  const admit = async (call: C): Promise<readonly FencedLease[]> => {
    const named = domains(call) ?? [];
    const needed = typeof named === 'string' ? [named] : named;
    if (needed.length === 0) return [];
    const { leases, refusal } = await checkRequestLeases(fieldsOf(call.metadata), needed, guard);
    if (refusal?.status === 'stale' || refusal?.status === 'rejected') observe(leases, refusal);
    if (refusal !== undefined) throw refusalError(refusal, leases);
    return leases;
  };
  return {
    admit,
    valueOf<T>(outcome: Outcome<T>, leases: readonly LeaseInput[]): T {
      if (outcome.status !== 'applied') throw refusalError(outcome, leases);
      return outcome.value;
    },
    unary<T>(work: (call: C, leases: readonly FencedLease[]) => Promise<Outcome<T>> | Outcome<T>) {
      const serve = async (call: C): Promise<[T, Metadata]> => {
        const leases = await admit(call);
        const outcome = await work(call, leases);
        if (outcome.status !== 'applied') throw refusalError(outcome, leases);
        const trailers = new Metadata();
        trailers.set(OUTCOME_KEY, 'applied');
        if (outcome.earlierIncarnation !== undefined)
          trailers.set(EARLIER_KEY, Buffer.from(outcome.earlierIncarnation));
        return [outcome.value, trailers];
      };
      return (call: C, callback: UnaryCallback<T>): void => {
        serve(call).then(
          ([value, trailers]) => {
            callback(null, value, trailers);
          },
          (error: unknown) => {
            callback(callErrorOf(error));
          },
        );
      };
    },
  };
}
