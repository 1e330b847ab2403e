/** What the test server and the test cluster share: their name, and the holder that takes a lease over. */
import { FencepostError } from '../client/errors.js';
import type { Client, Lease } from '../client/index.js';

/** The cluster name. Guards store it with their fences as the issuer, so one database can serve many tests. */
export const TEST_CLUSTER = 'testing';
/** The holder name of the leases that {@link supersede} acquires. */
export const SUCCESSOR = 'fencepost/testing';

const FORCE_ATTEMPTS = 10;

/**
 * Ends a lease by force, also while the cluster recovers from a fault. The client does not repeat that call after a lost
 * response. A repetition is safe here, because the call names the token and nobody reads its result.
 */
export async function forceEnd(
  client: Pick<Client, 'forceRelease'>,
  domain: string,
  token: bigint,
  note: string,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await client.forceRelease(domain, token, note);
      return;
    } catch (error) {
      if (!(error instanceof FencepostError) || error.outcome !== 'unknown' || attempt === FORCE_ATTEMPTS) throw error;
    }
  }
}

/** Force-releases the lease of `domain`, and acquires the domain with `client`. */
export async function supersede(client: Client, domain: string): Promise<Lease> {
  const { lease, queueLength } = await client.get(domain);
  if (lease === undefined) throw new Error(`supersede: ${domain} is not held.`);
  if (domain.includes('#'))
    throw new Error(`supersede: ${domain} is a slot; a specific slot cannot be acquired. Use expire to end its lease.`);
  if (queueLength > 0) throw new Error(`supersede: ${domain} has waiters; use expire to hand it to the next one.`);
  await forceEnd(client, domain, lease.token, 'superseded by a test');
  return client.acquire(domain, { ttlMs: lease.ttlMs });
}
