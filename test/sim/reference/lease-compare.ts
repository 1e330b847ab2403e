/** Compares a member's lease state, and the snapshots that it saves, with the model. */
import type { Domain, RequestId } from '../../../src/base/ids.js';
import type { State } from '../../../src/lease/state.js';
import type {
  CoolDown,
  Semaphore,
  FinishedRequest,
  Lease,
  RecordKey,
  StateLimits,
  StateRecord,
  Waiter,
} from '../../../src/lease/types.js';
import type { SnapshotWrite } from '../../../src/replica/types.js';
import type { LeaseModel } from './lease-model.js';
import type { Known, Live, Finished } from './lease-state.js';
import { limitsText } from './limits.js';

/** Compares the parts that changed since the previous comparison, or the whole state if `all` is true. */
export function compareLeases(model: LeaseModel, state: State, all: boolean, fail: (text: string) => void): void {
  compareLimits(model, state.limits, fail);
  if (state.revision !== model.revision) fail(`has its state at revision ${state.revision}, not ${model.revision}`);
  const names = all
    ? new Set([...model.live.keys(), ...model.closed.keys(), ...model.waiting.map(({ domain }) => domain)])
    : new Set([...model.touched, ...model.touchedNames]);
  for (const name of names) compareDomain(model, state, name, fail);
  for (const id of all ? model.ids.keys() : model.touchedIds) {
    const known = state.requests.open.get(id as RequestId) ?? state.requests.finished.byId(id as RequestId);
    const own = model.ids.get(id);
    if (!sameKnown(own, known)) fail(`request ${id} is ${idText(known)} and should be ${idText(own)}`);
  }
  model.touchedIds.clear();
  if (model.touchedNames.size > 0) model.touchedNames.clear();
  if (state.leases.size !== model.live.size) fail(`has ${state.leases.size} live leases, not ${model.live.size}`);
  if (state.coolDowns.size !== model.closed.size) {
    fail(`has ${state.coolDowns.size} domains in cool-down, not ${model.closed.size}`);
  }
  if (state.slots.size !== model.semaphores.size)
    fail(`has ${state.slots.size} semaphores, not ${model.semaphores.size}`);
  if (state.queues.size !== new Set(model.waiting.map(({ domain }) => domain)).size) {
    fail(`has ${state.queues.size} queues, unlike the model`);
  }
  if (state.requests.finished.length !== model.finished.length) {
    fail(`has ${state.requests.finished.length} finished requests, not ${model.finished.length}`);
  }
  if (state.requests.forgotten !== model.forgotten) {
    fail(`has forgotten requests up to revision ${state.requests.forgotten}, not ${model.forgotten}`);
  }
  if (state.clusterVersion !== model.clusterVersion) fail(`has the wrong cluster version ${state.clusterVersion}`);
  if (state.holding !== model.holding) fail(state.holding ? 'still freezes grants' : 'has lost the grant freeze');
}

/** Compares a member's current limits, or those in a snapshot, with the model's. */
export function compareLimits(model: LeaseModel, limits: StateLimits, fail: (text: string) => void): void {
  if (limits === model.limits) return;
  const has = limitsText(limits);
  const wanted = limitsText(model.limits);
  if (has !== wanted) fail(`has the limits ${has}, not ${wanted}`);
}

/** Compares a domain's lease, queue order, cool-down and slot count. */
function compareDomain(model: LeaseModel, state: State, name: string, fail: (text: string) => void): void {
  const domain = name as Domain;
  const lease = state.leases.get(domain);
  const live = model.live.get(name);
  if (!sameLease(live, lease)) fail(`${name} is ${leaseText(lease)} and should be ${leaseText(live)}`);
  const queue = (state.queues.get(domain) ?? []).map(({ requestId }) => requestId).join(', ');
  const own = model
    .queueOf(name)
    .map(({ requestId }) => requestId)
    .join(', ');
  if (queue !== own) fail(`${name} has the queue ${queue}, not ${own}`);
  const closed = state.coolDowns.get(domain);
  if (!sameCoolDown(model.closed.get(name), closed))
    fail(`${name} has ${closed === undefined ? 'no cool-down' : 'a wrong cool-down'}`);
  const semaphore = state.slots.get(domain)?.semaphore;
  if (!sameSemaphore(model.semaphores.get(name), semaphore)) fail(`${name} has ${semaphore?.slots ?? 'no'} slots`);
}

