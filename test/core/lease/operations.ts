/** Random operations for the comparison with the model. Small pools make ids, domains and tokens collide often. */
import * as fc from 'fast-check';
import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import type { SemaphoreAction } from '../../../src/base/semaphores.js';
import type { Command } from '../../../src/core/lease/commands.js';
import type { ChangeableLimits, CoolDown, Lease, StateLimits } from '../../../src/core/lease/types.js';
import { domain, id, rev } from './kit.js';
import { type LeaseModel, presented } from './model.js';

/** Limits so small that random operations reach every one of them. */
export const SMALL_LIMITS: Partial<StateLimits> = {
  queue: 3,
  leasesPerPrincipal: 5,
  waitersPerPrincipal: 4,
  semaphores: 5,
  prefixes: [
    { prefix: 'd/3', leases: 2, waiters: 2 },
    { prefix: 'd/', leases: 7, waiters: 6 },
  ],
};

/** Picks a lease by counting back from the newest grant. The pick may be made slightly wrong on purpose. */
interface LeasePick {
  readonly back: number;
  readonly wrong: 'no' | 'domain' | 'token' | 'version' | 'base' | 'presented';
  readonly passed: number;
}
/** Picks a request by its state or by its number. */
interface RequestPick {
  readonly among: 'waiters' | 'leases' | 'all';
  readonly at: number;
  readonly passed: number;
}

/** A command without the fields that depend on the state. `passed` has one bit for each waiter, set to skip it. */
export type Operation =
  | {
      readonly type: 'acquire';
      readonly otherDomain: number;
      readonly request: number;
      readonly holder: number;
      readonly ttl: number;
      readonly otherCoolDown: number;
      readonly otherSlots: number;
      readonly otherMode: number;
      readonly waitMs: number;
      readonly owner: number;
      readonly principal: number;
      readonly seenBack: number;
    }
  | {
      readonly type: 'withdraw';
      readonly otherDomain: number;
      readonly pick: RequestPick;
      readonly owner: number;
    }
  | { readonly type: 'release'; readonly pick: LeasePick; readonly owner: number }
  | { readonly type: 'forceRelease' | 'checkpointHolds' | 'forceEndCoolDown'; readonly pick: LeasePick }
  | {
      readonly type: 'expire' | 'checkpoint' | 'clearCheckpoint';
      readonly picks: readonly LeasePick[];
      readonly term: number;
    }
  | { readonly type: 'endWait'; readonly picks: readonly RequestPick[]; readonly term: number }
  | { readonly type: 'endCoolDown'; readonly picks: readonly LeasePick[]; readonly term: number }
  | { readonly type: 'endFreeze'; readonly term: number }
  | { readonly type: 'limits'; readonly change: Partial<ChangeableLimits> }
  | {
      readonly type: 'changeSemaphore';
      readonly number: number;
      readonly action: SemaphoreAction;
      readonly slots: number;
      readonly passed: number;
    }
  | { readonly type: 'noop' | 'raiseVersion' };

const REQUESTS = 32;
/** The requests that are usually shared: five of the eight for d/0, and three for d/1. */
const READERS = [4, 8, 16, 24, 28, 1, 13, 17];
const MIN_HOLD_MS = 80;
const OWNERS = ['', '', 'CN=a', 'CN=b'];
/** The slot counts of d/0 to d/3. The last two are semaphores. */
const SLOTS = [1, 1, 2, 3];
const pool = (size: number): fc.Arbitrary<number> => fc.nat({ max: size - 1 });
// Mostly the same owner, holder and TTL, or most commands would be rejected.
const mostlyZero = (size: number): fc.Arbitrary<number> =>
  fc.oneof({ arbitrary: fc.constant(0), weight: 6 }, { arbitrary: pool(size), weight: 1 });
const passed = fc.oneof({ arbitrary: fc.constant(0), weight: 2 }, { arbitrary: pool(8), weight: 1 });
const leasePick: fc.Arbitrary<LeasePick> = fc.record({
  back: pool(9),
  wrong: fc.oneof(
    { arbitrary: fc.constant('no' as const), weight: 8 },
    { arbitrary: fc.constant('presented' as const), weight: 3 },
    { arbitrary: fc.constantFrom('domain' as const, 'token' as const, 'version' as const, 'base' as const), weight: 1 },
  ),
  passed,
});
const requestPick: fc.Arbitrary<RequestPick> = fc.record({
  among: fc.constantFrom('waiters' as const, 'waiters' as const, 'leases' as const, 'all' as const),
  at: pool(REQUESTS),
  passed,
});
const leasePicks = fc.array(leasePick, { maxLength: 6, size: 'max' });
const owner = mostlyZero(OWNERS.length);
const term = mostlyZero(2);

/** Limits both above and below the current usage. */
const limitsChange: fc.Arbitrary<Partial<ChangeableLimits>> = fc.record(
  {
    queue: pool(5),
    leasesPerPrincipal: fc.integer({ min: 1, max: 8 }),
    waitersPerPrincipal: pool(6),
    prefixes: fc.uniqueArray(
      fc.record({ prefix: fc.constantFrom('d/3', 'd/', 'd/2', '', 'e'), leases: pool(9), waiters: pool(7) }),
      { selector: ({ prefix }) => prefix, maxLength: 3 },
    ),
  },
  { requiredKeys: [] },
);

