/** Builds the state from its records, at startup or from a received snapshot. Inconsistent records are rejected. */
import { FIRST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import { StringMap } from '../../base/collections/string-map.js';
import { leasedDomainProblem, MAX_SLOTS, nameOf, prefixProblem, slotOf } from '../../base/domain.js';
import { type Numbering, type Revision, ZERO_REVISION } from '../../base/revision.js';
import { createFifo, push } from '../../base/collections/fifo.js';
import { MIN_SLOTS } from '../../base/semaphores.js';
import { runToEnd, type Steps } from '../../base/steps.js';
import { coolDownFootprint, requestFootprint, scheduleFootprint, semaphoreFootprint } from './footprint.js';
import { Forgettable } from './forgettable.js';
import { NameIndex } from './name-index.js';
import { enqueue } from './queue.js';
import { count, countCoolDown, countSchedule, countSemaphore, createCounts } from './quotas.js';
import { createRequests, isKnown, markHolding, markFinished, markWaiting } from './requests.js';
import { addShare } from './shares.js';
import { recordBytes } from './size.js';
import { accepts, createSlots, isIdle, setTaken } from './slots.js';
import type { State } from './state.js';
import type {
  CoolDown,
  Schedule,
  Semaphore,
  FinishedRequest,
  Lease,
  StateLimits,
  StateRecord,
  StateSummary,
  Waiter,
} from './types.js';

/** The records of a state contradict each other or the summary: the table is damaged, or mixed from two states. */
export class CorruptState extends Error {
  override readonly name = 'CorruptState';
  constructor(problem: string) {
    super(
      `the state table is corrupt: ${problem}; do not start this member on it, replace the member's data directory`,
    );
  }
}

/** The cost of sorting one record by kind, and of loading it, in approximate microseconds. */
const SORT_COST = 0.5;
const LOAD_COST = 5;

/** The records of one state, by kind. */
interface Sorted {
  readonly leases: Extract<StateRecord, { type: 'domain' }>[];
  readonly waiters: (readonly [key: Revision, waiter: Waiter])[];
  readonly coolDowns: (readonly [key: string, coolDown: CoolDown])[];
  readonly semaphore: (readonly [key: string, semaphore: Semaphore])[];
  readonly finished: FinishedRequest[];
  readonly batches: Revision[];
}

/**
 * Builds the state at `appliedRevision` from `summary` and `records`, which may come in any order. Finished requests at
 * or below `summary.forgotten` are discarded. Every member then knows the same request ids, however its snapshots
 * grouped them.
 *
 * Throws {@link CorruptState} if the records are inconsistent.
 */
export function createState(
  summary: StateSummary,
  numbering: Numbering,
  appliedRevision: Revision,
  records: Iterable<StateRecord>,
): State {
  return runToEnd(loadInSteps(summary, numbering, appliedRevision, records));
}

/** Does what {@link createState} does, in steps. Each step yields its cost, in about microseconds. */
export function* loadInSteps(
  summary: StateSummary,
  numbering: Numbering,
  appliedRevision: Revision,
  records: Iterable<StateRecord>,
): Steps<State> {
  const { limits, forgotten, grantsFrozen, clusterVersion = FIRST_CLUSTER_VERSION, skipped = 0 } = summary;
  checkLimits(limits);
  check(
    appliedRevision >= numbering.base,
    () => `its revision ${appliedRevision} is below the incarnation's base ${numbering.base}`,
  );
  check(
    forgotten <= appliedRevision,
    () => `requests are evicted up to revision ${forgotten}, above the applied revision ${appliedRevision}`,
  );
  const state: State = {
    revision: appliedRevision,
    numbering,
    skipped,
    clusterVersion,
    limits,
    access: summary.access,
    grantsFrozen,
    leases: new StringMap(),
    queues: new Map(),
    coolDowns: new StringMap(),
    slots: new Map(),
    forgettable: new Forgettable(),
    schedules: new Map(),
    scheduleNames: new NameIndex(),
    shared: new Map(),
    names: new NameIndex(),
    requests: createRequests(forgotten),
    counts: createCounts(limits),
    changes: {
      takenAt: appliedRevision,
      dirty: { domain: new Map(), waiter: new Map(), coolDown: new Map(), semaphore: new Map(), schedule: new Map() },
      batches: createFifo(),
      outdated: [],
      bytes: 0,
    },
    footprint: 0,
    scans: [],
  };
  const sorted = yield* sort(state, records);
  // Slots are checked against their semaphores, so semaphores are loaded first.
  for (const [key, semaphore] of sorted.semaphore) {
    loadSemaphore(state, key, semaphore);
    yield LOAD_COST;
  }
  for (const { domain: key, lease } of sorted.leases) {
    loadLease(state, key, lease);
    yield LOAD_COST;
  }
  for (const [key, coolDown] of sorted.coolDowns) {
    loadCoolDown(state, key, coolDown);
    yield LOAD_COST;
  }
  yield* loadWaiters(state, sorted.waiters);
  for (const table of state.slots.values()) {
    if (isIdle(state, table)) state.forgettable.markIdle(table.semaphore);
    yield LOAD_COST;
  }
  loadBatches(state, sorted.batches);
  yield* loadFinished(state, sorted.finished);
  return state;
}

function checkLimits(limits: StateLimits): void {
  const { finishedRequests, queue, leasesPerPrincipal, waitersPerPrincipal, semaphores, prefixes } = limits;
  check(
    Number.isSafeInteger(finishedRequests) && finishedRequests >= 1,
    () => `its limit of finished requests is ${finishedRequests}; the minimum is 1`,
  );
  const numbers = { queue, leasesPerPrincipal, waitersPerPrincipal, semaphores };
  for (const [name, limit] of Object.entries(numbers)) {
    check(Number.isSafeInteger(limit) && limit >= 0, () => `its limit ${name} is ${limit}`);
  }
  for (const { prefix, ...quota } of prefixes) {
    const problem = prefixProblem(prefix);
    check(problem === undefined, () => `the quota prefix ${prefix} ${problem ?? ''}`);
    for (const [name, limit] of Object.entries(quota)) {
      check(Number.isSafeInteger(limit) && limit >= 0, () => `its limit of ${name} for prefix ${prefix} is ${limit}`);
    }
  }
  check(
    new Set(prefixes.map(({ prefix }) => prefix)).size === prefixes.length,
    () => 'two quotas have the same prefix',
  );
}

function* sort(state: State, records: Iterable<StateRecord>): Generator<number, Sorted> {
  const sorted: Sorted = { leases: [], waiters: [], coolDowns: [], semaphore: [], finished: [], batches: [] };
  for (const record of records) {
    switch (record.type) {
      case 'domain':
        sorted.leases.push(record);
        break;
      case 'waiter':
        sorted.waiters.push([record.queuedAt, record.waiter]);
        break;
      case 'coolDown':
        sorted.coolDowns.push([record.domain, record.coolDown]);
        break;
      case 'semaphore':
        sorted.semaphore.push([record.domain, record.semaphore]);
        break;
      case 'schedule':
        loadSchedule(state, record.domain, record.schedule);
        break;
      case 'finished':
        loadBatch(state, record.lastRevision, record.requests, sorted.finished);
        sorted.batches.push(record.lastRevision);
    }
    yield SORT_COST;
  }
  return sorted;
}

function loadSemaphore(state: State, key: string, semaphore: Semaphore): void {
  const { name, slots, minSlots } = semaphore;
  check(name === key, () => `the record of semaphore ${key} holds semaphore ${name}`);
  check(slotOf(name) === undefined, () => `semaphore ${name} has the name of a slot`);
  check(!state.slots.has(name), () => `there are two records of semaphore ${name}`);
  check(
    Number.isInteger(slots) && slots >= MIN_SLOTS && slots <= MAX_SLOTS,
    () => `semaphore ${name} has ${slots} slots`,
  );
  check(
    minSlots === undefined || (minSlots >= MIN_SLOTS && minSlots < slots),
    () => `semaphore ${name} has ${slots} slots, and grew from ${minSlots ?? 0}`,
  );
  state.slots.set(name, createSlots(semaphore));
  countSemaphore(state, semaphore, 1);
  state.forgettable.add(semaphore);
  state.footprint += semaphoreFootprint(semaphore);
}

function loadSchedule(state: State, key: string, schedule: Schedule): void {
  const { domain, dueAtUnixMs, doneUntilUnixMs, isOpen } = schedule;
  check(domain === key, () => `the record of schedule ${key} holds schedule ${domain}`);
  check(!state.schedules.has(domain), () => `there are two records of schedule ${domain}`);
  check(
    dueAtUnixMs === 0 ? !isOpen : dueAtUnixMs > doneUntilUnixMs,
    () => `schedule ${domain} has the run ${dueAtUnixMs}, but is done until ${doneUntilUnixMs}`,
  );
  state.schedules.set(domain, schedule);
  state.scheduleNames.addSorted(domain);
  countSchedule(state, schedule, 1);
  state.footprint += scheduleFootprint(schedule);
}

function loadLease(state: State, key: string, lease: Lease): void {
  const { domain, token, requestId } = lease;
  check(domain === key, () => `the record of domain ${key} holds a lease of ${domain}`);
  check(!state.leases.has(domain), () => `there are two records of domain ${domain}`);
  if (lease.shared || lease.sharedToken !== undefined) loadShare(state, lease);
  else checkDomain(state, domain);
  checkRevision(state, token, () => `domain ${domain} is held by token ${token}`);
  check(!isKnown(state.requests, requestId), () => `request ${requestId} holds two domains, including ${domain}`);
  check(
    lease.schedule === undefined || state.schedules.get(domain)?.isOpen === true,
    () => `the lease of ${domain} names a schedule that has no open run`,
  );
  state.leases.set(domain, lease);
  markHolding(state.requests, requestId, domain);
  if (!lease.shared) setTaken(state, domain, true);
  count(state, 'leases', lease, 1);
  state.names.addSorted(domain);
  state.footprint += requestFootprint(lease);
}

function loadShare(state: State, lease: Lease): void {
  const { domain, token, shared = false, sharedToken = ZERO_REVISION } = lease;
  const name = nameOf(domain);
  const isNumbered = name !== domain && leasedDomainProblem(domain) === undefined;
  check(shared && isNumbered && sharedToken <= token, () => `the lease of ${domain} is not a valid share`);
  checkRevision(state, sharedToken, () => `domain ${name} is shared under token ${sharedToken}`);
  check(!state.leases.has(name) && !state.slots.has(name), () => `shared domain ${name} has another use too`);
  check((state.shared.get(name)?.token ?? sharedToken) === sharedToken, () => `the shares of ${name} have two tokens`);
  addShare(state, lease);
  state.names.addSorted(name);
}

function loadCoolDown(state: State, key: string, coolDown: CoolDown): void {
  const { domain, since } = coolDown;
  check(domain === key, () => `the record of domain ${key} holds a cool-down of ${domain}`);
  check(!state.coolDowns.has(domain), () => `there are two cool-downs of domain ${domain}`);
  check(!state.leases.has(domain), () => `domain ${domain} has both a lease and a cool-down`);
  checkDomain(state, domain);
  checkRevision(state, since, () => `the cool-down of ${domain} began at ${since}`);
  state.coolDowns.set(domain, coolDown);
  countCoolDown(state, coolDown, 1);
  state.names.addSorted(domain);
  state.footprint += coolDownFootprint(coolDown);
  setTaken(state, domain, true);
}

/** A slot must belong to a semaphore that has that many slots. Any other domain must not be a semaphore's name. */
function checkDomain(state: State, domain: Lease['domain']): void {
  check(!state.shared.has(domain), () => `shared domain ${domain} has another use too`);
  const slot = slotOf(domain);
  if (slot === undefined) check(!state.slots.has(domain), () => `semaphore ${domain} is used as an exclusive domain`);
  else {
    const slots = state.slots.get(slot.name)?.semaphore.slots ?? 0;
    check(
      leasedDomainProblem(domain) === undefined && slot.number < slots,
      () => `${domain} is not a slot of a semaphore`,
    );
  }
}

function* loadWaiters(state: State, waiters: Sorted['waiters'][number][]): Generator<number, void> {
  waiters.sort(([left], [right]) => left - right);
  for (const [position, [key, waiter]] of waiters.entries()) {
    const { domain, queuedAt, requestId, slots } = waiter;
    check(queuedAt === key, () => `the waiter record ${key} holds a waiter queued at ${queuedAt}`);
    check(key !== waiters[position - 1]?.[0], () => `there are two waiters queued at ${key}`);
    checkRevision(state, queuedAt, () => `request ${requestId} was queued at ${queuedAt}`);
    check(!isKnown(state.requests, requestId), () => `waiting request ${requestId} appears twice`);
    const semaphore = state.slots.get(domain)?.semaphore;
    check(
      slotOf(domain) === undefined && (semaphore === undefined ? slots === 1 : accepts(semaphore, slots)),
      () => `request ${requestId} waits for one of ${slots} slots of ${domain}, which has a different slot count`,
    );
    check(
      waiter.schedule === undefined || state.schedules.has(domain),
      () => `request ${requestId} waits for a run of ${domain}, which has no schedule`,
    );
    markWaiting(state.requests, waiter);
    const queue = state.queues.get(domain);
    if (queue === undefined) state.queues.set(domain, [waiter]);
    else enqueue(queue, waiter);
    count(state, 'waiters', waiter, 1);
    state.names.addSorted(domain);
    state.footprint += requestFootprint(waiter);
    yield LOAD_COST;
  }
}

/** Checks one `finished` record and adds its requests that are not evicted to `into`. */
function loadBatch(
  state: State,
  lastRevision: Revision,
  requests: readonly FinishedRequest[],
  into: FinishedRequest[],
): void {
  let last = 0;
  for (const request of requests) {
    if (request.finishedAt > last) last = request.finishedAt;
    if (request.finishedAt > state.requests.forgotten) into.push(request);
  }
  check(last === lastRevision, () => `the record of requests finished up to ${lastRevision} ends at ${last}`);
}

function loadBatches(state: State, keys: Revision[]): void {
  keys.sort((left, right) => left - right);
  for (const [position, key] of keys.entries()) {
    check(key !== keys[position - 1], () => `there are two records of requests finished up to ${key}`);
    if (key > state.requests.forgotten) push(state.changes.batches, key);
    else {
      state.changes.outdated.push(key);
      state.changes.bytes += recordBytes.batchKey;
    }
  }
}

function* loadFinished(state: State, requests: FinishedRequest[]): Generator<number, void> {
  // The order within one revision does not matter: those requests are evicted together.
  requests.sort((left, right) => left.finishedAt - right.finishedAt);
  for (const request of requests) {
    const { requestId, domain, finishedAt, token } = request;
    // `finishedAt` is not checked against the base: a request may have finished in an earlier incarnation.
    check(
      finishedAt <= state.revision,
      () => `request ${requestId} finished at ${finishedAt}, above the applied revision ${state.revision}`,
    );
    check(!isKnown(state.requests, requestId), () => `finished request ${requestId} appears twice`);
    if (token !== undefined) {
      check(token < finishedAt, () => `request ${requestId} finished at ${finishedAt}, not after its token ${token}`);
      check(
        state.leases.get(domain)?.token !== token && state.requests.finished.leaseEndedAt(domain, token) === undefined,
        () => `token ${token} of ${domain} was granted twice, once to request ${requestId}`,
      );
    }
    markFinished(state.requests, request);
    yield LOAD_COST;
  }
}

/** Checks that `revision` is above the base and not above the applied revision. `what` begins the error message. */
function checkRevision(state: State, revision: Revision, what: () => string): void {
  check(revision > state.numbering.base, () => `${what()}, not above the incarnation's base ${state.numbering.base}`);
  check(revision <= state.revision, () => `${what()}, above the applied revision ${state.revision}`);
}

function check(condition: boolean, problem: () => string): void {
  if (!condition) throw new CorruptState(problem());
}
