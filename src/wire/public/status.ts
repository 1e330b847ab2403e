/**
 * Converts between failures and gRPC statuses: a code, a message and trailers. Plain-text trailers let any client read
 * the failure. `grpc-status-details-bin` repeats it as a `google.rpc.Status` with ErrorInfo and RetryInfo. Those
 * messages are encoded by hand, because this project does not include their `.proto` files.
 */
import protobuf from 'protobufjs';
import { ERRORS, type Failure, type Outcome, type Reason } from '../../base/errors.js';
import { LENGTH_DELIMITED, VARINT } from '../codec/tags.js';

/** The trailer with the error's stable name. */
export const TRAILER_REASON = 'fencepost-reason';
/** The trailer with the outcome, `not-done` or `unknown`. */
export const TRAILER_OUTCOME = 'fencepost-outcome';
/** The trailer with the delay before a retry, in milliseconds. It is absent if a retry cannot help. */
export const TRAILER_RETRY_DELAY = 'retry-delay-ms';
/** The trailer with a revision to use as `seen_revision` of a new request id. Only REQUEST_TOO_OLD sets it. */
export const TRAILER_REVISION = 'fencepost-revision';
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
  return receivedFailure({ name, message, outcome, retryDelayMs, revision: digitsOf(trailers, TRAILER_REVISION) });
}

/** Like {@link failureFromTrailers}, for a failure whose fields are already decoded. */
export function receivedFailure(fields: {
  readonly name: string;
  readonly message: string;
  readonly outcome: Outcome;
  readonly retryDelayMs: number;
  readonly revision: number | undefined;
}): ReceivedFailure {
  const { name, message, outcome, retryDelayMs, revision } = fields;
  const known = isReason(name);
  const failure: Failure = {
    reason: known ? name : retryDelayMs > 0 ? 'LEADER_CHANGED' : 'INTERNAL',
    message: known ? message : `${name}: ${message}`,
    outcome,
    ...(revision === undefined ? {} : { revision }),
  };
  return { failure, retryDelayMs };
}

function isReason(name: string): name is Reason {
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

function encodeStatus(failure: Failure, code: number, retryDelayMs: number): Uint8Array {
  // google.rpc.Status: code = 1, message = 2, details = 3 (repeated google.protobuf.Any).
  const status = protobuf.Writer.create();
  status.uint32(key(1, VARINT)).int32(code);
  status.uint32(key(2, LENGTH_DELIMITED)).string(failure.message);
  status.uint32(key(3, LENGTH_DELIMITED)).bytes(packed('google.rpc.ErrorInfo', errorInfo(failure)));
  if (retryDelayMs > 0) {
    status.uint32(key(3, LENGTH_DELIMITED)).bytes(packed('google.rpc.RetryInfo', retryInfo(retryDelayMs)));
  }
  return status.finish();
}

/** google.rpc.ErrorInfo: reason = 1, domain = 2, metadata = 3 (map of string to string). */
function errorInfo(failure: Failure): Uint8Array {
  const info = protobuf.Writer.create();
  info.uint32(key(1, LENGTH_DELIMITED)).string(failure.reason);
  info.uint32(key(2, LENGTH_DELIMITED)).string(ERROR_DOMAIN);
  const metadata: [string, string][] = [
    ['outcome', failure.outcome],
    ['remedy', ERRORS[failure.reason].remedy],
  ];
  if (failure.revision !== undefined) metadata.push(['revision', String(failure.revision)]);
  for (const [name, value] of metadata) {
    info.uint32(key(3, LENGTH_DELIMITED)).fork();
    info.uint32(key(1, LENGTH_DELIMITED)).string(name).uint32(key(2, LENGTH_DELIMITED)).string(value);
    info.ldelim();
  }
  return info.finish();
}

/** google.rpc.RetryInfo: retry_delay = 1, a google.protobuf.Duration: seconds = 1, nanos = 2. */
function retryInfo(delayMs: number): Uint8Array {
  const info = protobuf.Writer.create();
  info.uint32(key(1, LENGTH_DELIMITED)).fork();
  info.uint32(key(1, VARINT)).int64(Math.floor(delayMs / 1_000));
  info.uint32(key(2, VARINT)).int32((delayMs % 1_000) * 1_000_000);
  return info.ldelim().finish();
}

/** google.protobuf.Any: type_url = 1, value = 2. */
function packed(type: string, value: Uint8Array): Uint8Array {
  const any = protobuf.Writer.create();
  any.uint32(key(1, LENGTH_DELIMITED)).string(`type.googleapis.com/${type}`);
  any.uint32(key(2, LENGTH_DELIMITED)).bytes(value);
  return any.finish();
}

function key(field: number, wireType: number): number {
  return (field << 3) | wireType;
}
