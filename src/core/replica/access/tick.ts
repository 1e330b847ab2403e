/** The leader confirms that its access rules are current, and looks at the members' files again. */
import { afterRound } from '../leader/propose.js';
import { type Context, type Leadership } from '../state.js';
import { enforcedRules } from './state.js';

/** A deposed leader may have missed a revocation, so only a ReadIndex round confirms the rules. */
export function tick(context: Context, leadership: Leadership): void {
  const { nowMs } = context.time;
  if (nowMs < dueAt(context, leadership)) return;
  leadership.access.confirmingAt = nowMs;
  // This also covers a change of the membership, and a proposal or a request for rules that has failed.
  leadership.access.hasNews = true;
  if (!leadership.access.isSettled) return;
  afterRound(context, leadership, () => {
    context.access.currentAt = Math.max(context.access.currentAt, nowMs);
  });
}

export function dueAt({ access, options }: Context, { access: leader }: Leadership): number {
  const isNeeded = enforcedRules(access) !== undefined || leader.reports.size > 0;
  return isNeeded ? leader.confirmingAt + options.electionMinMs : Infinity;
}
