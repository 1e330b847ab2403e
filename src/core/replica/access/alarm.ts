import type { Context } from '../state.js';

const UNDECIDED =
  'the leader serves no call, because the cluster has no access rules yet, and a majority may have another file than the leader; give all nodes the same file';

/** Returns an alarm if this node's access file differs from the cluster's rules. */
export function accessAlarm({
  access: { file },
  lease: { access: cluster },
  leadership,
  options,
  time,
}: Context): string | undefined {
  const ledMs = time.nowMs - (leadership?.ready?.since ?? Infinity);
  if (ledMs > options.electionMinMs && leadership?.access.isSettled === false) return UNDECIDED;
  if (cluster === undefined || file?.stored.digest === cluster.rules.digest) return undefined;
  const enforced = `the cluster's access rules (${cluster.rules.digest})`;
  if (file === undefined)
    return `this node has no access file, and enforces ${enforced}; give it the file of the other nodes`;
  return `this node's access file (${file.stored.digest}) is not in force, so the node enforces ${enforced}. If the file is outdated, replace it. A new file takes effect once a majority of the voters has it, and it has replaced another file on one of them while that node was running`;
}
