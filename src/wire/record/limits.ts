/** Encodes and decodes the state machine's limits (StateLimits and LimitsChange in `record.proto`). */
import type { PrefixQuota } from '../../base/shared-limits.js';
import type { ChangeableLimits, StateLimits } from '../../lease/types.js';
import { has, integer, part, parts, text, wellFormed } from '../codec/fields.js';
import { uint32 } from '../codec/numbers.js';
import type { Fields } from '../codec/schema.js';

/** Returns the fields of a StateLimits message. */
export function limitsFields(limits: StateLimits): Fields {
  const { finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores, prefixes } = limits;
  return {
    finishedRequests: uint32(finishedRequests, 'finishedRequests'),
    queue: uint32(queue, 'queue'),
    leasesPerPrincipal: uint32(leasesPerPrincipal, 'leasesPerPrincipal'),
    waitersPerPrincipal: uint32(waitersPerPrincipal, 'waitersPerPrincipal'),
    semaphores: uint32(semaphores, 'semaphores'),
    prefixes: prefixes.map(quotaFields),
  };
}

/** Validates the fields of a StateLimits message. */
export function readLimits(fields: Fields, what: string): StateLimits {
  return {
    finishedRequests: integer(fields, 'finishedRequests', what),
    queue: integer(fields, 'queue', what),
    leasesPerPrincipal: integer(fields, 'leasesPerPrincipal', what),
    waitersPerPrincipal: integer(fields, 'waitersPerPrincipal', what),
    semaphores: integer(fields, 'semaphores', what),
    prefixes: readQuotas(fields, what),
  };
}

/** Returns the fields of a LimitsChange. The prefixes are nested, so that an empty list differs from no change. */
export function limitsChangeFields(change: Partial<ChangeableLimits>): Fields {
  const { queue, leasesPerPrincipal, waitersPerPrincipal, prefixes } = change;
  return {
    ...(queue === undefined ? {} : { queue: uint32(queue, 'queue') }),
    ...(leasesPerPrincipal === undefined
      ? {}
      : { leasesPerPrincipal: uint32(leasesPerPrincipal, 'leasesPerPrincipal') }),
    ...(waitersPerPrincipal === undefined
      ? {}
      : { waitersPerPrincipal: uint32(waitersPerPrincipal, 'waitersPerPrincipal') }),
    ...(prefixes === undefined ? {} : { prefixes: { prefixes: prefixes.map(quotaFields) } }),
  };
}

/** Validates the fields of a LimitsChange message. */
export function readLimitsChange(fields: Fields, what: string): Partial<ChangeableLimits> {
  return {
    ...(has(fields, 'queue') ? { queue: integer(fields, 'queue', what) } : {}),
    ...(has(fields, 'leasesPerPrincipal') ? { leasesPerPrincipal: integer(fields, 'leasesPerPrincipal', what) } : {}),
    ...(has(fields, 'waitersPerPrincipal')
      ? { waitersPerPrincipal: integer(fields, 'waitersPerPrincipal', what) }
      : {}),
    ...(has(fields, 'prefixes') ? { prefixes: readQuotas(part(fields, 'prefixes', what), what) } : {}),
  };
}

function quotaFields({ prefix, leases, waiters }: PrefixQuota): Fields {
  return {
    prefix: wellFormed(prefix, 'prefix'),
    leases: uint32(leases, 'leases'),
    waiters: uint32(waiters, 'waiters'),
  };
}

function readQuotas(fields: Fields, what: string): readonly PrefixQuota[] {
  return parts(fields, 'prefixes', what).map((quota) => ({
    prefix: text(quota, 'prefix', what),
    leases: integer(quota, 'leases', what),
    waiters: integer(quota, 'waiters', what),
  }));
}
