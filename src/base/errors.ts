/**
 * The errors that the server can return to a client. The key is the `fencepost-reason` trailer, and a key is never
 * renamed or reused. Results such as "held" or "the lease has ended" are ordinary responses, not errors.
 */

/** The effect of a failed call. `not-done`: the call had no effect. `unknown`: the call may have taken effect. */
export type Outcome = 'not-done' | 'unknown';

interface Row {
  /** gRPC status code. */
  readonly code: number;
  /** Whether the same call, with the same request id, may succeed if it is sent again. */
  readonly retryable: boolean;
  /** The default outcome. The code that raises the error may override it. */
  readonly outcome: Outcome;
  /** The delay before a retry, in milliseconds; 0 if a retry cannot help. */
  readonly retryDelayMs: number;
  /** The next step for the caller or the operator. */
  readonly remedy: string;
}

const INVALID_ARGUMENT = 3;
const NOT_FOUND = 5;
const DEADLINE_EXCEEDED = 4;
const PERMISSION_DENIED = 7;
const RESOURCE_EXHAUSTED = 8;
const FAILED_PRECONDITION = 9;
const INTERNAL = 13;
const UNAVAILABLE = 14;
const UNAUTHENTICATED = 16;

/**
 * Every error that the server can return, by reason: its gRPC status code, whether a retry may help, its default
 * outcome, the retry delay in milliseconds, and the remedy. The table in `docs/errors.md` is generated from this one.
 */
