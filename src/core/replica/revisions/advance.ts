/**
 * Keeps tokens growing when all data directories are put back to earlier copies. The members then restart, so they elect
 * a leader. Before a new leader appends anything that can grant, it appends an Advance, which moves the revision to the
 * wall clock of a majority, plus the cluster's lead. The forgotten entries had lower revisions, because revisions grow more
 * slowly than the clock.
 *
 * Reads and renewals do not wait for the Advance. See docs/internals/tokens.md.
 */
import { BASELINE_CLUSTER_VERSION } from '../../../base/cluster-version.js';
import { afterRound, proposeInternal } from '../leader/propose.js';
import type { Context, Leadership } from '../state.js';
import { isHugeJump, majorityClock } from './clocks.js';
import { nextEntryVersion, raiseClusterVersion } from './cluster-version.js';
import { revisionAtTime } from './lead.js';

/** The least time between two Advances of one leader. */
const INTERVAL_MS = 1_000;

/** Starts the first Advance of a term. Called when the leader's no-op is applied. */
export function startAdvance(context: Context, leadership: Leadership): void {
  leadership.revisions.wantedSince = context.time.nowMs;
  raiseClusterVersion(context, leadership);
  // The replies to a ReadIndex round bring the clocks sooner than the next heartbeat would.
  afterRound(context, leadership, () => undefined);
  continueAdvance(context, leadership);
}

/** Asks for another Advance, unless the last one is recent. */
export function advanceAgain({ time }: Context, { revisions }: Leadership): void {
  if (time.nowMs - revisions.advancedAt >= INTERVAL_MS) revisions.wantedSince ??= time.nowMs;
}

/**
 * Raises the cluster version if it may, and proposes the wanted Advance once the clocks are known. Returns true if that
 * has unblocked the grants. The leader waits for a majority, and for the other members at most a minimum election
 * timeout, so a dead member cannot stop the cluster.
 */
export function continueAdvance(context: Context, leadership: Leadership): boolean {
  const { revisions } = leadership;
  const { nowMs } = context.time;
  // The directories may have been put back to copies from before the upgrade, so an Advance follows a rise.
  if (raiseClusterVersion(context, leadership)) revisions.wantedSince ??= nowMs;
  if (revisions.wantedSince === undefined) return false;
  // A leadership transfer has rejected the proposal of the baseline, which every later entry may rely on.
  if (nextEntryVersion(context) < BASELINE_CLUSTER_VERSION) return false;
  if (!isHugeJump(context, leadership)) {
    const mayWait = nowMs - revisions.wantedSince < context.options.electionMinMs;
    const { unixMs, reported, settled } = majorityClock(context, leadership);
    if (!reported || (mayWait && !settled)) return false;
    const to = revisionAtTime(context.genesis, unixMs);
    if (proposeInternal(context, leadership, { type: 'advance', to }) === undefined) return false;
    if (to > revisions.advancedTo) revisions.advancedTo = to;
    revisions.advancedAt = nowMs;
  }
  const { grantsBlocked } = revisions;
  revisions.wantedSince = undefined;
  revisions.grantsBlocked = false;
  return grantsBlocked;
}
