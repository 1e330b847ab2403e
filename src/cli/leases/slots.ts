/** Finds the holders of a semaphore. Its leases are on its slots, so every call about the bare name finds none. */
import type { DomainView, LeaseRef, ListCall } from '../../base/api.js';
import { BACKUP_DOMAIN, MAX_SEMAPHORE_NAME_BYTES, slotOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { FencepostError } from '../../client/errors.js';
import type { Cluster } from '../connection/cluster.js';

type Freshness = ListCall['freshness'];

/** Returns the slots of `name` that are held or in a cool-down, by number. */
export async function takenSlots(cluster: Cluster, name: Domain, freshness: Freshness): Promise<DomainView[]> {
  // The role `backup` may get its one domain, but may list nothing.
  if (slotOf(name) !== undefined || name.length > MAX_SEMAPHORE_NAME_BYTES || name === BACKUP_DOMAIN) return [];
  const query = { type: 'list', prefix: `${name}#`, pageSize: MAX_PAGE_SIZE, freshness } as const;
  const slots: DomainView[] = [];
  let after = '';
  do {
    const { answer } = await cluster.call({ ...query, after });
    slots.push(...answer.domains);
    after = answer.next;
  } while (after !== '');
  const numberOf = ({ domain }: DomainView): number => slotOf(domain)?.number ?? 0;
  return slots.sort((left, right) => numberOf(left) - numberOf(right));
}

/** Formats a number of slots. */
export function slotCount(count: number): string {
  return count === 1 ? '1 slot' : `${count} slots`;
}

/** Says what is live in place of a lease that is not. `currentToken` is from the response about that lease. */
export async function nowLive(
  cluster: Cluster,
  { domain, token }: LeaseRef,
  currentToken: number,
  freshness: Freshness = 'linearizable',
): Promise<string> {
  if (currentToken !== 0) return `token ${currentToken}`;
  try {
    const held = (await takenSlots(cluster, domain, freshness)).filter(({ lease }) => lease !== undefined);
    const own = held.filter(({ lease }) => lease?.token === token).map((slot) => slot.domain);
    if (own.length > 0) return `this token holds the slot ${own.join(' and ')}; name the slot in place of ${domain}`;
    return held.length === 0 ? 'none' : `${slotCount(held.length)} of this semaphore; see fencepost get ${domain}`;
  } catch (error) {
    // The command itself has its result, and must keep its exit code.
    if (!(error instanceof FencepostError)) throw error;
    return `none, unless it is a semaphore: its slots could not be read (${error.code})`;
  }
}
