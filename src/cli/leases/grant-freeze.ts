/** Detects a grant freeze, during which a domain without a lease may still have a holder from an earlier incarnation. */
import type { GetStatusAnswer } from '../../base/api.js';
import { FencepostError } from '../../client/errors.js';
import { type Cluster, requestStatus } from '../connection/cluster.js';
import type { Io } from '../io.js';
import { printable } from '../output/printable.js';

/** Why the cluster cannot tell whether a domain is free. */
export const EARLIER_HOLDERS = 'a holder from before the restore or bootstrap may still be working';

/**
 * Returns the remaining time of the grant freeze, or undefined if there is none or the node is too old to report it. A failure
 * is only a warning, because the caller already has its result, and a proxy may forward only the calls for leases.
 */
export async function grantFreezeLeftMs(
  cluster: Cluster,
  io: Io,
  status = requestStatus(cluster),
): Promise<number | undefined> {
  try {
    return await askForFreeze(cluster, await status);
  } catch (error) {
    if (!(error instanceof FencepostError)) throw error;
    io.err(`warning: the cluster did not say whether grants are frozen: ${printable(error.message)}`);
    return undefined;
  }
}

async function askForFreeze(cluster: Cluster, own: GetStatusAnswer): Promise<number | undefined> {
  if (own.grantFreezeLeftMs === undefined || own.role === 'leader') return own.grantFreezeLeftMs;

  // Only the leader's count decides. The other members are asked only now, because a dead one delays the response.
  const { answer: all } = await cluster.call({ type: 'getStatus', allMembers: true });
  const peers = (all.peers ?? []).flatMap((peer) => (peer.type === 'answered' ? [peer.status] : []));
  const leader = peers.find(({ role }) => role === 'leader');
  return leader?.grantFreezeLeftMs ?? all.grantFreezeLeftMs;
}
