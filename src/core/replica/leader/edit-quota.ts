/**
 * Turns the change of one prefix quota into a whole list, which members of every release can apply. The list is derived
 * from the end of the leader's log. An entry commits only with all entries before it, so no concurrent change is lost.
 */
import { editedPrefix, type LimitsChange, type PrefixQuota, type SharedLimits } from '../../../base/shared-limits.js';
import { lastIndex } from '../../raft/view.js';
import type { Context, Leadership } from '../state.js';

/** Returns the limits that the next entry must set. The caller must propose it before any other entry. */
export function resolveChange(context: Context, leadership: Leadership, change: LimitsChange): Partial<SharedLimits> {
  const edited = editedPrefix(change);
  if (edited === undefined) return change;
  const quotas = latestQuotas(context, leadership);
  const at = quotas.findIndex(({ prefix }) => prefix === edited);
  const added = change.setQuota === undefined ? [] : [change.setQuota];
  return { prefixQuotas: at < 0 ? [...quotas, ...added] : quotas.toSpliced(at, 1, ...added) };
}

/** A ready leader has applied all entries of earlier terms, so every unapplied command is pending. */
function latestQuotas({ raft, applied, lease }: Context, { pending }: Leadership): readonly PrefixQuota[] {
  for (let index = lastIndex(raft); index > applied; index--) {
    const command = pending.get(index)?.command;
    if (command?.type === 'limits' && command.change.prefixes !== undefined) return command.change.prefixes;
  }
  return lease.limits.prefixes;
}
