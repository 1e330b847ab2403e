/**
 * Handles damage that a running node finds on its disk. The node's memory is intact and its writes are still synced, so it
 * remains a voter. With `autoRepair`, it writes its store again from memory.
 */
import { failingDisk, isOneRepairTooMany, recentRepairs, type Repair } from './types.js';
import { savedRecords } from '../../lease/records.js';
import { summaryOf } from '../../lease/state.js';
import { submittedLog } from '../../raft/view.js';
import { clearAlarm, raiseAlarm } from '../health/alarms.js';
import { diskCanTake } from '../health/disk-space.js';
import { keptLogBytes, saveSnapshotNow } from '../snapshot/save.js';
import { type Context, log } from '../state.js';
import type { StoreReport } from '../types.js';

const ALARM = 'damage';
/** A rewrite that has failed is tried again after this many maximum election timeouts. */
const RETRY_TIMEOUTS = 60;

/** Raises the alarm. The rewrite starts at the end of the step, or as soon as it can. */
export function damageFound(context: Context, detail: string): void {
  const { repair, options, time } = context;
  if (repair.damage !== undefined) return;
  repair.damage = detail;
  repair.scrubAt = Infinity;
  if (options.autoRepair === true && isOneRepairTooMany(repair.repairs, time.unixMs)) repair.failing ??= detail;
  const next =
    options.autoRepair === true
      ? 'this node is writing its data again from memory, which needs free space for a second copy'
      : 'this node keeps voting, but may not start again. Check the disk, then replace the node while the others work (see docs/operations/repair.md)';
  const failing = `${failingDisk(detail)}: it stops as soon as the others can spare it; give it a new disk`;
  raiseAlarm(context, ALARM, repair.failing === undefined ? `the disk is damaged (${detail}): ${next}` : failing);
}

/** Starts a rewrite if one is needed and possible. Must be called after this step's log writes are submitted. */
export function rewriteIfDue(context: Context): void {
  const { repair, options, time, lease } = context;
  if (repair.damage === undefined || options.autoRepair !== true || time.nowMs < repair.rewriteAt) return;
  // A full disk would fail the node's own writes, and it could then not start again. LevelDB briefly stores data twice.
  if (!diskCanTake(context, 2 * (lease.footprint + keptLogBytes(context)))) return;
  const submitted = submittedLog(context.raft);
  if (submitted === undefined || !saveSnapshotNow(context)) return;
  const rewriting: Repair = { atUnixMs: time.unixMs, cause: 'damaged', method: 'rewrite', detail: repair.damage };
  repair.rewriting = rewriting;
  repair.rewriteAt = Infinity;
  const repairs = [...recentRepairs(repair.repairs, time.unixMs), rewriting];
  const contents = { ...submitted, summary: summaryOf(lease), records: savedRecords(lease), repairs };
  context.out.push({ type: 'rewrite', contents });
}

/** Ends the alarm after a rewrite, or plans another attempt. */
export function rewriteEnded(context: Context, { error }: Extract<StoreReport, { type: 'rewritten' }>): void {
  const { repair, options, time } = context;
  const { rewriting } = repair;
  if (rewriting === undefined) return;
  repair.rewriting = undefined;
  if (error !== undefined) {
    repair.rewriteAt = time.nowMs + RETRY_TIMEOUTS * options.electionMaxMs;
    log(context, 'warn', 'the damaged data could not be written again; the node will try again', { error });
    return;
  }
  repair.rewriteAt = time.nowMs;
  repair.damage = undefined;
  repair.scrubAt = undefined;
  repair.repairs = [...recentRepairs(repair.repairs, time.unixMs), rewriting];
  if (repair.failing === undefined) clearAlarm(context, ALARM);
  const { cause, method, detail } = rewriting;
  log(context, 'audit', 'data directory repaired', { cause, method, detail });
}
