/**
 * Chooses the base revision of a new incarnation, which must exceed every token of the earlier ones. The wall clock does,
 * unless the old cluster ran ahead of it. A floor or a backup can show that it did, but not by how much: the cluster went
 * on granting after the backup, and a holder may have paused before its first write. The base then gets a margin.
 */
import {
  BUILD_DATE_UNIX_MS,
  MAX_BOOTSTRAP_CLOCK_SPREAD_MS,
  MAX_CLOCK_AFTER_BUILD_MS,
  MAX_FLOOR_AHEAD_US,
  RECOVERY_MARGIN_US,
} from '../../base/limits.js';
import type { Revision } from '../../base/revision.js';
import type { RestoredStart } from './options.js';

type Backup = Pick<RestoredStart, 'revision' | 'latestUnixMs'>;

const SPREAD_US = MAX_BOOTSTRAP_CLOCK_SPREAD_MS * 1_000;

/** Returns the base for this clock, in Unix microseconds. {@link baseProblem} must have found no problem. */
export function baseOf(clockUs: number, floor: Revision | undefined, backup: Backup | undefined): Revision {
  const aheadUs = Math.max(floor ?? 0, backup === undefined ? 0 : reachedSince(backup, clockUs)) - clockUs;
  if (aheadUs < 0) return clockUs as Revision;
  // The base moves with the clock, so a prompt second attempt with the same floor rarely repeats tokens. It also falls
  // back once a day, as any bounded margin must, so the runbook takes the first attempt's base as the next floor.
  return (clockUs + (Math.ceil(aheadUs / RECOVERY_MARGIN_US) + 1) * RECOVERY_MARGIN_US) as Revision;
}

/** Returns the revision that the backup's cluster is taken to have reached by now. */
export function reachedSince({ revision, latestUnixMs }: Backup, clockUs: number): number {
  const ageUs = clockUs - latestUnixMs * 1_000;
  // Either clock may be the wrong one. A single node's clock dates a backup, so that date must not become the base.
  if (ageUs < -SPREAD_US) return Math.max(revision, clockUs);
  // A cluster that was ahead of the clock may have kept its lead, however old the backup is.
  return revision > latestUnixMs * 1_000 + SPREAD_US ? revision + Math.max(0, ageUs) : revision;
}

/** Returns the reason why no incarnation may begin at this clock, in Unix microseconds, and this floor. */
export function baseProblem(
  clockUs: number,
  floor: Revision | undefined,
  backup: Backup | undefined,
): string | undefined {
  const clockMs = clockUs / 1_000;
  if (clockMs < BUILD_DATE_UNIX_MS)
    return 'the wall clock is before the date of this release: set the clock, then start again';
  if (clockMs > BUILD_DATE_UNIX_MS + MAX_CLOCK_AFTER_BUILD_MS)
    return 'the wall clock is more than 20 years after the date of this release: set the clock, then start again';
  if (floor === undefined) return backup && floorNeeded(clockUs, backup);
  // A mistyped floor would move the tokens for good. A floor that a backup confirms is no typing error.
  if (floor <= Math.max(clockUs + MAX_FLOOR_AHEAD_US, (backup?.revision ?? 0) + RECOVERY_MARGIN_US)) return undefined;
  return `the floor ${floor} is more than 20 years ahead of the clock ${clockUs}: give a floor that was read from a guarded resource`;
}

/** A clock that is behind the backup may be wrong by any amount, and only the fences know of later tokens. */
function floorNeeded(clockUs: number, { revision, latestUnixMs }: Backup): string | undefined {
  const next = `Correct the clock, or give --floor with the highest floor that "fencepost fence doctor" prints for any resource. Without fences, give ${revision}. For the cases that need a higher floor, see docs/operations/recovery.md#the-token-floor`;
  if (clockUs <= revision)
    return `the clock ${clockUs} is not above revision ${revision} of the backup, and no floor was given, so tokens may be issued again. ${next}`;
  const behindUs = latestUnixMs * 1_000 - clockUs;
  if (behindUs <= SPREAD_US) return undefined;
  return `the clock is ${Math.round(behindUs / 1_000_000)} s behind the time of the backup, so tokens may be issued again. ${next}`;
}
