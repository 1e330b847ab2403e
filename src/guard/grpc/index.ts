/**
 * Fencing for gRPC services on `@grpc/grpc-js`: metadata that carries leases, client helpers that send the metadata and
 * return outcomes, and handler wrappers that pass the leases to a guard.
 *
 * The wrapper alone protects nothing, because it cannot check the fence atomically with a write. It parses the leases
 * of a call and rejects calls that cannot succeed. The guard of the store (`guard.fenced(leases, work)`) makes the final
 * decision. A stream is checked when it starts, and each message that changes data must go through the guard again.
 *
 * Reads are not fenced. The metadata is not a credential, so authenticate the callers.
 *
 * @packageDocumentation
 */
export { fencedCall, fencingInterceptor } from './client.js';
export type { UnaryCall } from './client.js';
export { fencingMetadata } from './metadata.js';
export type { IncomingMetadata } from './metadata.js';
export { grpcFencing } from './server.js';
export type { GrpcCall, GrpcFencing, GrpcFencingOptions, UnaryCallback } from './server.js';
export { callErrorOf, GrpcRefusalError, outcomeFrom } from './status.js';
export type { GrpcError } from './status.js';
export type { GuardEvent } from '../core/observer.js';
export type { FenceReader } from '../core/request-leases.js';
export type { Fence } from '../core/fence.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';
export { outcomeOf } from '../core/fenced.js';
