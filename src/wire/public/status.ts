/**
 * Converts between failures and gRPC statuses: a code, a message and trailers. Plain-text trailers let any client read
 * the failure. `grpc-status-details-bin` repeats it as a `google.rpc.Status` with ErrorInfo and RetryInfo.
 */
import { ERRORS, type Failure, type Outcome, type Reason } from '../../base/errors.js';
import { encode, type Init, type MessageType } from '../codec/message.js';
import { type Any, ErrorInfo, RetryInfo, Status } from '../generated/google.js';

/** The trailer with the error's stable name. */
export const TRAILER_REASON = 'fencepost-reason';
/** The trailer with the outcome, `not-done` or `unknown`. */
export const TRAILER_OUTCOME = 'fencepost-outcome';
/** The trailer with the delay before a retry, in milliseconds. It is absent if a retry cannot help. */
export const TRAILER_RETRY_DELAY = 'retry-delay-ms';
/** The trailer with a revision to use as `seen_revision` of a new request id. Only REQUEST_TOO_OLD sets it. */
export const TRAILER_REVISION = 'fencepost-revision';
/** The trailer that is `true` if the error lasts until an operator acts. */
const TRAILER_PERMANENT = 'fencepost-permanent';
/** The trailer with the encoded `google.rpc.Status`. */
export const TRAILER_DETAILS = 'grpc-status-details-bin';

/** The `ErrorInfo.domain` of every Fencepost error. */
const ERROR_DOMAIN = 'fencepost';

/**
 * The maximum percent-encoded length of an error message. The trailers carry the message twice, and most gRPC clients
 * substitute their own error if the trailers exceed 8 KiB.
 */
const MAX_MESSAGE_LENGTH = 3_000;

/** The status of a failed call. Trailers whose key ends in `-bin` have binary values. */
export interface CallStatus {
  /** gRPC status code. */
  readonly code: number;
  readonly message: string;
  readonly trailers: readonly (readonly [key: string, value: string | Uint8Array])[];
}

/** The part of grpc-js's Metadata that is read here. */
export interface Trailers {
  get(key: string): readonly (string | Uint8Array)[];
}

/** A failure as a client receives it. */
export interface ReceivedFailure {
  readonly failure: Failure;
  /** 0 when a retry cannot help. */
  readonly retryDelayMs: number;
}

/** Builds the status with which a server fails a call. */
export function failureToStatus(original: Failure): CallStatus {
  const failure = { ...original, message: shortened(original.message) };
  const { code, retryDelayMs } = ERRORS[failure.reason];
  const trailers: [string, string | Uint8Array][] = [
    [TRAILER_REASON, failure.reason],
    [TRAILER_OUTCOME, failure.outcome],
  ];
  if (retryDelayMs > 0) trailers.push([TRAILER_RETRY_DELAY, String(retryDelayMs)]);
  if (failure.revision !== undefined) trailers.push([TRAILER_REVISION, String(failure.revision)]);
  if (failure.permanent) trailers.push([TRAILER_PERMANENT, 'true']);
  trailers.push([TRAILER_DETAILS, encodeStatus(failure, code, retryDelayMs)]);
  return { code, message: failure.message, trailers };
}

/** A message may quote a request, so it can have any length and can end within a surrogate pair. */
function shortened(message: string): string {
  let kept = '';
  let length = 0;
  for (const character of message.slice(0, MAX_MESSAGE_LENGTH + 1).toWellFormed()) {
    length += encodeURI(character).length;
    if (length > MAX_MESSAGE_LENGTH) return `${kept} ...`;
    kept += character;
  }
  return kept;
}

/**
 * Reads the failure in a call's trailers. Returns undefined if they do not come from a Fencepost node, because the call
 * did not reach one or its response was lost. An unknown reason from a newer server becomes LEADER_CHANGED if it has a
 * retry delay, and INTERNAL otherwise. The original reason is then prepended to the message.
 */
export function failureFromTrailers(message: string, trailers: Trailers): ReceivedFailure | undefined {
  const name = textOf(trailers, TRAILER_REASON);
  if (name === undefined) return undefined;
  const retryDelayMs = digitsOf(trailers, TRAILER_RETRY_DELAY) ?? 0;
  // Unless the trailer says `not-done`, the call may have taken effect.
  const outcome = textOf(trailers, TRAILER_OUTCOME) === ('not-done' satisfies Outcome) ? 'not-done' : 'unknown';
  const revision = digitsOf(trailers, TRAILER_REVISION);
  const permanent = textOf(trailers, TRAILER_PERMANENT) === 'true';
  return receivedFailure({ name, message, outcome, retryDelayMs, revision, permanent });
}

/** Like {@link failureFromTrailers}, for a failure whose fields are already decoded. */
export function receivedFailure(fields: {
  readonly name: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly retryDelayMs: number;
  readonly revision: number | undefined;
  readonly permanent: boolean;
}): ReceivedFailure {
  const { name, message, outcome, retryDelayMs, revision, permanent } = fields;
  const known = isReason(name);
  const failure: Failure = {
    reason: known ? name : retryDelayMs > 0 ? 'LEADER_CHANGED' : 'INTERNAL',
    message: known ? message : `${name}: ${message}`,
    outcome,
    ...(revision === undefined ? {} : { revision }),
    ...(permanent && { permanent }),
  };
  return { failure, retryDelayMs };
}

/** Whether this version knows the reason. */
export function isReason(name: string): name is Reason {
  return Object.hasOwn(ERRORS, name);
}

function textOf(trailers: Trailers, key: string): string | undefined {
  const value = trailers.get(key)[0];
  return typeof value === 'string' ? value : undefined;
}

function digitsOf(trailers: Trailers, key: string): number | undefined {
  const text = textOf(trailers, key);
  if (text === undefined || !/^\d{1,16}$/.test(text)) return undefined;
  const value = Number(text);
  return Number.isSafeInteger(value) ? value : undefined;
}

function encodeStatus(
  { reason, message, outcome, revision, permanent }: Failure,
  code: number,
  retryDelayMs: number,
): Uint8Array {
  const metadata = Object.entries<string>({ outcome, remedy: ERRORS[reason].remedy });
  if (revision !== undefined) metadata.push(['revision', String(revision)]);
  if (permanent) metadata.push(['permanent', 'true']);
  const details = [packed(ErrorInfo, { reason, domain: ERROR_DOMAIN, metadata })];
  const retryDelay = { seconds: Math.floor(retryDelayMs / 1_000), nanos: (retryDelayMs % 1_000) * 1_000_000 };
  if (retryDelayMs > 0) details.push(packed(RetryInfo, { retryDelay }));
  return encode(Status, { code, message, details });
}

function packed<T extends object>(type: MessageType<T>, message: NoInfer<Init<T>>): Any {
  return { typeUrl: `type.googleapis.com/${type.name}`, value: encode(type, message) };
}
