/** Encodes leases as gRPC metadata in plain ASCII. Each key has one value per lease. */
import { Metadata } from '@grpc/grpc-js';
import { type LeaseField, type RequestField, requestValues } from '../core/request-leases.js';
import type { LeaseInput } from '../core/types.js';
import { parseStringList } from '../http/headers.js';

/** The trailer with which a service confirms that a guard applied the call. */
export const OUTCOME_KEY = 'fencing-outcome';
/**
 * The trailer for `earlierIncarnation`, in UTF-8. A client of another protocol may have stored any characters in the
 * fence, and they must not make an applied call fail.
 */
export const EARLIER_KEY = 'fencing-earlier-incarnation-bin';

/** A valid value: printable ASCII without commas, which separate values, or outer spaces, which transport strips. */
const VALUE = /^(?:[\x21-\x2b\x2d-\x7e](?:[\x20-\x2b\x2d-\x7e]*[\x21-\x2b\x2d-\x7e])?)?$/;

/**
 * Returns call metadata for these leases: `fencing-domain`, `fencing-token`, `fencing-cluster` and
 * `fencing-incarnation`. A lease that Fencepost did not grant adds `fencing-issuer`, and a shared one `fencing-shared`.
 *
 * Throws a TypeError that lists the problems if a lease is invalid, the list is empty, or two leases have the same
 * domain. Also throws one unless each cluster name and incarnation is printable ASCII without commas and without
 * leading or trailing spaces.
 */
export function fencingMetadata(leases: LeaseInput | readonly LeaseInput[]): Metadata {
  const metadata = new Metadata();
  setFencing(metadata, leases);
  return metadata;
}

/** Sets the fencing keys in existing metadata. */
export function setFencing(metadata: Metadata, leases: LeaseInput | readonly LeaseInput[]): void {
  const fields = requestValues(leases);
  const invalid = fields.filter(([, values]) => values.some((value) => !VALUE.test(value))).map(([field]) => field);
  if (invalid.length > 0) {
    throw new TypeError(`invalid lease for gRPC: ${invalid.join(' and ')} must be printable ASCII without commas`);
  }
  // Reused metadata may still hold the optional fields of an earlier lease.
  metadata.remove(keyOf('issuer'));
  metadata.remove(keyOf('shared'));
  for (const [field, values] of fields) metadata.set(keyOf(field), values.join(','));
}

/** The part of the grpc-js `Metadata` class that this module reads. */
export interface IncomingMetadata {
  /** Returns the values of a key. One entry may contain several values, separated by commas. */
  get(key: string): readonly (string | Uint8Array)[];
}

/** Extracts the fencing keys of a call with their values. They may all be quoted, as the HTTP headers are. */
export function fieldsOf(metadata: IncomingMetadata): Record<LeaseField, RequestField> {
  // A plain cluster name may begin with a quote, but a plain token cannot.
  const isQuoted = String(metadata.get(keyOf('token'))[0]).startsWith('"');
  const field = (fact: LeaseField): RequestField => {
    const name = keyOf(fact);
    const entries = metadata.get(name);
    if (entries.length === 0) return { name, values: undefined, problem: undefined };
    const text = entries.map(String).join(',');
    const values = isQuoted ? parseStringList(text) : text.split(',').map((value) => value.trim());
    return {
      name,
      values,
      problem: values === undefined ? 'must be in double quotes, as fencing-token is' : undefined,
    };
  };
  return {
    domain: field('domain'),
    token: field('token'),
    cluster: field('cluster'),
    incarnation: field('incarnation'),
    issuer: field('issuer'),
    shared: field('shared'),
  };
}

function keyOf(fact: LeaseField): string {
  return `fencing-${fact}`;
}
