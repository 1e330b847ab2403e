/** Shows the scrubs and the repairs of a node. */
import type { Registry } from '@prometheus-io/client';
import type { NodeWarning } from '../../base/api.js';
import { describeCause, recentRepairs, REPAIR_CAUSES, type Repair } from '../../core/replica/repair/types.js';
import { scraped } from '../log/scraped.js';
import { isLeader } from '../../core/raft/view.js';
import { nodesWithoutRepairs } from '../../core/replica/repair/peers.js';
import { hasBadDisk, repairView } from '../../core/replica/repair/state.js';
import type { Context } from '../../core/replica/state.js';
import { notListedReasons } from './readiness.js';

/** Returns one warning for each repair of the last day, and one if only some nodes have the setting. */
export function repairWarnings(context: Readonly<Context>): NodeWarning[] {
  const repairs = recent(context);
  const unfinished =
    notListedReasons(context).length > 0 ? repairs.findLast(({ method }) => method === 'replace') : undefined;
  const warnings = repairs.map((repair) => (repair === unfinished ? progressOf(repair) : warningOf(repair)));
  const unable = context.options.autoRepair === true && isLeader(context.raft) ? nodesWithoutRepairs(context) : [];
  if (unable.length === 0) return warnings;
  return [...warnings, { message: `no node can replace itself, because autoRepair is not on at ${unable.join(', ')}` }];
}

function progressOf({ cause }: Repair): NodeWarning {
  return {
    message: `a repair is under way: the data directory ${describeCause(cause)}, and the node does not vote until it has its data again`,
  };
}

function warningOf({ atUnixMs, cause, method, detail }: Repair): NodeWarning {
  const when = new Date(atUnixMs).toISOString().replace(/\.\d+/, '');
  const finding = detail === '' ? describeCause(cause) : `${describeCause(cause)} (${detail})`;
  const how = method === 'rewrite' ? 'wrote its data again from memory' : 'got its data again from the other nodes';
  return { message: `repaired at ${when}: the data directory ${finding}, and the node ${how}; ${nextStep(cause)}` };
}

function nextStep(cause: Repair['cause']): string {
  switch (cause) {
    case 'empty':
      return 'unless the disk is new, check that it is mounted';
    case 'damaged':
      return 'check the disk';
    case 'rolled_back':
      return 'find out who has restored the copy';
    case 'diverged':
      return "check the machine's memory, and report the bug";
  }
}

/** Registers the metrics. */
export function addRepairMetrics(registry: Registry, context: Readonly<Context>): void {
  const { gauge, gaugeBy, counter } = scraped(registry);
  gaugeBy(
    'cause',
    'fencepost_recent_repairs',
    "Repairs of this node's data directory in the last 24 hours. The cause is empty, damaged, rolled_back or diverged.",
    () => REPAIR_CAUSES.map((cause) => [cause, recent(context).filter((each) => each.cause === cause).length] as const),
  );
  gauge(
    'fencepost_disk_damaged',
    '1 while this node knows that its stored data is damaged, or its disk is failing.',
    () => Number(hasBadDisk(context.repair)),
  );
  counter(
    'fencepost_scrubs_total',
    'Times that this node has reread all its stored data, and found no damage.',
    () => repairView(context.repair).cleanScrubs,
  );
}

function recent({ repair }: Readonly<Context>): Repair[] {
  return recentRepairs(repairView(repair).repairs, Date.now());
}