export const operation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 16,
    arbitrary: fc.record({
      type: fc.constant('acquire' as const),
      otherDomain: mostlyZero(4),
      request: pool(REQUESTS),
      holder: mostlyZero(2),
      ttl: mostlyZero(2),
      otherCoolDown: mostlyZero(2),
      otherSlots: mostlyZero(3),
      otherMode: mostlyZero(2),
      waitMs: fc.constantFrom(0, 60_000, 60_000),
      owner,
      principal: pool(2),
      seenBack: fc.oneof({ arbitrary: fc.constant(0), weight: 4 }, { arbitrary: pool(60), weight: 1 }),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('withdraw' as const),
      otherDomain: mostlyZero(4),
      pick: requestPick,
      owner,
    }),
  },
  { weight: 4, arbitrary: fc.record({ type: fc.constant('release' as const), pick: leasePick, owner }) },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constantFrom('forceRelease', 'checkpointHolds', 'forceEndCoolDown'),
      pick: leasePick,
    }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      type: fc.constantFrom('expire' as const, 'expire' as const, 'checkpoint' as const, 'clearCheckpoint' as const),
      picks: leasePicks,
      term,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('endWait' as const),
      picks: fc.array(requestPick, { maxLength: 4 }),
      term,
    }),
  },
  { weight: 3, arbitrary: fc.record({ type: fc.constant('endCoolDown' as const), picks: leasePicks, term }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('endFreeze' as const), term }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('limits' as const), change: limitsChange }) },
  {
    weight: 3,
    arbitrary: fc.record({
      type: fc.constant('changeSemaphore' as const),
      number: fc.constantFrom(1, 2, 2, 3, 3),
      action: fc.constantFrom('grow', 'shrink', 'delete'),
      slots: fc.integer({ min: 2, max: 5 }),
      passed,
    }),
  },
  { weight: 2, arbitrary: fc.record({ type: fc.constantFrom('noop', 'raiseVersion') }) },
);

/** Resolves `operation` to a command, using the state of `model`. */
export function commandOf(operation: Operation, model: LeaseModel): Command | undefined {
  const atUnixMs = model.revision / 1_000;
  switch (operation.type) {
    case 'noop':
      return undefined;
    case 'raiseVersion':
      // Quotas count differently at the first of these versions, and old logs are still replayed.
      return {
        type: 'raiseVersion',
        version: model.clusterVersion < 5 ? 5 : LATEST_CLUSTER_VERSION,
      };
    case 'acquire':
      return acquireOf(operation, model);
    case 'withdraw': {
      const { pick } = operation;
      const { requestId, name } = requestOf(pick, model);
      const other = operation.otherDomain === 0 ? name : domain(`d/${operation.otherDomain}`);
      const skippedWaiters = skippedWaitersOf(name, pick.passed, model);
      return { type: 'withdraw', domain: other, requestId, owner: ownerOf(operation), skippedWaiters, atUnixMs };
    }
    case 'release': {
      const { domain: of, token, skippedWaiters } = leaseOf(operation.pick, model);
      const heldMs = heldMsOf(operation.pick);
      return { type: 'release', domain: of, token, owner: ownerOf(operation), heldMs, skippedWaiters, atUnixMs };
    }
    case 'forceRelease': {
      const { domain: of, token, skippedWaiters } = leaseOf(operation.pick, model);
      return { type: 'forceRelease', domain: of, token, by: 'ann', note: 'stuck', skippedWaiters, atUnixMs };
    }
    case 'forceEndCoolDown': {
      const [closed] = coolDownOf(operation.pick, model);
      if (closed === undefined) return undefined;
      const { since: token, ...target } = closed;
      return { type: 'forceRelease', coolDown: true, ...target, token, by: 'ann', note: 'stuck', atUnixMs };
    }
    case 'checkpointHolds': {
      const { domain: of, token } = leaseOf(operation.pick, model);
      const holds = [{ domain: of, since: token }, ...coolDownOf(operation.pick, model)];
      return { type: 'checkpointHolds', holds: holds.map((hold) => ({ ...hold, heldMs: heldMsOf(operation.pick) })) };
    }
    case 'expire': {
      const leases = operation.picks.map((one) => ({ ...leaseOf(one, model), heldMs: heldMsOf(one) }));
      return { type: 'expire', term: operation.term, leases, atUnixMs };
    }
    case 'endWait': {
      const waits = operation.picks.map((one) => {
        const { requestId, name } = requestOf(one, model);
        return { requestId, skippedWaiters: skippedWaitersOf(name, one.passed, model) };
      });
      return { type: 'endWait', term: operation.term, waits, atUnixMs };
    }
    case 'endCoolDown': {
      const domains = operation.picks.flatMap((one) => coolDownOf(one, model));
      return { type: 'endCoolDown', term: operation.term, domains, atUnixMs };
    }
    case 'checkpoint':
      return {
        type: 'checkpoint',
        leases: operation.picks.map((one) => ({ ...leaseOf(one, model), leftMs: 100 + one.back })),
      };
    case 'clearCheckpoint':
      return { type: 'clearCheckpoint', leases: operation.picks.map((one) => leaseOf(one, model)) };
    case 'limits':
      return { type: 'limits', change: operation.change, by: 'ann' };
    case 'changeSemaphore': {
      const { type, action } = operation;
      const name = domain(`d/${operation.number}`);
      const slots = action === 'delete' ? 0 : operation.slots;
      return {
        type,
        name,
        action,
        slots,
        by: 'ann',
        skippedWaiters: skippedWaitersOf(name, operation.passed, model),
        atUnixMs,
      };
    }
    case 'endFreeze':
      return { type: 'endFreeze', term: operation.term };
  }
}

