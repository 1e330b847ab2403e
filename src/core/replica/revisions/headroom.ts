/** Watches the distance between the revision and the wall clock. A restore or a rollback relies on the clock being ahead. */
import { MAX_BOOTSTRAP_CLOCK_SPREAD_MS, MIN_REVISION_HEADROOM_US, RECOVERY_MARGIN_US } from '../../../base/limits.js';
import { lastIndex } from '../../raft/view.js';
import { clearAlarm, raiseAlarm } from '../health/alarms.js';
import type { Context, Leadership } from '../state.js';
import { revisionAtTime } from './lead.js';
import { revisionOf } from './mapping.js';

/** Microseconds by which the wall clock, plus the cluster's lead, is ahead of the last revision; negative when it is behind. */
export function revisionHeadroomUs(context: Readonly<Context>): number {
  return revisionAtTime(context.genesis, context.time.unixMs) - revisionOf(context, lastIndex(context.raft));
}

/**
 * Warns if a new bootstrap or a rollback might go below the tokens already issued. The revision is always close to the
 * clock after a bootstrap or an Advance. The alarm therefore needs less than an hour of headroom, and also revisions that
 * have used more than half of the time since then. A revision that is ahead of the clock meets both conditions.
 *
 * Only time cures the cause, which may take years. An operator acknowledges the alarm with a `floor` setting that covers
 * the revision, so the acknowledgement itself protects the next bootstrap.
 */
export function checkHeadroom(context: Context, { revisions }: Leadership): void {
  // Until its first Advance, a leader does not know when the revision was last set.
  if (revisions.grantsBlocked) return;
  const nowUs = revisionAtTime(context.genesis, context.time.unixMs);
  const headroomUs = revisionHeadroomUs(context);
  const sinceUs = nowUs - Math.max(context.genesis.numbering.base, revisions.advancedTo);
  // The revision was set from other members' clocks, which may be a little ahead of this one.
  const toleranceUs = MAX_BOOTSTRAP_CLOCK_SPREAD_MS * 1_000;
  const justSet = Math.abs(sinceUs) < toleranceUs && headroomUs > -toleranceUs;
  const floor = acknowledgedRevision(context);
  // The cause lasts until the clock is well past the floor.
  const acknowledged = floor + 2 * MIN_REVISION_HEADROOM_US >= nowUs && nowUs - headroomUs < floor + RECOVERY_MARGIN_US;
  if (acknowledged || justSet || headroomUs >= MIN_REVISION_HEADROOM_US || headroomUs >= Math.abs(sinceUs) / 2) {
    clearAlarm(context, 'headroom');
    return;
  }
  const seconds = Math.floor(Math.abs(headroomUs) / 1_000_000);
  const text =
    `the next revision is ${headroomUs < 0 ? `${seconds} s ahead of` : `only ${seconds} s behind`} the wall clock ` +
    '(caused by clocks that were fast or are now behind): bootstrapping this cluster again needs --floor, ' +
    'and a rollback of its data directories may issue tokens again' +
    (headroomUs < 0
      ? `; to acknowledge this, restart each member with the setting floor "${context.lease.revision}"`
      : '');
  raiseAlarm(context, 'headroom', text);
}

/**
 * An operator who has restored the cluster, or whose `floor` has decided its base, has asked for the base's margin. A Genesis
 * record from before 0.9.0 does not have that margin as its lead.
 */
function acknowledgedRevision({ options, genesis: { numbering, stateDigest } }: Context): number {
  const floor = options.floor ?? 0;
  const chosen = stateDigest !== '' || numbering.base <= floor + 2 * RECOVERY_MARGIN_US;
  return chosen ? Math.max(floor, numbering.base) : floor;
}