export const ERRORS = {
  INVALID_REQUEST: {
    code: INVALID_ARGUMENT,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy: 'Correct the fields that the message names.',
  },
  REQUEST_ID_REUSED: {
    code: INVALID_ARGUMENT,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy:
      'An earlier acquire had this request id, but different parameters. To retry that acquire, repeat its parameters. For another acquire, use a new id.',
  },
  REQUEST_TOO_OLD: {
    code: FAILED_PRECONDITION,
    retryable: false,
    outcome: 'unknown',
    retryDelayMs: 0,
    remedy:
      'The request is so old that the cluster may have forgotten whether it was granted. If you sent this request id before, withdraw it first. Then acquire with a new id. If you call gRPC directly, copy the trailer fencepost-revision of this error into seen_revision.',
  },
  NO_LEADER: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 200,
    remedy:
      'The node knows no leader. Retry on another node. If the error persists, check that a majority of the nodes is running.',
  },
  LEADER_CHANGED: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'unknown',
    retryDelayMs: 50,
    remedy: 'The leader changed while the call was in flight. Retry with the same request id.',
  },
  SHUTTING_DOWN: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'unknown',
    retryDelayMs: 50,
    remedy: 'The node is shutting down. Retry on another node.',
  },
  TOO_MANY_HELD_CALLS: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 500,
    remedy:
      'The node knows no leader, and too many calls are already waiting there for an election. Retry later on another node.',
  },
  NODE_BEHIND: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 500,
    remedy:
      "The node has not yet reached the revision in the call, or the cluster's latest access rules. Retry, on another node if you can. If the error about a revision persists, that revision comes from another cluster, or from before a restore or a rollback of the data. Then start the watch again without a start revision, or send the acquire with a seen_revision from a new response. The log of the leader has the details.",
  },
  OVERLOADED: {
    code: RESOURCE_EXHAUSTED,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 100,
    remedy:
      'A node has too much work, or too many responses that its clients have not read. Retry later and reduce the load.',
  },
  QUOTA_EXCEEDED: {
    code: RESOURCE_EXHAUSTED,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 1_000,
    remedy:
      'The quota that the message names is exhausted. Release what you no longer need, or raise the limit if it is configurable.',
  },
  DISK_FULL: {
    code: RESOURCE_EXHAUSTED,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 5_000,
    remedy:
      'Free disk space is below the diskFloorBytes setting on the leader or on at least half of the voters. New leases are rejected, while renewals and releases continue. Free some space, and the error clears by itself.',
  },
  DISK_DAMAGED: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 1_000,
    remedy:
      'The node has found damage on its disk while it read a backup, and has raised an alarm. Save the backup from another node.',
  },
  TIMED_OUT: {
    code: DEADLINE_EXCEEDED,
    retryable: true,
    outcome: 'unknown',
    retryDelayMs: 50,
    remedy: 'The call reached its deadline without a response. Retry with the same request id.',
  },
  NOT_A_VOTER: {
    code: FAILED_PRECONDITION,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy: 'Leadership can be transferred only to a voter. Name a node that `fencepost status` lists as a voter.',
  },
  UNKNOWN_MEMBER: {
    code: NOT_FOUND,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy: 'No member has this name. `fencepost status` lists the members.',
  },
  WOULD_LOSE_QUORUM: {
    code: FAILED_PRECONDITION,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy:
      'After this membership change the leader could not reach a majority of the voters, so the cluster would be unavailable. Start the missing members first, or force the change with --force.',
  },
  MEMBER_REFUSED: {
    code: FAILED_PRECONDITION,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy: 'The membership change cannot be made as requested. The message gives the reason and the next step.',
  },
  TRANSFER_FAILED: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'unknown',
    retryDelayMs: 1_000,
    remedy:
      'The leadership transfer did not finish within an election timeout. Check that the target is reachable and caught up, then retry.',
  },
  NOT_FORMED: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 1_000,
    remedy:
      'This node has not bootstrapped or joined a cluster yet. `fencepost status` and the log of the node give the reason.',
  },
  KEYS_UNAVAILABLE: {
    code: UNAVAILABLE,
    retryable: true,
    outcome: 'not-done',
    retryDelayMs: 100,
    remedy:
      'This node cannot verify the bearer token now: it lacks the signing keys of the identity provider, or too many calls are waiting for verification. Retry on another node.',
  },
  UNAUTHENTICATED: {
    code: UNAUTHENTICATED,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy:
      'The node could not identify the caller. Present a bearer token or a client certificate that the access file lists.',
  },
  PERMISSION_DENIED: {
    code: PERMISSION_DENIED,
    retryable: false,
    outcome: 'not-done',
    retryDelayMs: 0,
    remedy:
      'The roles of the caller do not allow this call. If the call is intended, ask an operator to add the role to the access file of every node.',
  },
  INTERNAL: {
    code: INTERNAL,
    retryable: false,
    outcome: 'unknown',
    retryDelayMs: 0,
    remedy: 'This is a bug in Fencepost. Report it with the log of the node that responded.',
  },
} as const satisfies Record<string, Row>;

/** The stable, upper-case name of a server error: a key of {@link ERRORS}. */
export type Reason = keyof typeof ERRORS;

/** The reasons with which a node enforces its access file. */
export type DenialReason = Extract<Reason, 'UNAUTHENTICATED' | 'PERMISSION_DENIED'>;

/** Whether `code` is a {@link DenialReason}. */
export function isDenial(code: string): code is DenialReason {
  return code === 'UNAUTHENTICATED' || code === 'PERMISSION_DENIED';
}

/** An error as plain data, as it travels between modules, between nodes and to the client. */
export interface Failure {
  readonly reason: Reason;
  /** A message for people that names the subject, the limit and the next step. */
  readonly message: string;
  readonly outcome: Outcome;
  /** For REQUEST_TOO_OLD only: a `seen_revision` for a new request id. Sent as the `fencepost-revision` trailer. */
  readonly revision?: number;
  /**
   * Set if this failure lasts until an operator acts, although its reason is retryable. The failure keeps its retry
   * delay, so that a client which retries by the reason alone still pauses.
   */
  readonly permanent?: true;
}

/** Creates a failure. Its outcome comes from {@link ERRORS} unless `more` overrides it. */
export function failure(reason: Reason, message: string, more: { outcome?: Outcome; revision?: number } = {}): Failure {
  const { outcome } = ERRORS[reason];
  return { reason, message, outcome, ...more };
}
