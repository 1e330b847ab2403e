/** The response header, which names the cluster, the responding node, the leader and the revision. */
import type { Header } from '../../base/api.js';
import type { Revision } from '../../base/revision.js';
import { leaderOf } from '../../raft/view.js';
import type { Context } from '../state.js';
import type { CallResult } from '../types.js';

/** Returns the header for a result. A response carries the revision of the state that produced it. */
export function headerOf(context: Context, result: CallResult): Header {
  return headerAt(context, result.type === 'answer' ? result.revision : context.lease.revision);
}

/** Returns this node's header for `revision`. */
export function headerAt(context: Context, revision: Revision): Header {
  return {
    cluster: context.genesis.cluster,
    incarnation: context.genesis.incarnation,
    revision,
    node: context.options.self.node,
    leader: leaderOf(context.raft)?.node,
  };
}
