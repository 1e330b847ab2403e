/** The client side: sends leases with requests and converts responses to outcomes. */
import { brandError } from '../../base/error-brand.js';
import { reportIfRejected } from '../core/observer.js';
import type { LeaseInput, Outcome } from '../core/types.js';
import { fencingHeaders, parseStringList } from './headers.js';
import { isProblem, type ReceivedRejection, parseRejection } from './problem.js';

/** The outcome of a fenced request. The value of an `applied` outcome is the response. */
export type HttpOutcome = Outcome<Response>;

/** Sends a request with leases attached. Takes the same arguments as `fetch`. */
export type FencedFetch = (input: string | URL | Request, init?: RequestInit) => Promise<HttpOutcome>;

/** Response headers of a request that a guard applied. */
export const OUTCOME_FIELD = 'Fencing-Outcome';
export const EARLIER_FIELD = 'Fencing-Earlier-Incarnation';

/**
 * The response to a fenced request is not a guard outcome. For example, the service failed, does not know the URL,
 * could not parse the lease, or did not confirm that a guard applied the request. Unless `response.status` says
 * otherwise, the service may have applied the request.
 */
export class FencedRequestError extends Error {
  static {
    brandError(this, 'FencedRequestError');
  }

  /** Always `FencedRequestError`. */
  override readonly name = 'FencedRequestError';
  /** The response as received, with its body unread. */
  readonly response: Response;

  constructor(message: string, response: Response) {
    super(message);
    this.response = response;
  }
}

/**
 * Returns a `fetch` that adds the headers of these leases to each request and resolves to the outcome from the
 * service's guard. The outcome is `applied` only for a 2xx response with `Fencing-Outcome: applied`. Requests are never
 * retried. Redirects are not followed unless `init.redirect` says so, because a redirect can turn a write into a read.
 *
 * The returned function rejects with a {@link FencedRequestError} if the response is not a guard outcome, and with the
 * error of `fetch` if no response arrives. In both cases the service may have applied the request. The fence does not
 * detect duplicates, so use an idempotency key if you retry.
 *
 * Throws a TypeError for the same input as {@link fencingHeaders}.
 */
export function fencedFetch(
  leases: LeaseInput | readonly LeaseInput[],
  fetch: typeof globalThis.fetch = globalThis.fetch,
): FencedFetch {
  const fields = Object.entries(fencingHeaders(leases));
  return async (input, init = {}) => {
    const headers = new Headers(init.headers ?? (input instanceof Request ? input.headers : undefined));
    // Headers that are copied from another request may hold the issuer of another lease.
    headers.delete('Fencing-Issuer');
    for (const [name, value] of fields) headers.set(name, value);
    return reportIfRejected(leases, await outcomeOf(await fetch(input, { redirect: 'manual', ...init, headers })));
  };
}

async function outcomeOf(response: Response): Promise<HttpOutcome> {
  if (response.ok) {
    if (response.headers.get(OUTCOME_FIELD) !== 'applied') {
      throw new FencedRequestError(
        `${describeResponse(response)} without ${OUTCOME_FIELD}: the service did not confirm that a guard applied the request. ` +
          'Either the request ran unguarded, or it needs no lease',
        response,
      );
    }
    const earlier = response.headers.get(EARLIER_FIELD);
    return { status: 'applied', value: response, earlierIncarnation: parseStringList(earlier ?? '')?.[0] };
  }
  const refusal = await readRejection(response);
  if (refusal === undefined) {
    throw new FencedRequestError(`${describeResponse(response)}, which is not a guard outcome`, response);
  }
  if (refusal.status === 'required' || refusal.status === 'malformed') {
    throw new FencedRequestError(`${describeResponse(response)}: ${refusal.message}`, response);
  }
  // Otherwise the connection stays in use until the response is garbage-collected.
  await response.body?.cancel();
  return refusal;
}

async function readRejection(response: Response): Promise<ReceivedRejection | undefined> {
  const mediaType = response.headers.get('Content-Type');
  // Read a clone, so that the code that catches a FencedRequestError can still read the body.
  return isProblem(mediaType) ? parseRejection(mediaType, await response.clone().text()) : undefined;
}

function describeResponse({ status, url }: Response): string {
  return `${url} returned ${status}`;
}