/** The on-disk table that a member's incremental snapshots build up. It has finished requests up to `revision`. */
export interface Table {
  /** The kind and key of each record, except for finished requests. */
  readonly records: Set<string>;
  /** The domains and slots that changed since the previous snapshot. */
  readonly changed: Set<string>;
  revision: number;
}

/** Returns the kind and key of each record of a state, except for finished requests. */
export function recordsOf(model: LeaseModel): Set<string> {
  return new Set([
    ...[...model.live.keys()].map((domain) => `domain ${domain}`),
    ...[...model.closed.keys()].map((domain) => `coolDown ${domain}`),
    ...[...model.semaphores.keys()].map((name) => `semaphore ${name}`),
    ...model.waiting.map(({ queuedAt }) => `waiter ${queuedAt}`),
  ]);
}

/** Checks that a snapshot has every change since the previous one, so that the table equals the state at its index. */
export function checkSnapshot(
  model: LeaseModel,
  table: Table,
  { changes }: SnapshotWrite,
  fail: (text: string) => void,
): void {
  const { summary, put, remove } = changes;
  if (summary.forgotten !== model.forgotten || summary.holding !== model.holding)
    fail('a snapshot has a wrong summary');
  if ((summary.clusterVersion ?? 1) !== model.clusterVersion || (summary.skipped ?? 0) !== model.skipped)
    fail('a snapshot has a wrong cluster version or a wrong number of skipped revisions');
  compareLimits(model, summary.limits, fail);
  const finished = new Set<Known>();
  const fresh = new Set<string>();
  for (const record of put) {
    if (record.type === 'finished') {
      for (const request of record.requests) {
        const own = model.ids.get(request.requestId);
        if (own === undefined || !sameKnown(own, request)) fail(`a snapshot has a wrong end of ${request.requestId}`);
        else finished.add(own);
      }
      continue;
    }
    const key = keyOf(record);
    table.records.add(key);
    fresh.add(key);
    if (!sameRecord(model, record)) fail(`a snapshot has a wrong record for ${key}`);
  }
  for (const key of remove) if (key.type !== 'finished') table.records.delete(keyOf(key));
  for (const domain of table.changed) {
    for (const [kind, own] of [
      ['domain', model.live],
      ['coolDown', model.closed],
    ] as const) {
      if (own.has(domain) && !fresh.has(`${kind} ${domain}`)) fail(`a snapshot lacks the changed ${kind} ${domain}`);
    }
  }
  const wanted = recordsOf(model);
  for (const key of table.records) if (!wanted.has(key)) fail(`the table has an obsolete record for ${key}`);
  for (const key of wanted) if (!table.records.has(key)) fail(`the table lacks ${key}`);
  for (const request of model.finished) {
    if (request.finishedAt > table.revision && !finished.has(request))
      fail(`a snapshot lacks the end of ${request.requestId}`);
  }
  table.changed.clear();
  table.revision = model.revision;
}

function keyOf(key: Exclude<StateRecord | RecordKey, { readonly type: 'finished' }>): string {
  return key.type === 'waiter' ? `waiter ${key.queuedAt}` : `${key.type} ${key.domain}`;
}

function sameRecord(model: LeaseModel, record: Exclude<StateRecord, { readonly type: 'finished' }>): boolean {
  switch (record.type) {
    case 'domain':
      return sameLease(model.live.get(record.domain), record.lease);
    case 'coolDown':
      return sameCoolDown(model.closed.get(record.domain), record.coolDown);
    case 'semaphore':
      return sameSemaphore(model.semaphores.get(record.domain), record.semaphore);
    case 'waiter':
      return sameKnown(model.ids.get(record.waiter.requestId), record.waiter);
  }
}

