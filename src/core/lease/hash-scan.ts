/**
 * Collects the records of one revision in small steps, while later entries are applied. The scan walks the sorted
 * names. Before an entry changes a name that the scan has not reached, {@link beforeChange} collects that name early.
 * Records are immutable, so a reference keeps the old value.
 */
import type { Domain } from '../../base/ids.js';
import { namesFrom } from './names.js';
import type { HashScan, State } from './state.js';

/** The number of names that one step reads from the sorted list. */
const NAMES_PER_READ = 64;

/**
 * Begins a scan of the current revision. Semaphores, schedules and finished requests have small limits, so they are copied at
 * once.
 */
export function createScan(state: State): HashScan {
  return {
    cursor: '',
    early: new Set(),
    leases: [],
    waiters: [],
    coolDowns: [],
    semaphores: Array.from(state.slots.values(), ({ semaphore }) => semaphore),
    schedules: [...state.schedules.values()],
    finished: state.requests.finished.slice(0),
  };
}

/** Collects the next few names. Returns false when none is left. */
export function collectNext(state: State, scan: HashScan): boolean {
  const names = namesFrom(state.names.sorted(), '', scan.cursor, NAMES_PER_READ);
  for (const name of names) {
    if (!scan.early.delete(name)) collect(state, scan, name);
    scan.cursor = name;
  }
  return names.length > 0;
}

/** Must be called before the lease, the queue or the cool-down of `name` changes. */
export function beforeChange(state: State, name: Domain): void {
  for (const scan of state.scans) {
    if (name <= scan.cursor || scan.early.has(name)) continue;
    scan.early.add(name);
    collect(state, scan, name);
  }
}

function collect(state: State, scan: HashScan, name: Domain): void {
  const lease = state.leases.get(name);
  if (lease !== undefined) scan.leases.push(lease);
  const coolDown = state.coolDowns.get(name);
  if (coolDown !== undefined) scan.coolDowns.push(coolDown);
  for (const waiter of state.queues.get(name) ?? []) scan.waiters.push(waiter);
}
