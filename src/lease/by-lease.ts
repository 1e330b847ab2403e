/**
 * An index of finished requests by the lease that they held. Ending a lease takes several lookups, so the key is the
 * token alone. A key of token and domain would have to be built and hashed for each lookup. Tokens are shared only when
 * one entry frees and grants several domains, which is rare.
 */
import type { Domain } from '../base/ids.js';
import type { Revision } from '../base/revision.js';
import type { FinishedRequest } from './types.js';

/** Maps a token to its finished request, or to a map by domain if there are several. Only this file modifies it. */
export type ByLease = Map<Revision, FinishedRequest | Map<Domain, FinishedRequest>>;

/** Returns the finished request that held the lease (domain, token). */
export function findByLease(table: ByLease, domain: Domain, token: Revision): FinishedRequest | undefined {
  const found = table.get(token);
  if (found instanceof Map) return found.get(domain);
  return found?.domain === domain ? found : undefined;
}

/** Adds `request`, which held `token`. It replaces any request with the same lease. */
export function addByLease(table: ByLease, token: Revision, request: FinishedRequest): void {
  const found = table.get(token);
  if (found instanceof Map) found.set(request.domain, request);
  else if (found === undefined || found.domain === request.domain) table.set(token, request);
  else {
    table.set(
      token,
      new Map([
        [found.domain, found],
        [request.domain, request],
      ]),
    );
  }
}

/** Removes the request that held the lease (domain, token), if there is one. */
export function removeByLease(table: ByLease, domain: Domain, token: Revision): void {
  const found = table.get(token);
  if (found instanceof Map) {
    found.delete(domain);
    if (found.size === 0) table.delete(token);
  } else if (found?.domain === domain) table.delete(token);
}
