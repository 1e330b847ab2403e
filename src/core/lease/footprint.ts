/**
 * Upper estimates of the heap that the state's records take on a node, in bytes. They include every index that refers
 * to a record: the state's maps, the storage checksum and the leader's timers. `test/suites/end-to-end/limits/memory.full.load.test.ts` compares
 * them with a real heap.
 */
import type { Metadata } from '../../base/api.js';
import type { CoolDown, Schedule, Semaphore, Lease } from './types.js';
import { scheduleCharacters, termsCharacters } from './size.js';

/** One lease or waiter, without the characters of its strings. */
const OBJECT_BYTES = 240;
/** Its entries in all indexes. */
const INDEX_BYTES = 560;
/** What a share adds if it is the only one: its number, and the index and the name of its domain. */
const SHARE_BYTES = 800;
/** What a lease adds if it is the only one of its lifeline: the id, and the leader's index and record. */
const LIFELINE_BYTES = 1_000;
const COOL_DOWN_BYTES = 500;
const SEMAPHORE_BYTES = 500;
/** A schedule with two terms, three ends of runs and the leader's timer, without the characters of its strings. */
const SCHEDULE_BYTES = 1_200;
/** What a request adds that names a schedule. */
const TERMS_BYTES = 100;
/** What a forgettable semaphore adds while it is idle: its sort key without the name, and three index entries. */
const IDLE_KEY_BYTES = 130;
/** An array and two strings. 4 KiB of metadata can be over 2 000 pairs. */
const PAIR_BYTES = 128;
/** One character outside Latin-1 makes V8 store the whole string with two bytes a character. */
const CHARACTER_BYTES = 2;

/** The fields that decide the size of a lease, of a waiter, or of the acquire that creates one. */
export type RequestFields = Pick<
  Lease,
  'domain' | 'requestId' | 'holder' | 'metadata' | 'owner' | 'principal' | 'shared' | 'lifelineId' | 'schedule'
>;

/** A lease or a waiter in the state. */
export function requestFootprint({
  domain,
  requestId,
  holder,
  metadata,
  owner,
  principal,
  shared,
  lifelineId,
  schedule,
}: RequestFields): number {
  const characters = domain.length + holder.length + owner.length + principal.length;
  const fixed = OBJECT_BYTES + INDEX_BYTES + (shared ? SHARE_BYTES : 0) + (lifelineId ? LIFELINE_BYTES : 0);
  const termsBytes = schedule === undefined ? 0 : TERMS_BYTES + CHARACTER_BYTES * termsCharacters(schedule);
  return fixed + termsBytes + requestId.length + CHARACTER_BYTES * characters + metadataFootprint(metadata);
}

/** The metadata of a lease, a waiter or a call. */
export function metadataFootprint(metadata: Metadata): number {
  let bytes = 0;
  for (const [key, value] of metadata) bytes += PAIR_BYTES + CHARACTER_BYTES * (key.length + value.length);
  return bytes;
}

/** A cool-down. It is smaller than the lease that it follows, so an expiry never raises the total. */
export function coolDownFootprint({ domain, principal = '' }: CoolDown): number {
  return COOL_DOWN_BYTES + CHARACTER_BYTES * (domain.length + principal.length);
}

/** A semaphore with its table of slots. */
export function semaphoreFootprint({ name, slots, principal, usedAt }: Semaphore): number {
  const indexBytes = usedAt === undefined ? 0 : IDLE_KEY_BYTES + name.length;
  return SEMAPHORE_BYTES + indexBytes + 8 * slots + CHARACTER_BYTES * (name.length + principal.length);
}

/** A schedule. */
export function scheduleFootprint(schedule: Schedule): number {
  return SCHEDULE_BYTES + CHARACTER_BYTES * scheduleCharacters(schedule);
}
