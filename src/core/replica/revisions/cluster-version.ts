/**
 * Raises the cluster version. Each member's handshake names the highest version that it allows. Beyond the
 * baseline, the leader proposes a version once every member, learners included, is connected and allows it.
 */
import { BASELINE_CLUSTER_VERSION, FIRST_CLUSTER_VERSION } from '../../../base/cluster-version.js';
import { followers, lastIndex, termOf } from '../../raft/view.js';
import { proposeInternal } from '../leader/propose.js';
import { peerView } from '../peers/state.js';
import { type Context, type Leadership, log } from '../state.js';

/** Returns the cluster version that holds for the next entry of this leader. */
export function nextEntryVersion({ lease, leadership }: Readonly<Context>): number {
  return Math.max(lease.clusterVersion, leadership?.revisions.proposedVersion ?? 0);
}

/** Proposes the baseline, or a higher cluster version that all members allow. Returns whether it did. */
export function raiseClusterVersion(context: Context, leadership: Leadership): boolean {
  const current = nextEntryVersion(context);
  if (context.options.maxClusterVersion <= current) return false;
  const version = Math.max(BASELINE_CLUSTER_VERSION, Math.min(...allowedVersions(context)));
  if (version <= current) return false;
  const detail = isNewCluster(context) ? ' of a new cluster' : '; members can no longer go back to an older release';
  if (proposeInternal(context, leadership, { type: 'raiseVersion', version }) === undefined) return false;
  leadership.revisions.proposedVersion = version;
  log(context, 'info', `raising the cluster version${detail}`, { version });
  return true;
}

/** Whether the log has room for nothing but each leader's no-op. Only a log line depends on this. */
function isNewCluster({ lease, raft }: Context): boolean {
  const last = lastIndex(raft);
  const terms = termOf(raft, last) ?? 0;
  return lease.clusterVersion === FIRST_CLUSTER_VERSION && last <= terms;
}

/** Returns the version that each member allows. One that is down may return with any release that is still supported. */
function allowedVersions({ options, raft, peers }: Context): readonly number[] {
  const others = followers(raft).map(({ member, active }) => {
    const peer = peerView(peers, member.node);
    const connected = active && peer?.directory === member.directory && peer.silentSince === undefined;
    return (connected ? peer.maxClusterVersion : undefined) ?? BASELINE_CLUSTER_VERSION;
  });
  return [options.maxClusterVersion, ...others];
}
