/** The client's errors: one hierarchy of classes under {@link FencepostError}, one stable code each. */
import type { NotGrantedReason } from '../base/api.js';
import { assert } from '../base/assert.js';
import { MAX_SLOTS } from '../base/domain.js';
import { brandError } from '../base/error-brand.js';
import { ERRORS, type Failure, type Outcome, type Reason } from '../base/errors.js';
import { stringifyBigints } from '../base/json.js';
import { CLIENT_ERRORS, type ErrorCode } from './error-codes.js';
import type { EndInfo, LeaseInfo } from './views.js';

/** Optional properties for the constructor of an error. */
export interface ErrorDetails {
  /** Whether the call may have taken effect. Default: the outcome of the error's code. */
  readonly outcome?: Outcome;
  /** Whether a retry may succeed. Default: the value for the error's code. */
  readonly retryable?: boolean;
  /** The underlying error. */
  readonly cause?: unknown;
}

/**
 * The base class of the errors that the client throws. Distinguish them with `instanceof` or by `code`. Both also
 * work if a process has loaded the package twice, as ES modules and as CommonJS.
 */
export abstract class FencepostError extends Error {
  static {
    brandError(this, 'FencepostError');
  }

  /** The kind of error. Codes are never renamed or reused. */
  readonly code: ErrorCode;
  /** `not-done` if the call had no effect, and `unknown` if it may have taken effect. */
  readonly outcome: Outcome;
  /** Whether a retry of the same call may succeed. */
  readonly retryable: boolean;

  protected constructor(
    code: ErrorCode,
    facts: { readonly name: string; readonly outcome: Outcome; readonly retryable: boolean },
    message: string,
    details: ErrorDetails = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = facts.name;
    this.code = code;
    this.outcome = details.outcome ?? facts.outcome;
    this.retryable = details.retryable ?? facts.retryable;
  }

  /** Returns the message and all fields for `JSON.stringify`, with tokens and revisions as decimal strings. */
  toJSON(): Record<string, unknown> {
    return { ...stringifyBigints(this), message: this.message };
  }
}

/**
 * The cluster rejected the call or could not complete it. `code` is a key of {@link ERRORS}, which are the same for
 * clients in every language. The message of an error that a node reported ends with the next step.
 */
export class ClusterError extends FencepostError {
  static {
    brandError(this, 'ClusterError');
  }

  /** A key of {@link ERRORS}. */
  declare readonly code: Reason;

  constructor(code: Reason, message: string, details?: ErrorDetails) {
    super(code, { ...ERRORS[code], name: 'ClusterError' }, message, details);
  }
}

/**
 * The nodes that responded belong to an older incarnation of the cluster than this client has seen. The client ignored
 * their responses. Stop those nodes, or remove them from `endpoints`.
 */
export class OldClusterError extends FencepostError {
  static {
    brandError(this, 'OldClusterError');
  }

  /** The code of this class. */
  declare readonly code: 'OLD_CLUSTER';

  constructor(message: string, details?: ErrorDetails) {
    super('OLD_CLUSTER', CLIENT_ERRORS.OLD_CLUSTER, message, details);
  }
}

/** The caller's `signal` aborted the call, and `cause` is the signal's reason. Any grant is withdrawn. */
export class AbortedError extends FencepostError {
  static {
    brandError(this, 'AbortedError');
  }

  /** The code of this class. */
  declare readonly code: 'ABORTED';

  constructor(message: string, details?: ErrorDetails) {
    super('ABORTED', CLIENT_ERRORS.ABORTED, message, details);
  }
}

/** The client was closed before or during the call. */
export class ClosedError extends FencepostError {
  static {
    brandError(this, 'ClosedError');
  }

  /** The code of this class. */
  declare readonly code: 'CLOSED';

  constructor(message: string, details?: ErrorDetails) {
    super('CLOSED', CLIENT_ERRORS.CLOSED, message, details);
  }
}

/** No node responded in time. `outcome` is `not-done` if the call was never sent. */
export class UnreachableError extends FencepostError {
  static {
    brandError(this, 'UnreachableError');
  }

  /** The code of this class. */
  declare readonly code: 'UNREACHABLE';

  constructor(message: string, details?: ErrorDetails) {
    super('UNREACHABLE', CLIENT_ERRORS.UNREACHABLE, message, details);
  }
}

/** The endpoint is not a Fencepost node, or runs a version that this client does not understand. */
export class UnexpectedAnswerError extends FencepostError {
  static {
    brandError(this, 'UnexpectedAnswerError');
  }

  /** The code of this class. */
  declare readonly code: 'UNEXPECTED_ANSWER';