function sameSemaphore(own: Semaphore | undefined, other: Semaphore | undefined): boolean {
  const sameSize = own?.slots === other?.slots && own?.minSlots === other?.minSlots;
  return own?.name === other?.name && sameSize && own?.principal === other?.principal;
}

function sameCoolDown(own: CoolDown | undefined, other: CoolDown | undefined): boolean {
  return (
    own?.since === other?.since &&
    own?.ms === other?.ms &&
    own?.heldMs === other?.heldMs &&
    own?.principal === other?.principal &&
    own?.domain === other?.domain
  );
}

/** A member maps a holder's request id to its domain, and other ids to their waiter or finished request. */
function sameKnown(own: Known | undefined, known: string | Waiter | FinishedRequest | undefined): boolean {
  if (own === undefined || known === undefined) return own === known;
  if ('version' in own) return known === own.domain;
  if (typeof known === 'string') return false;
  if ('finishedAt' in own) return 'finishedAt' in known && sameFinished(own, known);
  return !('finishedAt' in known) && sameWaiter(own, known);
}

function sameWaiter(own: Waiter, other: Waiter): boolean {
  return (
    sameRequest(own, other) &&
    own.queuedAt === other.queuedAt &&
    own.slots === other.slots &&
    own.waitMs === other.waitMs &&
    own.queuedAtUnixMs === other.queuedAtUnixMs
  );
}

function sameRequest(own: Waiter | Live, other: Waiter | Lease): boolean {
  return (
    own.domain === other.domain &&
    own.requestId === other.requestId &&
    own.holder === other.holder &&
    own.ttlMs === other.ttlMs &&
    own.coolDownMs === other.coolDownMs &&
    own.minHoldMs === other.minHoldMs &&
    own.owner === other.owner &&
    own.principal === other.principal &&
    sameMetadata(own.metadata, other.metadata)
  );
}

/** Whether both have the same pairs in the same order. */
export function sameMetadata(own: Lease['metadata'], other: Lease['metadata']): boolean {
  return own.length === other.length && own.every((pair, at) => pair[0] === other[at]?.[0] && pair[1] === other[at][1]);
}

function sameLease(own: Live | undefined, lease: Lease | undefined): boolean {
  if (own === undefined || lease === undefined) return own === lease;
  return (
    sameRequest(own, lease) &&
    own.token === lease.token &&
    own.grantedAtUnixMs === lease.grantedAtUnixMs &&
    own.version === lease.version &&
    own.heldMs === lease.heldMs &&
    own.leftMs === lease.checkpointLeftMs
  );
}

function sameFinished(own: Finished, request: FinishedRequest): boolean {
  return (
    own.requestId === request.requestId &&
    own.domain === request.domain &&
    own.finishedAt === request.finishedAt &&
    own.token === request.token &&
    own.reason === request.reason &&
    own.by === request.by &&
    own.note === request.note &&
    own.owner === request.owner &&
    own.asked?.ttlMs === request.asked?.ttlMs &&
    own.asked?.holder === request.asked?.holder &&
    own.asked?.coolDownMs === request.asked?.coolDownMs &&
    own.asked?.slots === request.asked?.slots
  );
}

function leaseText(lease: Live | Lease | undefined): string {
  if (lease === undefined) return 'free';
  const left = 'leftMs' in lease ? lease.leftMs : lease.checkpointLeftMs;
  return `held by token ${lease.token} of ${lease.requestId}, version ${lease.version}, ${left ?? 'no'} ms left`;
}

function idText(known: string | Known | undefined): string {
  if (known === undefined) return 'unknown';
  if (typeof known === 'string') return `live in ${known}`;
  if ('version' in known) return `live in ${known.domain}`;
  return 'finishedAt' in known
    ? `finished at ${known.finishedAt} (${known.reason})`
    : `waiting since ${known.queuedAt}`;
}
