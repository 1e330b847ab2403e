/**
 * Raises the cluster version. Each member's handshake names the highest version that it allows. The leader proposes a
 * higher version once every member, learners included, is connected and allows it.
 */
import { FIRST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import { followers, lastIndex, termOf } from '../../raft/view.js';
import { proposeInternal } from '../leader/propose.js';
import { peerView } from '../peers/state.js';
import { type Context, type Leadership, log } from '../state.js';

/** Returns the cluster version that holds for the next entry of this leader. */
export function nextEntryVersion({ lease, leadership }: Readonly<Context>): number {
  return Math.max(lease.clusterVersion, leadership?.revisions.proposedVersion ?? 0);
}

/** Proposes a higher cluster version if all members allow one. Returns whether it did. */
export function raiseClusterVersion(context: Context, leadership: Leadership): boolean {
  const current = nextEntryVersion(context);
  if (context.options.maxClusterVersion <= current) return false;
  const version = Math.min(...allowedVersions(context).map((each) => each ?? FIRST_CLUSTER_VERSION));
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

/** Whether only members that are not connected keep the cluster version from rising. */
export function awaitsHandshakes(context: Context): boolean {
  const current = nextEntryVersion(context);
  return allowedVersions(context).every((each) => each === undefined || each > current);
}

/** Returns the version that each member allows. It is undefined for one that is down, which may return with any release. */
function allowedVersions({ options, raft, peers }: Context): readonly (number | undefined)[] {
  const others = followers(raft).map(({ member, active }) => {
    const peer = peerView(peers, member.node);
    const connected = active && peer?.directory === member.directory && peer.silentSince === undefined;
    return connected ? peer.maxClusterVersion : undefined;
  });
  return [options.maxClusterVersion, ...others];
}