function acquireOf(operation: Extract<Operation, { readonly type: 'acquire' }>, model: LeaseModel): Command {
  const { request, otherDomain, otherCoolDown, otherSlots, otherMode, waitMs } = operation;
  const number = (request + otherDomain) % 4;
  // Mostly the same contents for the same request.
  const coolDownMs = request % 3 === 0 ? 50 : 0;
  const exclusive = {
    coolDownMs: coolDownMs + otherCoolDown,
    ...(request % 5 === 0 && { minHoldMs: MIN_HOLD_MS }),
    slots: (SLOTS[number] ?? 1) + otherSlots,
  };
  const reads = READERS.includes(request) === (otherMode === 0);
  return {
    type: 'acquire',
    domain: domain(`d/${number}`),
    requestId: id(request),
    holder: `holder-${operation.holder}`,
    ttlMs: 3_000 + operation.ttl,
    metadata: [['seen', String(operation.seenBack)]],
    ...(reads ? { shared: true, coolDownMs: 0, slots: 1 } : exclusive),
    waitMs,
    seenRevision: Math.max(0, model.revision - operation.seenBack) as Revision,
    atUnixMs: model.revision / 1_000,
    owner: ownerOf(operation),
    principal: `principal-${operation.principal}`,
  };
}

/** The time lies before, at or after the end of a minimum hold. */
function heldMsOf({ back }: LeasePick): number {
  return ((back + 1) * MIN_HOLD_MS) / 4;
}

function ownerOf(operation: { readonly owner: number }): string {
  return OWNERS[operation.owner] ?? '';
}

/** The waiters of `name` whose bits are set, plus an id that is not waiting and must have no effect. */
function skippedWaitersOf(name: Domain, bits: number, model: LeaseModel): RequestId[] {
  if (bits === 0) return [];
  const waiting = model.queue(name).filter((_, at) => (bits & (1 << at)) !== 0);
  return [id(REQUESTS), ...waiting.map(({ requestId }) => requestId)];
}

function requestOf(
  { among, at }: RequestPick,
  model: LeaseModel,
): { readonly requestId: RequestId; readonly name: Domain } {
  const list = among === 'all' ? [] : model[among];
  const found = list[at % Math.max(1, list.length)];
  if (found === undefined) return { requestId: id(at), name: domain(`d/${at % 4}`) };
  return { requestId: found.requestId, name: bare(found.domain) };
}

/** Resolves a pick to the live lease, to the lease as it was granted, or to a wrong reference to it. */
function leaseOf(
  { back, wrong, passed: bits }: LeasePick,
  model: LeaseModel,
): Pick<Lease, 'domain' | 'token' | 'version'> & { readonly skippedWaiters: readonly RequestId[] } {
  const grantedLease = model.everGranted.at(-1 - back);
  if (grantedLease === undefined)
    return { domain: domain('d/0'), token: rev(1 + back), version: 0, skippedWaiters: [] };
  const { domain: of, token, version } = model.live(grantedLease) ?? grantedLease;
  const right = { domain: of, token, version, skippedWaiters: skippedWaitersOf(bare(of), bits, model) };
  switch (wrong) {
    case 'no':
      return right;
    case 'presented':
      return { ...right, domain: presented(grantedLease).domain, token: presented(grantedLease).token };
    case 'domain':
      return { ...right, domain: domain('d/x') };
    case 'token':
      return { ...right, token: (token + 1) as Revision };
    case 'version':
      return { ...right, version: version + 1 };
    case 'base':
      return { ...right, token: rev(-back) };
  }
}

function coolDownOf(
  { back, wrong, passed: bits }: LeasePick,
  model: LeaseModel,
): (Pick<CoolDown, 'domain' | 'since'> & { readonly skippedWaiters: readonly RequestId[] })[] {
  const closed = model.coolDowns[back % Math.max(1, model.coolDowns.length)];
  if (closed === undefined) return [];
  const right = {
    domain: closed.domain,
    since: closed.since,
    skippedWaiters: skippedWaitersOf(bare(closed.domain), bits, model),
  };
  if (wrong === 'domain') return [{ ...right, domain: domain('d/x') }];
  return [wrong === 'no' ? right : { ...right, since: (closed.since + 1) as Revision }];
}

function bare(of: Domain): Domain {
  return domain(of.split('#')[0] ?? '');
}
