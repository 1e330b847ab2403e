/** What the test server and the test cluster share: their name, and the holder that takes a lease over. */
import type { Client, Lease } from '../client/index.js';

/** The cluster name. Guards store it with their fences as the issuer, so one database can serve many tests. */
export const TEST_CLUSTER = 'testing';
/** The holder name of the leases that {@link supersede} acquires. */
export const SUCCESSOR = 'fencepost/testing';

/** Force-releases the lease of `domain`, and acquires the domain with `client`. */
export async function supersede(client: Client, domain: string): Promise<Lease> {
  const { lease, queueLength } = await client.get(domain);
  if (lease === undefined) throw new Error(`supersede: ${domain} is not held.`);
  if (domain.includes('#'))
    throw new Error(`supersede: ${domain} is a slot; a specific slot cannot be acquired. Use expire to end its lease.`);
  if (queueLength > 0) throw new Error(`supersede: ${domain} has waiters; use expire to hand it to the next one.`);
  await client.forceRelease(domain, lease.token, 'superseded by a test');
  return client.acquire(domain, { ttlMs: lease.ttlMs });
}
