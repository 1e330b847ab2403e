/** Derives from a resource's fences the floor for a new cluster, and finds tokens that no cluster can have granted. */
import { clusterIssuer, fullIssuer, isClusterIssuer } from '../../base/issuer.js';
import { MAX_FLOOR_AHEAD_US } from '../../base/limits.js';
import { fault } from '../admin/findings.js';
import type { Finding, StoredFence } from '../admin/store.js';

/** The cluster to compare with. */
export interface ComparedCluster {
  readonly name: string;
  /** The applied revision. It was read after the fences, so no legitimate token among them is higher. */
  readonly revision: bigint;
}

/** The `floor` setting for bootstrapping a new cluster, whose first token will be higher. */
export interface Floor {
  /** The issuer of the fences that this floor covers, or undefined if they record none. */
  readonly issuer: string | undefined;
  readonly floor: bigint;
}

/** Returns the highest floor that a cluster accepts at the wall-clock time `nowMs`. No valid token is higher. */
export function maxFloor(nowMs: number): bigint {
  return BigInt(Math.floor(nowMs)) * 1_000n + BigInt(MAX_FLOOR_AHEAD_US);
}

/** Whether the fence may come from a Fencepost cluster. A fence without an issuer may. */
function mayBeFencepost({ issuer }: StoredFence): boolean {
  return issuer === undefined || isClusterIssuer(fullIssuer(issuer));
}

/**
 * Returns the highest fence of each issuer, sorted by issuer. A fence without an issuer may come from any cluster, so
 * it counts for every issuer. Tokens above `limit` are ignored: no cluster can start above them, and
 * {@link beyondMaxFloor} reports them.
 */
export function floorsOf(fences: readonly StoredFence[], limit: bigint): readonly Floor[] {
  const highest = new Map<string | undefined, bigint>();
  for (const { issuer: stored, token } of fences.filter(mayBeFencepost)) {
    const issuer = stored === undefined ? undefined : fullIssuer(stored);
    if (token <= limit && token > (highest.get(issuer) ?? 0n)) highest.set(issuer, token);
  }
  const unnamed = highest.get(undefined) ?? 0n;
  if (highest.size > 1) highest.delete(undefined);
  return [...highest]
    .map(([issuer, floor]) => ({ issuer, floor: floor > unnamed ? floor : unnamed }))
    .sort((a, b) => ((a.issuer ?? '') < (b.issuer ?? '') ? -1 : 1));
}

/** Reports the fences above `limit`, whose tokens no cluster can have granted. */
export function beyondMaxFloor(fences: readonly StoredFence[], limit: bigint): readonly Finding[] {
  return fences
    .filter((fence) => mayBeFencepost(fence) && fence.token > limit)
    .map(({ domain, token }) =>
      fault(
        'fence-beyond-floor',
        domain,
        `token ${token} is more than 20 years ahead of the clock: no cluster granted it, and none will exceed it. Use fencepost fence reset to set the fence to the token of the most recently granted lease`,
      ),
    );
}

/** Reports this cluster's fences that are above its revision, except those that {@link beyondMaxFloor} reports. */
export function aboveCluster(
  fences: readonly StoredFence[],
  { name, revision }: ComparedCluster,
  limit: bigint,
): readonly Finding[] {
  return fences
    .filter(
      ({ issuer, token }) => fullIssuer(issuer ?? name) === clusterIssuer(name) && token > revision && token <= limit,
    )
    .map(({ domain, token }) =>
      fault(
        'fence-above-cluster',
        domain,
        `token ${token} is above the revision of cluster ${name}, ${revision}, so that cluster's holders are rejected. If the token was never granted, run fencepost fence reset. If the cluster has lost its earlier grants, bootstrap it again with the token floor in this report`,
      ),
    );
}
