/** The codes of errors that the client itself raises, with the class and the meaning of each. */
import type { Outcome, Reason } from '../base/errors.js';

/** The properties of one client error code. */
export interface ClientErrorRow {
  /** The name of the error class. */
  readonly name: string;
  readonly retryable: boolean;
  /** The default outcome. The code that raises the error may override it. */
  readonly outcome: Outcome;
  /** The cause and the next step. */
  readonly meaning: string;
}

/**
 * The errors that the client itself raises, by code: class name, default `retryable` and `outcome`, and meaning. Errors
 * that a node reports are {@link ClusterError}s and are listed in {@link ERRORS}. `docs/errors.md` shows both tables.
 */
export const CLIENT_ERRORS = {
  NOT_GRANTED: {
    name: 'NotGrantedError',
    retryable: true,
    outcome: 'not-done',
    meaning:
      'The domain did not become available within the wait time (`waitMs`), or the request was denied for a reason that waiting cannot change. The field `reason` says why, and `current` describes the lease that holds the domain.',
  },
  LEASE_LOST: {
    name: 'LeaseLostError',
    retryable: false,
    // The work may have committed.
    outcome: 'unknown',
    meaning:
      'The lease was not renewed before its safe deadline, or the cluster reported that the lease has ended. Stop the work. What it has committed stays committed, so check that before you repeat it under a new lease.',
  },
  OLD_CLUSTER: {
    name: 'OldClusterError',
    retryable: false,
    outcome: 'unknown',
    meaning:
      'The cluster was restored or rebuilt, and this client has seen the new incarnation, but nodes of an older incarnation responded. Stop those old nodes.',
  },
  COMPACTED: {
    name: 'CompactedError',
    retryable: false,
    outcome: 'not-done',
    meaning:
      'A watch (`observe`) asked for past changes that the cluster no longer keeps. Start a new watch without a start revision, and then read the current state again.',
  },
  ABORTED: {
    name: 'AbortedError',
    retryable: false,
    outcome: 'unknown',
    meaning:
      'The caller cancelled the call through its `signal`. If the cluster had already granted the lease, the client gives the lease back.',
  },
  CLOSED: { name: 'ClosedError', retryable: false, outcome: 'unknown', meaning: 'The client was closed.' },
  UNREACHABLE: {
    name: 'UnreachableError',
    retryable: true,
    outcome: 'unknown',
    meaning: 'No node responded in time. The outcome is `not-done` if the call was never sent.',
  },
  UNEXPECTED_ANSWER: {
    name: 'UnexpectedAnswerError',
    retryable: false,
    outcome: 'unknown',
    meaning: 'The endpoint is not a Fencepost node, or runs a version that this client does not understand.',
  },
  INVALID_OPTIONS: {
    name: 'InvalidOptionsError',
    retryable: false,
    outcome: 'not-done',
    meaning: 'An option or argument is invalid. The message lists every problem.',
  },
} as const satisfies Record<string, ClientErrorRow>;

/** The stable upper-case name of an error: a key of {@link ERRORS} or of {@link CLIENT_ERRORS}. */
export type ErrorCode = Reason | keyof typeof CLIENT_ERRORS;
