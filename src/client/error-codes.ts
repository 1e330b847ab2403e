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
    meaning: 'The domain was not available within `waitMs`, or waiting cannot help. See `reason` and `current`.',
  },
  LEASE_LOST: {
    name: 'LeaseLostError',
    retryable: false,
    outcome: 'not-done',
    meaning: 'The safe deadline passed, or the cluster reported that the lease ended. Stop the work and acquire again.',
  },
  OLD_CLUSTER: {
    name: 'OldClusterError',
    retryable: false,
    outcome: 'unknown',
    meaning: 'The nodes that responded belong to an older incarnation than this client has seen. Stop those nodes.',
  },
  COMPACTED: {
    name: 'CompactedError',
    retryable: false,
    outcome: 'not-done',
    meaning: 'The requested changes are no longer retained. List the current state and observe from there.',
  },
  ABORTED: {
    name: 'AbortedError',
    retryable: false,
    outcome: 'unknown',
    meaning: "The caller's `signal` aborted the call. The client withdraws any grant that the call received.",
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
