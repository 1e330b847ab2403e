/**
 * The optional terms of a lease. They travel unchanged from an Acquire through its command and its waiter to the lease
 * and its views, so the code on that path copies them all with {@link withOptions} and names none.
 */
import { LIFELINE_VERSION, MIN_HOLD_VERSION, SHARED_VERSION } from './cluster-version.js';
import { MAX_SEMAPHORE_NAME_BYTES } from './domain.js';
import type { RequestId } from './ids.js';

/** An unset option has no property, so that most records keep their size. */
export interface LeaseOptions {
  /** How long after the grant the domain stays closed, even if the lease ends earlier. */
  readonly minHoldMs?: number | undefined;
  /** Whether other readers may hold the domain at the same time. */
  readonly shared?: boolean | undefined;
  /** How long after the close of its lifeline the lease expires. Only the holder's view has it. */
  readonly crashGraceMs?: number | undefined;
  /** The id of that lifeline. It is a secret like a request id, so no view has it. */
  readonly lifelineId?: RequestId | undefined;
}

/**
 * Each option with its field in an AcquireRequest, and the cluster version from which a leader accepts it. A new option
 * goes last, because the versions must not fall and the order is part of the state hash.
 */
export const LEASE_OPTIONS = [
  { name: 'minHoldMs', field: 'min_hold_ms', version: MIN_HOLD_VERSION },
  { name: 'shared', field: 'shared', version: SHARED_VERSION },
  { name: 'crashGraceMs', field: 'crash_grace_ms', version: LIFELINE_VERSION },
  { name: 'lifelineId', field: 'lifeline_id', version: LIFELINE_VERSION },
] as const;

/** No caller of {@link withOptions} compiles while an option is missing from the list, where it would be dropped. */
type ListedOptions = keyof LeaseOptions extends (typeof LEASE_OPTIONS)[number]['name'] ? LeaseOptions : never;

/** Returns `record` with the options that `source` sets. As in protobuf, a default value counts as unset. */
export function withOptions<const T extends object>(record: T, source: ListedOptions): T & LeaseOptions {
  // Most leases have no option, and the loop's lookups by a computed name are much slower than these.
  if (!source.minHoldMs && !source.shared && !source.crashGraceMs && !source.lifelineId) return record;
  let result = record;
  for (const { name } of LEASE_OPTIONS) if (source[name]) result = { ...result, [name]: source[name] };
  return result;
}

/** Returns the reasons why a request with these terms cannot be shared. */
export function sharingProblems(terms: LeaseOptions & { domain: string; slots: number; coolDownMs: number }): string[] {
  const { domain, slots, coolDownMs, minHoldMs = 0 } = terms;
  const problems: string[] = [];
  if (slots > 1 || coolDownMs > 0 || minHoldMs > 0)
    problems.push('a shared lease cannot have slots, a cool-down or a minimum hold; leave them out');
  if (domain.length > MAX_SEMAPHORE_NAME_BYTES)
    problems.push(`the domain has ${domain.length} bytes; a shared one has at most ${MAX_SEMAPHORE_NAME_BYTES}`);
  return problems;
}
