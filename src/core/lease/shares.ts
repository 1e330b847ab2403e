/**
 * Shared leases. Each reader of `name` holds an ordinary lease of `name#k`, its share, which it renews and releases on
 * its own. All live shares of a name carry one `sharedToken`: the revision at which the name went from free to held.
 * Readers present that token for `name`, so a guard orders them with the writers and not with each other.
 */
import { violation } from '../../base/assert.js';
import { MAX_SLOTS, nameOf, slotOf } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { firstFree, slotDomain } from './slots.js';
import type { State } from './state.js';
import type { FinishedRequest, Lease, Waiter } from './types.js';

/** Returns the domain, slot or share that a new or waiting request can be granted now, or undefined. */
export function targetFor(
  state: State,
  request: Pick<Waiter, 'domain' | 'requestId' | 'shared' | 'schedule'>,
): Domain | undefined {
  const { domain, requestId } = request;
  if (request.schedule !== undefined && state.schedules.get(domain)?.isOpen !== true) return undefined;
  if (request.shared !== true) return firstFree(state, domain);
  const sharing = state.shared.get(domain);
  if (sharing === undefined) return firstFree(state, domain) === undefined ? undefined : slotDomain(domain, 0);
  // A disconnected writer blocks too. Otherwise readers could join between its long polls, and starve it.
  for (const ahead of state.queues.get(domain) ?? []) {
    if (ahead.requestId === requestId) break;
    if (ahead.shared !== true) return undefined;
  }
  let number = 0;
  while (sharing.numbers.has(number)) number++;
  return number < MAX_SLOTS ? slotDomain(domain, number) : undefined;
}

/** Adds a live share to the index of its name. */
export function addShare(state: State, { domain, sharedToken: token }: Lease): void {
  const slot = slotOf(domain);
  if (slot === undefined || token === undefined) throw violation`${domain} is not a share`;
  const { name, number } = slot;
  if (state.leases.has(name) || state.coolDowns.has(name) || state.slots.has(name))
    throw violation`${name} is shared while it is held, in a cool-down or a semaphore`;
  const sharing = state.shared.get(name) ?? { token, numbers: new Set() };
  if (sharing.token !== token) throw violation`${name} is shared under the tokens ${sharing.token} and ${token}`;
  sharing.numbers.add(number);
  state.shared.set(name, sharing);
}

/** Removes an ended share from the index. The last one frees the name. */
export function removeShare(state: State, { domain }: Lease): void {
  const slot = slotOf(domain);
  const numbers = slot && state.shared.get(slot.name)?.numbers;
  if (slot === undefined || numbers?.delete(slot.number) !== true) throw violation`${domain} is not a live share`;
  if (numbers.size === 0) state.shared.delete(slot.name);
}

/** Returns the live leases that hold a domain: its own, or its shares in the order of their numbers. */
export function holdersOf(state: State, domain: Domain): Lease[] {
  const numbers = state.shared.get(domain)?.numbers;
  const domains = numbers ? [...numbers].sort((a, b) => a - b).map((number) => slotDomain(domain, number)) : [domain];
  return domains.flatMap((each) => state.leases.get(each) ?? []);
}

/** Returns the lowest live share of `name`, which stands for all readers where a response has room for one lease. */
export function firstShare(state: State, name: Domain): Lease | undefined {
  const sharing = state.shared.get(name);
  return sharing && state.leases.get(slotDomain(name, Math.min(...sharing.numbers)));
}

/** Returns all shares of a domain. */
export function sharesOf(state: State, name: Domain): Lease[] {
  return [...(state.shared.get(name)?.numbers ?? [])].flatMap(
    (number) => state.leases.get(slotDomain(name, number)) ?? [],
  );
}

/** Returns a lease with the domain and the token that its holder presents to guards. */
export function asPresented(lease: Lease): Lease {
  return lease.sharedToken === undefined ? lease : { ...lease, domain: nameOf(lease.domain), token: lease.sharedToken };
}

/** Whether the request held a share. A semaphore has at least two slots, so no other lease of `name#k` records one. */
export function heldShare({ domain, asked }: FinishedRequest): boolean {
  return asked?.slots === 1 && slotOf(domain) !== undefined;
}
