/**
 * Fencing for HTTP services: headers that carry leases, a client that sends the headers and returns outcomes, and
 * middleware for Node's `http`, Express 5 and Fastify 5.
 *
 * The middleware alone protects nothing, because it cannot check the fence atomically with a write. It parses the
 * leases of a request and rejects requests that cannot succeed. The handler passes the leases to the guard of its store
 * (`guard.fenced(leases, work)`), which makes the final decision, and sends the outcome to the client. A single-instance
 * service that keeps its data in memory uses `fencepost/guard/memory`.
 *
 * Reads and writes that bypass the guard are not protected, whatever the headers say. The headers are not credentials:
 * any caller can send any token, so authenticate the callers.
 *
 * @packageDocumentation
 */
export { expressFencing, fastifyFencing, nodeFencing } from './adapters.js';
export type {
  ExpressFencing,
  FastifyFencing,
  FastifyResponse,
  HttpRequest,
  HttpResponse,
  NodeFencing,
} from './adapters.js';
export { fencedFetch, FencedRequestError } from './client.js';
export type { FencedFetch, HttpOutcome } from './client.js';
export { outcomeOf } from '../core/fenced.js';
export { fencingHeaders, leasesFromHeaders } from './headers.js';
export type { FencingHeaders, IncomingFields, MessageHeaders } from './headers.js';
export type { HttpFencing, HttpFencingOptions } from './server.js';
export type { GuardEvent } from '../core/observer.js';
export type { FenceReader } from '../core/request-leases.js';
export type { Fence } from '../core/fence.js';
export type { Applied, FencedLease, LeaseInput, Missing, Outcome, Rejected, Retry, Stale } from '../core/types.js';
