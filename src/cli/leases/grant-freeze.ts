/** Detects a grant freeze, during which a domain without a lease may still have a holder from an earlier incarnation. */
import type { GetStatusCall } from '../../base/api.js';
import type { Cluster } from '../connection/cluster.js';

const STATUS: GetStatusCall = { type: 'getStatus', includeGrantFreeze: true };

/** Why the cluster cannot tell whether a domain is free. */
export const EARLIER_HOLDERS = 'a holder from before the restore or bootstrap may still be working';

/** Returns the remaining time of the grant freeze, or undefined if there is none or the node is too old to report it. */
export async function grantFreezeLeftMs(cluster: Cluster): Promise<number | undefined> {
  const { answer: own } = await cluster.call(STATUS);
  if (own.grantFreezeLeftMs === undefined || own.role === 'leader') return own.grantFreezeLeftMs;

  // Only the leader's count decides. The other members are asked only now, because a dead one delays the response.
  const { answer: all } = await cluster.call({ ...STATUS, allMembers: true });
  const peers = (all.peers ?? []).flatMap((peer) => (peer.type === 'answered' ? [peer.status] : []));
  const leader = peers.find(({ role }) => role === 'leader');
  return leader?.grantFreezeLeftMs ?? all.grantFreezeLeftMs;
}
