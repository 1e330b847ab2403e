/** Lease validation and the token comparison for guards that compare in this process. All functions are pure. */
import { leasedDomainProblem } from '../../base/domain.js';
import { clusterIssuer, fullIssuer, isClusterIssuer } from '../../base/issuer.js';
import { rejectionHookOf, withRejectionHook } from '../../base/rejection-hook.js';
import { serializable } from '../../base/json.js';
import { checkReached, type Reached, UNKNOWN } from './moved-back.js';
import type { FencedLease, LeaseInput, Rejected, Stale } from './types.js';

/** The state that a guard stores for one domain. A fence must outlive the data that it guards. */
export interface Fence {
  /** The highest token accepted in the domain. */
  readonly token: bigint;
  /** The kind and name of the coordinator that issued the token, such as `fencepost:prod`. */
  readonly issuer: string;
  /** The cluster incarnation that granted the token. A cluster gets a new incarnation at each bootstrap. */
  readonly incarnation: string;
}

/** Durable storage for the fences of an in-process guard. Only one guard may use the stored fences at a time. */
export interface FenceStore {
  /** Returns all fences by domain. The guard calls it once. It must throw if a fence may be lost or damaged. */
  load(): Promise<ReadonlyMap<string, Fence>> | ReadonlyMap<string, Fence>;
  /**
   * Replaces the fences of these domains, and keeps all others. It must finish only when they would survive a power
   * failure. Calls overlap only for different domains. A failed or interrupted call may leave the old or the new fence
   * of each domain, but must never overwrite that of a later call.
   */
  save(fences: ReadonlyMap<string, Fence>): Promise<void> | void;
  /** Throws if another guard may have loaded the fences. The guard calls it before each effect. */
  assertExclusive?(): void;
  /** Releases what a successful `load` has acquired. The guard calls it once, when no save or effect is in flight. */
  close?(): Promise<void> | void;
}

/** The operation may proceed. `fence` must be stored atomically with it; it is undefined if nothing changes. */
export interface Admitted {
  readonly status: 'admitted';
  readonly fence: Fence | undefined;
  readonly earlierIncarnation: string | undefined;
}

/** The highest valid token. Tokens fit in a signed 64-bit integer, which SQL and most languages support. */
export const MAX_TOKEN = 2n ** 63n - 1n;

/**
 * The maximum distance from a fence to the next token: 20 years in microseconds, the unit of revisions. A cluster's
 * revisions follow the wall clock, or a floor that was read from the fences, so a token further away is an error.
 * Accepting such a token would lock out all future holders. The limit does not apply to a domain's first token.
 */
export const MAX_JUMP = 631_152_000_000_000n;

/** Whether a stored value is a valid token: a decimal string from 1 to `MAX_TOKEN`, without leading zeros. */
export function isToken(text: unknown): text is string {
  return typeof text === 'string' && /^[1-9][0-9]{0,18}$/.test(text) && BigInt(text) <= MAX_TOKEN;
}

/** Returns the issuer of a valid lease, in its full spelling. */
export function issuerOf({ issuer, cluster }: FencedLease): string {
  return issuer === undefined || isClusterIssuer(issuer) ? clusterIssuer(cluster) : issuer;
}

/**
 * Returns the issuer that the argument of `allowIssuer` names: a cluster's name, or an issuer such as `etcd:prod`.
 * Throws a TypeError for an empty or non-string name, because a fence with that issuer would reject every lease.
 */
export function namedIssuer(name: string): string {
  if (typeof name !== 'string' || name === '') throw new TypeError('cluster must be the name of a cluster');
  return fullIssuer(name);
}

/** Validates the `issuer` of a lease. Returns the problem, or undefined if it is valid. */
export function issuerProblem(issuer: unknown): string | undefined {
  // HTTP headers and gRPC metadata can carry these characters unchanged.
  if (typeof issuer === 'string' && /^(?=.+:.)[\x21-\x2b\x2d-\x7e]{1,255}$/.test(issuer)) return undefined;
  return 'must be kind:name, such as etcd:prod, in at most 255 printable ASCII characters without spaces or commas';
}

