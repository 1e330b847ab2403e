/**
 * A digest of the whole state, used to compare members at one revision. It is the sum of the digests of the summary and
 * of each lease, waiter, cool-down, semaphore, schedule and finished request. The sum depends neither on iteration order nor on
 * how a member's snapshots group the records. Members with different hashes at one revision have therefore diverged.
 */
import { FIRST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import { addDigest, digestHex, digestValue } from '../../base/digest.js';
import { LEASE_OPTIONS } from '../../base/lease-options.js';
import { collectNext, createScan } from './hash-scan.js';
import type { HashScan, State } from './state.js';
import type { FinishedRequest, Lease, Schedule, Semaphore, Waiter } from './types.js';

/** The cost of hashing a record, and of each metadata pair and character in it, in about microseconds. */
const RECORD_COST = 6;
const PAIR_COST = 0.2;
const CHARACTER_COST = 0.01;

/**
 * Computes the hash of the revision at the first `next()`, as 16 hex digits. Entries may be applied between the steps.
 * Each step yields its cost. The caller must run it to its end, because the scan stays registered until then.
 */
export function* hashInSteps(state: State): Generator<number, string> {
  let sum = digestValue(summaryFields(state));
  const scan = createScan(state);
  state.scans.push(scan);
  for (;;) {
    const record = takeRecord(scan);
    if (record !== undefined) {
      sum = addDigest(sum, digestValue(record.fields));
      yield record.cost;
    } else if (!collectNext(state, scan)) break;
  }
  state.scans.splice(state.scans.indexOf(scan), 1);
  return digestHex(sum);
}

function takeRecord(scan: HashScan): { readonly fields: readonly unknown[]; readonly cost: number } | undefined {
  const lease = scan.leases.pop();
  if (lease !== undefined) return { fields: leaseFields(lease), cost: costOf(lease) };
  const waiter = scan.waiters.pop();
  if (waiter !== undefined) return { fields: waiterFields(waiter), cost: costOf(waiter) };
  const coolDown = scan.coolDowns.pop();
  if (coolDown !== undefined) {
    const { domain, since, ms, heldMs, principal } = coolDown;
    return { fields: ['coolDown', domain, since, ms, ...present(heldMs, principal)], cost: RECORD_COST };
  }
  const semaphore = scan.semaphores.pop();
  if (semaphore !== undefined) return { fields: semaphoreFields(semaphore), cost: RECORD_COST };
  const schedule = scan.schedules.pop();
  if (schedule !== undefined) return { fields: scheduleFields(schedule), cost: RECORD_COST };
  const request = scan.finished.pop();
  return request === undefined ? undefined : { fields: requestFields(request), cost: RECORD_COST };
}

function costOf({ metadata }: Lease | Waiter): number {
  let cost = RECORD_COST;
  for (const [key, value] of metadata) cost += PAIR_COST + CHARACTER_COST * (key.length + value.length);
  return cost;
}

function summaryFields({
  revision,
  requests,
  grantsFrozen,
  limits,
  clusterVersion,
  access,
}: State): readonly unknown[] {
  const { finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores, prefixes } = limits;
  const quotas = prefixes.map(({ prefix, leases, waiters }) => [prefix, leases, waiters]);
  const numbers = [finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores];
  const fields = ['summary', revision, requests.forgotten, grantsFrozen, numbers, quotas];
  // Members of the first release run only at version 1, and must get the same hash.
  if (clusterVersion === FIRST_CLUSTER_VERSION) return fields;
  const rules = access && [access.rules.digest, access.since, access.sources];
  return [...fields, clusterVersion, ...present(rules)];
}

function leaseFields(lease: Lease): readonly unknown[] {
  const { domain, token, requestId, holder, metadata, ttlMs, coolDownMs, grantedAtUnixMs, owner, principal } = lease;
  const clock = [lease.version, lease.checkpointLeftMs ?? null];
  return [
    'lease',
    domain,
    token,
    requestId,
    holder,
    metadata,
    ttlMs,
    coolDownMs,
    grantedAtUnixMs,
    owner,
    principal,
    clock,
    ...present(...optionsOf(lease), lease.heldMs, lease.sharedToken),
  ];
}

/** A record without the newer fields must have the same hash as on a member of an older release. */
function present(...fields: readonly unknown[]): readonly unknown[] {
  return fields.filter((field) => field !== undefined);
}

function optionsOf(record: Lease | Waiter): readonly unknown[] {
  return LEASE_OPTIONS.map(({ name }) => record[name]);
}

function waiterFields(waiter: Waiter): readonly unknown[] {
  const { domain, queuedAt, requestId, holder, metadata, ttlMs, coolDownMs, slots, waitMs, owner, principal } = waiter;
  const at = [queuedAt, waiter.queuedAtUnixMs];
  return [
    'waiter',
    domain,
    at,
    requestId,
    holder,
    metadata,
    ttlMs,
    coolDownMs,
    slots,
    waitMs,
    owner,
    principal,
    ...present(...optionsOf(waiter)),
  ];
}

function semaphoreFields({ name, slots, principal, minSlots, usedAt }: Semaphore): readonly unknown[] {
  return ['counting', name, slots, principal, ...present(minSlots, usedAt)];
}

function scheduleFields(schedule: Schedule): readonly unknown[] {
  const { domain, terms, earlier, principal, version, isOpen, failures, lastSuccess, lastError, lastSkip } = schedule;
  const times = [schedule.doneUntilUnixMs, schedule.dueAtUnixMs, schedule.steppedAtUnixMs, schedule.triggeredAtUnixMs];
  return [
    'schedule',
    domain,
    terms,
    earlier,
    principal,
    version,
    times,
    isOpen,
    failures,
    lastSuccess,
    lastError,
    lastSkip,
  ];
}

function requestFields(request: FinishedRequest): readonly unknown[] {
  const { requestId, domain, finishedAt, token, reason, by, note, owner, asked } = request;
  const what = asked === undefined ? null : [asked.ttlMs, asked.holder, asked.coolDownMs, asked.slots];
  return ['finished', requestId, domain, finishedAt, token ?? null, reason, by, note, owner, what];
}
