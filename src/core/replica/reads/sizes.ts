/** Upper bounds for the encoded size of the parts of a response. */
import type { DomainView, LeaseView } from '../../../base/api.js';
import { utf8Length } from '../../../base/utf8.js';

/** The numbers, tags and lengths around the strings of one record. */
export const RECORD_BYTES = 96;
/** The tags and lengths of one metadata pair. They matter: 4 KiB of metadata can be over 2 000 pairs. */
const PAIR_BYTES = 16;

/** The size of a lease with its holder and metadata, in bytes. */
export function leaseBytes({ domain, holder, metadata }: Pick<LeaseView, 'domain' | 'holder' | 'metadata'>): number {
  let bytes = RECORD_BYTES + domain.length + utf8Length(holder);
  for (const [key, value] of metadata) bytes += PAIR_BYTES + utf8Length(key) + utf8Length(value);
  return bytes;
}

/** The size of one domain in a List page, in bytes. */
export function domainBytes({ domain, lease, details }: DomainView): number {
  const detailBytes =
    details === undefined ? 0 : RECORD_BYTES + utf8Length(details.principal) + details.holderWaitsFor.length;
  const lifelineBytes = lease?.lifeline === undefined ? 0 : RECORD_BYTES + lease.lifeline.explanation.length;
  return RECORD_BYTES + domain.length + (lease === undefined ? 0 : leaseBytes(lease)) + detailBytes + lifelineBytes;
}
