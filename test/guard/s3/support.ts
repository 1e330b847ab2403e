/** Leases and reads for the S3 guard's tests. */
import type { FencedLease, S3Fence } from '../../../src/guard/s3/index.js';

export const INCARNATION = 'a'.repeat(32);
/** The key of the manifest of the default domain, under the prefix `x/`. */
export const MANIFEST = 'x/orders!eu.fence/manifest.json';

export function leaseOf(token: number, domain = 'orders/eu'): FencedLease {
  return { domain, token: BigInt(token), cluster: 'test', incarnation: INCARNATION };
}

/** Reads an object as a string. */
export async function textOf(fence: S3Fence, name: string, domain = 'orders/eu'): Promise<string | undefined> {
  const body = await fence.read(domain, name);
  return body && new TextDecoder().decode(body);
}
