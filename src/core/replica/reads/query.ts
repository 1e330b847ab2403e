/** Builds the response to a List with a query, in steps. It uses no index, so grants and renewals pay nothing for it. */
import type { DomainView, ListAnswer, ListCall } from '../../../base/api.js';
import type { Domain } from '../../../base/ids.js';
import { type ListQuery, rankOf } from '../../../base/list-query.js';
import { blockingLeases, leaseOf, listNames, queuedNames, queueOf } from '../../lease/lookup.js';
import { firstShare } from '../../lease/shares.js';
import type { State } from '../../lease/state.js';
import type { Lease } from '../../lease/types.js';
import type { Steps } from '../../../base/steps.js';
import type { Context } from '../state.js';
import { type Deadlocks, findDeadlocks } from './deadlocks.js';
import { domainView } from './responses.js';
import { domainBytes } from './sizes.js';

/** A page examines at most this many names, so that its call ends in time however many leases exist. */
export const MAX_SCANNED_NAMES = 20_000;
/** All queries share one search for deadlocks. Its result lasts this long, or ten times as long as the search took. */
const DEADLOCKS_VALID_MS = 1_000;

interface Match {
  readonly name: Domain;
  readonly rank: number;
}

export function* queryResponse(context: Context, call: ListCall, query: ListQuery): Steps<ListAnswer> {
  const { prefix, after, pageSize } = call;
  const deadlocks = yield* recentDeadlocks(context);
  const state = context.lease;
  const limit = query.sort === undefined && query.principal === '' ? pageSize + 1 : MAX_SCANNED_NAMES;
  const range = needsWaiters(query) ? undefined : listNames(state, prefix, after, limit);
  yield (range?.length ?? 0) / 10;
  const best: Match[] = [];
  const candidates = range ?? (query.possibleDeadlock ? deadlocks.keys() : queuedNames(state));
  for (const name of candidates) {
    const match = name > after && name.startsWith(prefix) ? matchOf(state, name, query) : undefined;
    if (match !== undefined) keepBest(best, match, pageSize + 1);
    if (range !== undefined && query.sort === undefined && best.length > pageSize) break;
    const slotsOrShares = state.slots.get(name)?.count ?? state.shared.get(name)?.numbers.size ?? 0;
    yield 1 + slotsOrShares;
  }

  // A domain may have changed since its turn, so the page is filtered and sorted again in the step that builds it.
  const chosen = best.slice(0, pageSize);
  // A semaphore's row shows no principal, and the slots of a whole page are too many for one step.
  const queryFor = (name: Domain): ListQuery => (state.slots.has(name) ? { ...query, principal: '' } : query);
  const current = chosen.flatMap(({ name }) => matchOf(context.lease, name, queryFor(name)) ?? []).sort(compare);
  const domains: DomainView[] = [];
  let bytes = 0;
  for (const { name } of current) {
    const view = detailedView(context, name, prefix, deadlocks);
    bytes += domainBytes(view);
    if (bytes > context.options.maxPageBytes && domains.length > 0) break;
    domains.push(view);
  }
  const isFull = domains.length < current.length;
  const hasMore = isFull || best.length > pageSize;
  let next = range?.length === limit ? range.at(-1) : undefined;
  if (hasMore && query.sort === undefined) next = isFull ? domains.at(-1)?.domain : chosen.at(-1)?.name;
  const scan = { nowUnixMs: Math.floor(context.time.unixMs), truncated: hasMore && query.sort !== undefined };
  return { type: 'list', domains, next: next ?? '', scan };
}

/** Returns the shared result, after starting or continuing the search if the result is too old. */
export function* recentDeadlocks(context: Context): Steps<Deadlocks> {
  const { reads } = context;
  while (context.time.nowMs >= reads.deadlocks.validUntil) {
    const { nowMs, unixMs } = context.time;
    reads.deadlockSearch ??= { steps: findDeadlocks(context.lease, unixMs), startedAt: nowMs };
    const { steps, startedAt } = reads.deadlockSearch;
    const step = steps.next();
    if (step.done !== true) yield step.value;
    else {
      reads.deadlockSearch = undefined;
      reads.deadlocks = {
        found: step.value,
        validUntil: nowMs + Math.max(DEADLOCKS_VALID_MS, 10 * (nowMs - startedAt)),
      };
    }
  }
  return reads.deadlocks.found;
}

function needsWaiters({ waiting, possibleDeadlock, sort }: ListQuery): boolean {
  return waiting || possibleDeadlock || sort === 'wait' || sort === 'queue';
}

function shownLease(state: State, name: Domain): Lease | undefined {
  return leaseOf(state, name) ?? firstShare(state, name);
}

function matchOf(state: State, name: Domain, query: ListQuery): Match | undefined {
  const lease = shownLease(state, name);
  const queue = queueOf(state, name);
  const isFree = lease === undefined && !state.coolDowns.has(name);
  if (queue.length === 0 && (needsWaiters(query) || isFree)) return undefined;
  if (query.principal !== '') {
    // Slots and shares have rows of their own, but their queue belongs to the name.
    const leases = needsWaiters(query) ? blockingLeases(state, name) : [leaseOf(state, name)];
    if (!leases.some((each) => each?.principal === query.principal)) return undefined;
  }
  const keys = {
    grantedAtUnixMs: lease?.grantedAtUnixMs,
    waitingSinceUnixMs: queue[0]?.queuedAtUnixMs,
    queueLength: queue.length,
  };
  return { name, rank: query.sort === undefined ? 0 : rankOf(query.sort, keys) };
}

function compare(a: Match, b: Match): number {
  return a.rank - b.rank || (a.name < b.name ? -1 : 1);
}

/** Inserts `match` into the sorted list `best`, and keeps the first `limit`. */
function keepBest(best: Match[], match: Match, limit: number): void {
  let low = 0;
  let high = best.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compare(best[middle] ?? match, match) < 0) low = middle + 1;
    else high = middle;
  }
  if (low < limit) best.splice(low, 0, match);
  if (best.length > limit) best.pop();
}

function detailedView(context: Context, name: Domain, prefix: string, deadlocks: Deadlocks): DomainView {
  const [first] = queueOf(context.lease, name);
  const awaited = first && deadlocks.get(name);
  const details = {
    principal: shownLease(context.lease, name)?.principal ?? '',
    waitingSinceUnixMs: first?.queuedAtUnixMs ?? 0,
    possibleDeadlock: awaited !== undefined,
    // The caller's roles were checked only for the prefix.
    holderWaitsFor: awaited?.startsWith(prefix) === true ? awaited : '',
  };
  return { ...domainView(context, name), details };
}
