/** Follows the leader of an election. */
import type { LeaseView } from '../../base/api.js';
import type { Domain } from '../../base/ids.js';
import { CompactedError } from '../../client/errors.js';
import type { Cluster } from '../cluster.js';
import { viewOf } from '../views.js';

/**
 * Yields the current leader's lease and then each later one, or undefined whenever there is no leader. Throws a
 * `FencepostError` if the cluster is unavailable for longer than the connection's timeout.
 */
export async function* leadersOf(cluster: Cluster, domain: Domain): AsyncGenerator<LeaseView | undefined> {
  let last: { readonly token: number | undefined } | undefined;
  for (;;) {
    try {
      for await (const lease of follow(cluster, domain)) {
        if (last === undefined || last.token !== lease?.token) yield lease;
        last = { token: lease?.token };
      }
      return;
    } catch (error) {
      // The missed leaders are unknown, but the current one can be read again.
      if (!(error instanceof CompactedError)) throw error;
    }
  }
}

/** Reads the domain after the watch has started, so that no change is missed. Tokens tell which source is newer. */
async function* follow(cluster: Cluster, domain: Domain): AsyncGenerator<LeaseView | undefined> {
  let highest: bigint | undefined;
  for await (const { changes } of cluster.observe(domain, undefined)) {
    if (highest === undefined) {
      const { lease } = (await cluster.call({ type: 'get', domain, freshness: 'linearizable' })).answer;
      highest = BigInt(lease?.token ?? 0);
      yield lease;
    }
    for (const change of changes) {
      // The watch also reports other domains that have this one as a prefix.
      if (change.type === 'granted' && change.lease.domain === domain && change.lease.token > highest) {
        highest = change.lease.token;
        yield viewOf(change.lease);
      } else if (change.type === 'ended' && change.domain === domain && change.token === highest) {
        if (change.ended.currentToken === 0n) yield undefined;
      }
    }
  }
}
