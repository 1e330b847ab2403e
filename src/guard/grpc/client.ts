/** The client side: sends leases with calls and converts call statuses to outcomes. */
import { InterceptingCall, type Interceptor, type Metadata, type ServiceError, type StatusObject } from '@grpc/grpc-js';
import { reportIfRejected } from '../core/observer.js';
import type { LeaseInput, Outcome } from '../core/types.js';
import { EARLIER_KEY, fencingMetadata, OUTCOME_KEY, setFencing } from './metadata.js';
import { outcomeFrom } from './status.js';

/**
 * Creates a client interceptor that adds these leases to every call, unary or streaming. Throws a TypeError for the
 * same input as {@link fencingMetadata}.
 */
export function fencingInterceptor(leases: LeaseInput | readonly LeaseInput[]): Interceptor {
  fencingMetadata(leases);
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start(metadata, listener, next) {
        // Copy the metadata, because the caller may reuse it for calls with other leases or with none.
        const own = metadata.clone();
        setFencing(own, leases);
        next(own, listener);
      },
    });
}

/** The call object that a unary method of a generated client returns. */
export interface UnaryCall {
  /** Registers a listener for the final status of the call. */
  on(event: 'status', listener: (status: StatusObject) => void): unknown;
}

/**
 * Makes one unary call with these leases and resolves to the outcome from the service's guard. `invoke` must start the
 * call with the metadata and the callback that it receives. The call is not retried.
 *
 * Rejects with the call's own error if that error is not a guard outcome. Unless the status code says otherwise, the
 * service may have applied the call. Rejects with an Error if the call succeeded but no guard confirmed it. Throws a
 * TypeError for the same input as {@link fencingMetadata}.
 */
export function fencedCall<T>(
  leases: LeaseInput | readonly LeaseInput[],
  invoke: (metadata: Metadata, callback: (error: ServiceError | null, value?: T) => void) => UnaryCall,
): Promise<Outcome<T>> {
  const metadata = fencingMetadata(leases);
  return new Promise((resolve, reject) => {
    let ended: { readonly error: ServiceError | null; readonly value: T | undefined } | undefined;
    const call = invoke(metadata, (error, value) => {
      ended = { error, value };
    });
    // The status event follows the callback. Unlike the callback, it also carries the trailers of a successful call.
    call.on('status', ({ metadata: trailers }) => {
      if (ended?.error != null) {
        const rejection = outcomeFrom(ended.error);
        if (rejection === undefined) reject(ended.error);
        else resolve(reportIfRejected(leases, rejection));
        return;
      }
      if (trailers.get(OUTCOME_KEY)[0] !== 'applied') {
        const what = `without ${OUTCOME_KEY}: the service did not confirm that a guard applied it`;
        reject(new Error(`the call succeeded ${what}. Either it ran unguarded, or it needs no lease`));
        return;
      }
      const earlier = trailers.get(EARLIER_KEY)[0];
      resolve({ status: 'applied', value: ended?.value as T, earlierIncarnation: earlier?.toString() });
    });
  });
}
