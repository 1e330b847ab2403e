/** Detects a request id or lease that is used by a different owner or with different terms. */
import { nameOf } from '../base/domain.js';
import type { Domain } from '../base/ids.js';
import type { AcquireTerms } from './types.js';

/** `owner` is the authenticated subject that a request id is bound to, or '' if it is unbound. */
interface Bound {
  readonly owner: string;
}

/** Whether `bound` has an owner other than `caller`. */
export function hasOtherOwner(bound: Bound, caller: Bound): boolean {
  return bound.owner !== '' && bound.owner !== caller.owner;
}

/**
 * Returns the first field in which an Acquire differs from the known request with its id, or undefined. Fields have
 * their API names: 'owner', 'domain', 'ttl_ms', 'holder', 'cool_down_ms' or 'slots'. The owner is compared first, so
 * another principal learns nothing about the other fields. `asked` is undefined if the id is known only from a
 * Withdraw.
 */
export function differenceFrom(
  known: Bound & { readonly domain: Domain },
  asked: AcquireTerms | undefined,
  command: Bound & AcquireTerms & { readonly domain: Domain },
): string | undefined {
  if (hasOtherOwner(known, command)) return 'owner';
  if (nameOf(known.domain) !== command.domain) return 'domain';
  if (asked === undefined) return undefined;
  if (asked.ttlMs !== command.ttlMs) return 'ttl_ms';
  if (asked.holder !== command.holder) return 'holder';
  if (asked.coolDownMs !== command.coolDownMs) return 'cool_down_ms';
  return asked.slots === command.slots ? undefined : 'slots';
}
