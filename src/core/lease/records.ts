/**
 * Converts the state to records for the state table. Each lease, waiter, cool-down, semaphore and schedule is one record. The
 * requests that finished between two snapshots share one record, which is removed once all of them are evicted.
 *
 * All objects in a record are immutable. A snapshot therefore shares them with the state and still describes exactly
 * one revision, however long its write waits. If later changes leaked into it, replaying the log would diverge.
 */
import { assert } from '../../base/assert.js';
import type { Revision } from '../../base/revision.js';
import { at, push } from '../../base/collections/fifo.js';
import type { FinishedRequests } from './finished.js';
import { type State, summaryOf } from './state.js';
import type {
  CoolDown,
  FinishedRequest,
  Lease,
  RecordKey,
  Schedule,
  Semaphore,
  StateChanges,
  StateRecord,
  Waiter,
} from './types.js';

/** The number of requests in one record of {@link allRecords}, unless more finished at one revision. */
const REQUESTS_PER_RECORD = 1_000;

/**
 * Returns the changes since the last call, or since the state was created, and resets the change log. The caller must
 * write all changes to the state table, in the order in which it took them.
 */
export function takeChanges(state: State): StateChanges {
  const { changes, requests } = state;
  const put: StateRecord[] = [];
  const remove: RecordKey[] = [];
  const { dirty } = changes;
  for (const [domain, { stored }] of dirty.domain) {
    const lease = state.leases.get(domain);
    if (lease !== undefined) put.push({ type: 'domain', domain, lease });
    else if (stored) remove.push({ type: 'domain', domain });
  }
  for (const [domain, { stored }] of dirty.coolDown) {
    const coolDown = state.coolDowns.get(domain);
    if (coolDown !== undefined) put.push({ type: 'coolDown', domain, coolDown });
    else if (stored) remove.push({ type: 'coolDown', domain });
  }
  for (const [domain, { stored }] of dirty.semaphore) {
    const semaphore = state.slots.get(domain)?.semaphore;
    if (semaphore !== undefined) put.push({ type: 'semaphore', domain, semaphore });
    else if (stored) remove.push({ type: 'semaphore', domain });
  }
  for (const [domain, { stored }] of dirty.schedule) {
    const schedule = state.schedules.get(domain);
    if (schedule !== undefined) put.push({ type: 'schedule', domain, schedule });
    else if (stored) remove.push({ type: 'schedule', domain });
  }
  for (const [waiter, { stored }] of dirty.waiter) {
    const { queuedAt } = waiter;
    if (state.requests.open.get(waiter.requestId) === waiter) put.push({ type: 'waiter', queuedAt, waiter });
    else if (stored) remove.push({ type: 'waiter', queuedAt });
  }
  const batch = finishedAbove(requests.finished, changes.takenAt);
  const last = batch.at(-1);
  if (last !== undefined) {
    put.push({ type: 'finished', lastRevision: last.finishedAt, requests: batch });
    push(changes.batches, last.finishedAt);
  }
  for (const lastRevision of changes.outdated) remove.push({ type: 'finished', lastRevision });
  for (const map of Object.values(dirty)) map.clear();
  changes.outdated = [];
  changes.bytes = 0;
  changes.takenAt = state.revision;
  return { summary: summaryOf(state), put, remove };
}

/** Estimates the size of the changes that {@link takeChanges} would return, in bytes; 0 if there are none. */
export function changedBytes(state: State): number {
  return state.changes.bytes;
}

/**
 * Returns the whole state as records, for copying a state that has no table. Finished requests are grouped by count.
 */
export function* allRecords(state: State): Iterable<StateRecord> {
  yield* openRecords(openItems(state));
  let requests: FinishedRequest[] = [];
  for (const request of state.requests.finished.slice(0)) {
    const last = requests.at(-1);
    // The key is a revision, so the requests of one revision stay in one record.
    if (last !== undefined && requests.length >= REQUESTS_PER_RECORD && last.finishedAt !== request.finishedAt) {
      yield { type: 'finished', lastRevision: last.finishedAt, requests };
      requests = [];
    }
    requests.push(request);
  }
  const last = requests.at(-1);
  if (last !== undefined) yield { type: 'finished', lastRevision: last.finishedAt, requests };
}

/**
 * Returns the records of the state table, right after {@link takeChanges}. Later changes of the state do not affect the
 * result. Finished requests come first, and are grouped as they were saved, because later changes remove those records by
 * their keys.
 */
export function savedRecords(state: State): Iterable<StateRecord> {
  const batches = savedBatches(state);
  const open = openItems(state);
  return {
    *[Symbol.iterator]() {
      yield* batches;
      yield* openRecords(open);
    },
  };
}

function savedBatches(state: State): StateRecord[] {
  const finished = state.requests.finished.slice(0);
  const batches: StateRecord[] = [];
  for (let from = 0; from < finished.length;) {
    const lastRevision = at(state.changes.batches, batches.length);
    assert(lastRevision !== undefined, 'the state has finished requests that no snapshot has taken');
    let to = from;
    while ((finished[to]?.finishedAt ?? Infinity) <= lastRevision) to++;
    batches.push({ type: 'finished', lastRevision, requests: finished.slice(from, to) });
    from = to;
  }
  return batches;
}

/** Everything in a state but its finished requests. */
interface OpenItems {
  readonly semaphores: readonly Semaphore[];
  readonly schedules: readonly Schedule[];
  readonly leases: readonly Lease[];
  readonly coolDowns: readonly CoolDown[];
  readonly waiters: readonly Waiter[];
}

/** Copies only references. Creating a million records in one step would block the node for an election timeout. */
function openItems({ slots, schedules, leases, coolDowns, queues }: State): OpenItems {
  return {
    semaphores: Array.from(slots.values(), ({ semaphore }) => semaphore),
    schedules: [...schedules.values()],
    leases: leases.copyValues(),
    coolDowns: coolDowns.copyValues(),
    waiters: [...queues.values()].flat(),
  };
}

function* openRecords({ semaphores, schedules, leases, coolDowns, waiters }: OpenItems): Iterable<StateRecord> {
  for (const semaphore of semaphores) yield { type: 'semaphore', domain: semaphore.name, semaphore };
  for (const schedule of schedules) yield { type: 'schedule', domain: schedule.domain, schedule };
  for (const lease of leases) yield { type: 'domain', domain: lease.domain, lease };
  for (const coolDown of coolDowns) yield { type: 'coolDown', domain: coolDown.domain, coolDown };
  for (const waiter of waiters) yield { type: 'waiter', queuedAt: waiter.queuedAt, waiter };
}

function finishedAbove(finished: FinishedRequests, revision: Revision): FinishedRequest[] {
  let position = finished.length;
  while ((finished.finishedAt(position - 1) ?? 0) > revision) position -= 1;
  return finished.slice(position);
}