/** Returns the fence that is stored once an operation under this lease has been accepted. */
export function fenceOf(lease: FencedLease): Fence {
  return serializable({ token: lease.token, issuer: issuerOf(lease), incarnation: lease.incarnation });
}

/** Validates a lease and returns a copy. Throws a TypeError that lists every problem if the lease is invalid. */
export function checkLease(given: LeaseInput): FencedLease {
  const lease = copyLease(given);
  const problems = leaseProblems(lease);
  if (problems.length > 0) throw new TypeError(`not a lease: ${problems.join('; ')}`);
  return lease;
}

/**
 * Validates the leases of one operation and returns copies, sorted by domain. The caller's objects may change while
 * the operation waits. The fixed order keeps operations from deadlocking. Throws a TypeError that lists every problem
 * if a lease is invalid, the list is empty, or two leases have the same domain.
 */
export function leasesOf(given: LeaseInput | readonly LeaseInput[]): readonly FencedLease[] {
  const leases = isList(given) ? given.map(copyLease) : [copyLease(given)];
  const problems = leases.flatMap((lease, index) =>
    leaseProblems(lease).map((problem) =>
      leases.length > 1 ? `${problem} (lease ${index + 1} of ${leases.length})` : problem,
    ),
  );
  if (leases.length === 0) problems.push('an operation needs at least one lease');
  const domains = leases.map(({ domain }) => domain);
  if (new Set(domains).size < domains.length) problems.push('an operation takes only one lease per domain');
  if (problems.length > 0) throw new TypeError(`not a lease: ${problems.join('; ')}`);
  return leases.sort((a, b) => (a.domain < b.domain ? -1 : 1));
}

function isList(given: LeaseInput | readonly LeaseInput[]): given is readonly LeaseInput[] {
  return Array.isArray(given);
}

function leaseProblems(lease: FencedLease): string[] {
  const problems: string[] = [];
  const { domain, token, cluster, incarnation, issuer }: Partial<Record<keyof FencedLease, unknown>> = lease;
  const problem = typeof domain === 'string' ? leasedDomainProblem(domain) : 'must be a string';
  if (problem !== undefined) problems.push(`domain ${problem}`);
  if (typeof token !== 'bigint' || token < 1n || token > MAX_TOKEN)
    problems.push(`token must be a bigint from 1 to 2^63 - 1, or its decimal string, not ${showToken(token)}`);
  if (typeof cluster !== 'string' || cluster === '') problems.push('cluster must be the name of the cluster');
  if (typeof incarnation !== 'string') problems.push('incarnation must be a string');
  const wrongIssuer = issuer === undefined ? undefined : issuerProblem(issuer);
  if (wrongIssuer !== undefined) problems.push(`issuer ${wrongIssuer}`);
  return problems;
}

function showToken(token: unknown): string {
  if (typeof token === 'string') return JSON.stringify(token.length > 40 ? `${token.slice(0, 40)}…` : token);
  return typeof token === 'bigint' ? String(token) : `a value of type ${typeof token}`;
}

/**
 * Decides whether a lease may act, given its domain's fence. A token passes if it is not lower than the fence. An equal
 * token must pass, because one tenure performs many operations. No clock is read: an expired lease may still act until
 * a higher token is accepted, and that cannot conflict with a successor.
 */
