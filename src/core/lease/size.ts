import type { Domain } from '../../base/ids.js';
import type { ScheduleSpec } from '../../base/schedules.js';
import type { Schedule, Semaphore, FinishedRequest, Lease, Waiter } from './types.js';

/**
 * Estimated sizes of the records in a snapshot, in bytes. Each character counts as one byte. That is exact enough,
 * because the estimate only decides when a snapshot is due.
 */
export const recordBytes = {
  summary: 32,
  batchKey: 16,
  waiterKey: 16,
  domainKey: (domain: Domain): number => 8 + domain.length,
  coolDown: (domain: Domain): number => 32 + domain.length,
  semaphore: ({ name, principal }: Semaphore): number => 32 + name.length + principal.length,
  schedule: (schedule: Schedule): number => 160 + scheduleCharacters(schedule),
  /** A lease or a waiter. */
  asked: ({ domain, requestId, holder, owner, principal, metadata, lifelineId, schedule }: Lease | Waiter): number => {
    let bytes = 96 + 2 * domain.length + requestId.length + holder.length + owner.length + principal.length;
    for (const [key, value] of metadata) bytes += 8 + key.length + value.length;
    return bytes + (lifelineId?.length ?? 0) + termsCharacters(schedule);
  },
  finished: ({ requestId, domain, by, note, owner, asked }: FinishedRequest): number =>
    48 + requestId.length + domain.length + by.length + note.length + owner.length + (asked?.holder.length ?? 0),
} as const;

/** Counts the characters in the terms of a schedule. */
export function termsCharacters(terms: ScheduleSpec | undefined): number {
  return terms === undefined ? 0 : terms.cron.length + terms.timeZone.length;
}

/** Counts the characters in all strings of a schedule. */
export function scheduleCharacters({
  domain,
  principal,
  terms,
  earlier,
  lastSuccess,
  lastError,
  lastSkip,
}: Schedule): number {
  let characters = domain.length + principal.length + termsCharacters(terms) + termsCharacters(earlier?.terms);
  for (const end of [lastSuccess, lastError, lastSkip])
    characters += end === undefined ? 0 : end.by.length + end.note.length;
  return characters;
}
