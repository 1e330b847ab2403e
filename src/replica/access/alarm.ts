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
  const { digest } = file.stored;
  return cluster.replaced.includes(digest)
    ? `this node's access file (${digest}) is outdated, so the node enforces ${enforced}; give it the current file. To return to the older rules, put them on a majority of the voters, including one that has had the current file`
    : `this node's access file (${digest}) is not in force, so the node enforces ${enforced}; a file takes effect once a majority of the voters has it`;
}