  constructor(message: string, details?: ErrorDetails) {
    super('UNEXPECTED_ANSWER', CLIENT_ERRORS.UNEXPECTED_ANSWER, message, details);
  }
}

/**
 * An option or argument is invalid. The message lists every problem. No request was sent, unless the problem is that
 * a group has another number of shards.
 */
export class InvalidOptionsError extends FencepostError {
  static {
    brandError(this, 'InvalidOptionsError');
  }

  /** The code of this class. */
  declare readonly code: 'INVALID_OPTIONS';

  constructor(message: string, details?: ErrorDetails) {
    super('INVALID_OPTIONS', CLIENT_ERRORS.INVALID_OPTIONS, message, details);
  }
}

const CLASSES = {
  OLD_CLUSTER: OldClusterError,
  ABORTED: AbortedError,
  CLOSED: ClosedError,
  UNREACHABLE: UnreachableError,
  UNEXPECTED_ANSWER: UnexpectedAnswerError,
  INVALID_OPTIONS: InvalidOptionsError,
} as const;

/** Creates an error of the class that belongs to `code`. Errors with extra fields need their own constructors. */
export function errorWith(
  code: Exclude<ErrorCode, 'NOT_GRANTED' | 'LEASE_LOST' | 'COMPACTED'>,
  message: string,
  details?: ErrorDetails,
): FencepostError {
  return isClientCode(code) ? new CLASSES[code](message, details) : new ClusterError(code, message, details);
}

function isClientCode(code: ErrorCode): code is keyof typeof CLASSES {
  return code in CLASSES;
}

/** Copies the error of a call, with a different message or outcome. */
export function rewrapError(
  { code, retryable }: FencepostError,
  message: string,
  details: ErrorDetails,
): FencepostError {
  assert(
    code !== 'NOT_GRANTED' && code !== 'LEASE_LOST' && code !== 'COMPACTED',
    () => `${code} is not the error of a call and cannot be copied`,
  );
  return errorWith(code, message, { retryable, ...details });
}

/** Creates the error for a failure that the node at `endpoint` reported. */
export function errorFromFailure(failure: Failure, endpoint: string): ClusterError {
  return new ClusterError(failure.reason, `${failure.message} (from ${endpoint}). ${ERRORS[failure.reason].remedy}`, {
    outcome: failure.outcome,
    ...(failure.permanent && { retryable: false }),
  });
}

/** The lease was not granted within `waitMs`, or waiting cannot help. */
export class NotGrantedError extends FencepostError {
  static {
    brandError(this, 'NotGrantedError');
  }

  /** The code of this class. */
  declare readonly code: 'NOT_GRANTED';
  /** The requested domain. */
  readonly domain: string;
  /**
   * Why the lease was not granted.
   *
   * - `held`: the lease in `current` holds the domain.
   * - `wait_over`: the domain was still unavailable after `waitMs`.
   * - `queue_full`: the domain's queue has reached its limit.
   * - `cool_down`: the previous lease's cool-down or minimum hold has not ended.
   * - `slots_differ`: the name is in use with a different number of slots.
   * - `recovering`: the cluster was bootstrapped with a grant freeze (`--grant-freeze`) that has not ended.
   */
  readonly reason: NotGrantedReason;
  /** The lease that holds the domain, if any. */
  readonly current: LeaseInfo | undefined;

  /** `own` is true if the requesting client itself holds `current`. */
  constructor(domain: string, reason: NotGrantedReason, current: LeaseInfo | undefined, waitMs: number, own = false) {
    super(
      'NOT_GRANTED',
      CLIENT_ERRORS.NOT_GRANTED,
      `${domain} was not granted${waited(reason, waitMs)}: ${own ? heldByThisClient(reason) : why(reason, current)}.` +
        (current?.shared === true ? ` ${READER_RULES}` : '') +
        (current?.lifelineNote === undefined ? '' : ` ${current.lifelineNote}`),
      {
        retryable: reason !== 'slots_differ',
      },
    );
    this.domain = domain;
    this.reason = reason;
    this.current = current;
  }
}

/** Why even a reader may be rejected by a domain that readers hold. */
export const READER_RULES = `Up to ${MAX_SLOTS} readers share it, and none overtakes a waiting writer.`;

/** The client cannot tell an unrelated task, such as another request, from code that runs under the lease. */
function heldByThisClient(reason: NotGrantedReason): string {
  return (
    'this client already holds it, and leases are not re-entrant. If another task of this process holds it, try again ' +
    `later, or ${reason === 'wait_over' ? 'increase' : 'set'} waitMs. If this call runs under that lease, pass the lease to ` +
    'the nested code instead'
  );
}

