/** An issuer names the source of a token as `kind:name`, such as `fencepost:prod` or `etcd:prod`. */

const FENCEPOST = 'fencepost:';

/** Returns the issuer of a Fencepost cluster's tokens. It omits the incarnation, so it survives a new bootstrap. */
export function clusterIssuer(cluster: string): string {
  return FENCEPOST + cluster;
}

/** Whether `issuer`, in its full spelling, is a Fencepost cluster. */
export function isClusterIssuer(issuer: string): boolean {
  return issuer.startsWith(FENCEPOST);
}

/**
 * Returns the full spelling of an issuer. SQL clients may store a bare cluster name, such as `prod`. It means
 * `fencepost:prod`. Cluster names contain no colon, so the two spellings cannot be confused.
 */
export function fullIssuer(issuer: string): string {
  return issuer.includes(':') ? issuer : clusterIssuer(issuer);
}

/** Returns the bare cluster name that also spells `issuer`, or `issuer` itself if it has only one spelling. */
export function shortIssuer(issuer: string): string {
  const name = issuer.slice(FENCEPOST.length);
  return isClusterIssuer(issuer) && !name.includes(':') ? name : issuer;
}
