/** Detects a request id or lease that is used by a different owner or with different terms. */
import { nameOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { accepts } from './slots.js';
import type { AcquireTerms, Semaphore } from './types.js';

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
 * Withdraw. `semaphore` is the one that has the requested name now.
 */
export function conflictingTerm(
  known: Bound & { readonly domain: Domain },
  asked: AcquireTerms | undefined,
  command: Bound & AcquireTerms & { readonly domain: Domain },
  semaphore: Semaphore | undefined,
): string | undefined {
  if (hasOtherOwner(known, command)) return 'owner';
  if (nameOf(known.domain) !== command.domain) return 'domain';
  if (asked === undefined) return undefined;
  if (asked.ttlMs !== command.ttlMs) return 'ttl_ms';
  if (asked.holder !== command.holder) return 'holder';
  if (asked.coolDownMs !== command.coolDownMs) return 'cool_down_ms';
  return mayHaveNamed(command.slots, asked.slots, semaphore) ? undefined : 'slots';
}

/**
 * Whether a request may have named the slot count `named`. A lease does not store that count, so `recorded` is the size
 * of its semaphore, which is higher if the semaphore has grown. A shrink or a deletion may have hidden the growth.
 */
function mayHaveNamed(named: number, recorded: number, semaphore: Semaphore | undefined): boolean {
  if (named === recorded) return true;
  return named > 1 && named < recorded && (semaphore?.slots !== recorded || accepts(semaphore, named));
}