function waited(reason: NotGrantedReason, waitMs: number): string {
  return reason === 'wait_over' ? ` within waitMs = ${waitMs}` : '';
}

/** Describes the obstacle and the next step. */
function why(reason: NotGrantedReason, current: LeaseInfo | undefined): string {
  const holder =
    current === undefined ? 'another client' : `${JSON.stringify(current.holder)} under token ${current.token}`;
  switch (reason) {
    case 'held':
      return `it is held by ${holder}. Try again later, or set waitMs to wait for it`;
    case 'wait_over':
      return `it is still held by ${holder}. Increase waitMs, or try again later`;
    case 'queue_full':
      return 'its queue is full. Try again later';
    case 'cool_down':
      return 'it is in cool-down because its last lease expired or had a minimum hold. Try again later, or set waitMs to wait for it';
    case 'slots_differ':
      return 'the name is in use with a different number of slots. Use that number or another name, or let an operator change it with fencepost semaphore';
    case 'recovering':
      return 'the cluster grants no leases until the freeze after its bootstrap ends. Try again later, or set waitMs to wait for it';
  }
}

const NOT_HELD = {
  jeopardy: 'may be lost: the process was paused, or its clock has jumped',
  released: 'has been released',
} as const;

/**
 * The lease is lost, and its work must stop. This error is the `reason` of an aborted {@link Lease.signal}. Its `outcome`
 * is `unknown`, because the work may have committed. It is `not-done` only if {@link Client.acquireAll} lost one lease
 * while it waited for another.
 */
export class LeaseLostError extends FencepostError {
  static {
    brandError(this, 'LeaseLostError');
  }

  /** The code of this class. */
  declare readonly code: 'LEASE_LOST';
  /** The domain of the lost lease. */
  readonly domain: string;
  /** The fencing token of the lost lease. */
  readonly token: bigint;
  /** How the lease ended, if the cluster reported it. Undefined if the client ended it, as at the safe deadline. */
  readonly ended: EndInfo | undefined;
  /** True if the lease's `progressTimeoutMs` has passed, and otherwise absent. */
  declare readonly noProgress?: true;
  /** True if the lease's `check` has failed only because of a jeopardy, which a renewal can end, and otherwise absent. */
  declare readonly jeopardy?: true;

  /** `denial` is the error with which a node denied a renewal, if none has succeeded since. It becomes the `cause`. */
  constructor(
    domain: string,
    token: bigint,
    ended: EndInfo | undefined,
    denial?: FencepostError,
    cause?: 'no_progress' | 'jeopardy' | 'released',
  ) {
    const noProgress = cause === 'no_progress';
    const denied = denial === undefined ? '' : `, because renewals were denied with ${denial.code}`;
    const own = noProgress
      ? 'its work did not call progress() within progressTimeoutMs'
      : `no renewal was confirmed before its safe deadline${denied}`;
    const why =
      ended === undefined
        ? own
        : `the cluster ended it with reason ${ended.reason}${ended.note === '' ? '' : ` (${ended.note})`}`;
    const found = cause === undefined || noProgress ? `is lost: ${why}` : NOT_HELD[cause];
    super(
      'LEASE_LOST',
      CLIENT_ERRORS.LEASE_LOST,
      `The lease of ${domain} under token ${token} ${found}. Stop its work, and acquire a new lease to continue.`,
      { cause: denial },
    );
    this.domain = domain;
    this.token = token;
    this.ended = ended;
    if (noProgress) this.noProgress = true;
    if (cause === 'jeopardy') this.jeopardy = true;
  }
}

/** An observer missed changes that no node retains any longer. Start a new watch, and then read the current state again. */
export class CompactedError extends FencepostError {
  static {
    brandError(this, 'CompactedError');
  }

  /** The code of this class. */
  declare readonly code: 'COMPACTED';
  /** The oldest revision from which changes can be observed. */
  readonly oldestRevision: bigint;

  constructor(from: bigint, oldestRevision: bigint, why: string) {
    super(
      'COMPACTED',
      CLIENT_ERRORS.COMPACTED,
      `The changes from revision ${from} are no longer retained (${why}); the oldest available revision is ${oldestRevision}. ` +
        'Start a new watch, and then read the current state again.',
    );
    this.oldestRevision = oldestRevision;
  }
}

/** Rethrows a rejection of `work` as an uncaught exception. It would be a bug in the client and must not be hidden. */
export function throwIfRejected(work: Promise<unknown>): void {
  work.catch((error: unknown) => {
    queueMicrotask(() => {
      throw error;
    });
  });
}