export function admit(fence: Fence | undefined, lease: FencedLease): Admitted | Stale | Rejected {
  const wanted = fenceOf(lease);
  if (fence === undefined) return { status: 'admitted', fence: wanted, earlierIncarnation: undefined };
  if (fullIssuer(fence.issuer) !== wanted.issuer) {
    return {
      status: 'rejected',
      reason: 'issuer',
      message:
        `the fence of ${lease.domain} belongs to ${fence.issuer}, but this lease is from ${wanted.issuer}, so their tokens are not comparable. ` +
        'If the domain has moved permanently and no holder from the old cluster still writes, call allowIssuer.',
    };
  }
  if (wanted.token < fence.token) return serializable({ status: 'stale', fence: fence.token });
  const same = wanted.incarnation === fence.incarnation;
  if (wanted.token - fence.token > MAX_JUMP) {
    return {
      status: 'rejected',
      reason: 'jump',
      message:
        `token ${wanted.token} of ${lease.domain} is more than ${MAX_JUMP} above its fence, ${fence.token}; no cluster grants ` +
        'such a token. If this really is the most recently granted lease, call reset with it.',
    };
  }
  if (wanted.token > fence.token) {
    return { status: 'admitted', fence: wanted, earlierIncarnation: same ? undefined : fence.incarnation };
  }
  if (same) return { status: 'admitted', fence: undefined, earlierIncarnation: undefined };
  return {
    status: 'rejected',
    reason: 'incarnation',
    message:
      `token ${lease.token} of ${lease.domain} was accepted from incarnation ${fence.incarnation}, but this lease is from ` +
      `${lease.incarnation}: two incarnations are issuing the same tokens. Stop the obsolete cluster and acquire a new lease.`,
  };
}

/** All leases of an operation may act. The fences in `raised` must be stored atomically with the operation. */
export interface AllAdmitted {
  readonly status: 'admitted';
  readonly raised: readonly { readonly domain: string; readonly fence: Fence }[];
  /** The previous incarnation of the first domain whose incarnation changes. */
  readonly earlierIncarnation: string | undefined;
}

/**
 * Applies {@link admit} to every lease of an operation. The first lease that fails rejects the whole operation. Throws
 * if a fence is below the token that it had `reached`.
 */
export function admitAll(
  leases: readonly FencedLease[],
  stored: (domain: string) => Fence | undefined,
  reached: Reached = UNKNOWN,
): AllAdmitted | Stale | Rejected {
  const raised: { readonly domain: string; readonly fence: Fence }[] = [];
  let earlierIncarnation: string | undefined;
  for (const lease of leases) {
    const { domain } = lease;
    const fence = stored(domain);
    const verdict = admit(fence, lease);
    if (verdict.status !== 'admitted') return verdict;
    checkReached(lease, fence?.token, reached);
    if (verdict.fence !== undefined) raised.push({ domain, fence: verdict.fence });
    earlierIncarnation ??= verdict.earlierIncarnation;
  }
  return { status: 'admitted', raised, earlierIncarnation };
}

/**
 * Copies the fields that guards use, because the caller's object may change during an operation. A decimal token
 * becomes a `bigint`. Throws a TypeError if `lease` is not an object. Invalid fields are copied as they are, so that
 * {@link checkLease} can report them together.
 */
export function copyLease(lease: LeaseInput): FencedLease {
  const given: unknown = lease;
  if (typeof given !== 'object' || given === null) {
    const hint =
      typeof given === 'bigint' || isToken(given)
        ? 'Pass the lease, not its token'
        : 'Note that tryAcquire returns undefined when no lease was granted';
    throw new TypeError(`not a lease: ${String(given)}. ${hint}`);
  }
  const { domain, token: presented, cluster, incarnation, issuer } = lease;
  const token = isToken(presented) ? BigInt(presented) : presented;
  // The issuer of a Fencepost lease follows from its cluster, so the copy omits it.
  const implied = issuer === undefined || (typeof issuer === 'string' && isClusterIssuer(issuer));
  const copy = implied ? { domain, token, cluster, incarnation } : { domain, token, cluster, incarnation, issuer };
  return withRejectionHook(lease.shared === true ? { ...copy, shared: true } : copy, rejectionHookOf(lease));
}
