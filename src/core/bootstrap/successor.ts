/**
 * Keeps a replaced cluster from coming back. Suppose that two hosts are dark during a restore, and boot later. Their nodes
 * are a majority of the old cluster, and would grant beside the new one.
 *
 * Only the response from a member's address counts as proof. A trial restore on other hosts has a higher base too, and
 * asks the production nodes whether they run, but no production node asks it.
 */
import type { MemberAddress } from '../raft/types.js';
import type { Genesis, Hello } from '../replica/types.js';

/**
 * Whether an operator has built `other` to replace `own`. The guards favour the higher tokens, so the base orders the two.
 * A bootstrap without a backup or a grant freeze has declared no cluster lost, and may be a mistake on one wiped host.
 */
export function supersedes(other: Genesis, own: Genesis): boolean {
  const isRebuild = other.stateDigest !== '' || other.freezeMs > 0;
  return other.cluster === own.cluster && isRebuild && other.numbering.base > own.numbering.base;
}

/** Whether `hello` comes from a member of another incarnation of the same cluster. */
export function isRival(hello: Hello, own: Genesis): boolean {
  return hello.cluster === own.cluster && hello.incarnation !== '' && hello.incarnation !== own.incarnation;
}

/** Returns the reason and the next step for a member that has found its successor at the address of `peer`. */
export function supersededBy({ incarnation }: Genesis, { node, peerAddress }: MemberAddress): string {
  return `this member's cluster was replaced: the address of ${node}, ${peerAddress}, belongs to the rebuilt incarnation ${incarnation}. Disable the service on this host, and delete this directory. To use the host in the new cluster, start it with an empty directory, and add it as a member (see docs/operations/troubleshooting.md#two-incarnations-run)`;
}
