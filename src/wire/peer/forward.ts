/**
 * Encodes and decodes forwarded calls and their results (ForwardedCall and ForwardedResult in `peer.proto`). They embed
 * the public request and response messages, so each call needs only one codec.
 */
import type { ForwardableCall } from '../../base/api.js';
import { ERRORS, type Failure, isDenial, type Outcome, type Reason } from '../../base/errors.js';
import { MAX_TTL_MS } from '../../base/limits.js';
import type { CallId, CallResult, Principal } from '../../replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import {
  anyText,
  bytes as bytesOf,
  enumName,
  enumNumber,
  flag,
  has,
  integer,
  name,
  type Names,
  part,
  revision,
  variant,
  wellFormed,
} from '../codec/fields.js';
import { uint32, uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, messageType } from '../codec/schema.js';
import { encodeCall, METHOD_OF } from '../public/methods.js';
import { parseRequest, type TtlLimits } from '../public/request-parse.js';

const CALL = messageType('ForwardedCall');
const RESULT = messageType('ForwardedResult');

/**
 * The calls that a node may forward, in the order of their wire numbers. Internal commands such as Expire are absent on
 * purpose: only the leader's own clock may end a lease by time.
 */
export const FORWARDED_METHODS: Names<ForwardableCall['type']> = [
  'acquire',
  'renew',
  'release',
  'withdraw',
  'verify',
  'get',
  'forceRelease',
  'transferLeadership',
  'list',
  'changeLimits',
  'changeMembers',
  'changeSemaphore',
  'listSemaphores',
];
/** In the order of their numbers on the wire. */
export const FAILURE_OUTCOMES: Names<Outcome> = ['not-done', 'unknown'];

/** The reason under which a denial is forwarded; see {@link failureFields}. */
const DENIAL_CARRIER: Reason = 'INVALID_REQUEST';

/** The forwarding node has already applied its TTL limits and its default TTL. */
const NO_TTL_LIMITS: TtlLimits = { minTtlMs: 1, maxTtlMs: MAX_TTL_MS, defaultTtlMs: 0 };

/** A client call that is forwarded to the leader. */
export interface ForwardedCall {
  readonly id: CallId;
  /** The term of the leader that the call is addressed to. */
  readonly term: number;
  readonly principal: Principal;
  /** The time until the client's deadline. It is rounded up to whole milliseconds. */
  readonly timeoutMs: number;
  /** The remaining long-poll time if the call is queued. It is rounded down to whole milliseconds. */
  readonly holdMs: number;
  readonly call: ForwardableCall;
}

/** The result of a forwarded call. */
export interface ForwardedResult {
  readonly id: CallId;
  readonly result: CallResult;
}

/** Encodes a ForwardedCall. */
export function encodeForwardedCall(forwarded: ForwardedCall): Uint8Array {
  return encodeFields(CALL, {
    id: uint64(forwarded.id, 'id'),
    term: uint64(forwarded.term, 'term'),
    principal: wellFormed(forwarded.principal.name, 'principal'),
    authenticated: forwarded.principal.authenticated,
    timeoutMs: uint32(Math.max(0, Math.ceil(forwarded.timeoutMs)), 'timeoutMs'),
    holdMs: uint32(Math.max(0, Math.floor(forwarded.holdMs)), 'holdMs'),
    method: enumNumber(FORWARDED_METHODS, forwarded.call.type),
    request: encodeCall(forwarded.call),
  });
}

/** Throws {@link CorruptBytes}, even for a call that only exceeds a limit: the sender should have rejected it. */
export function decodeForwardedCall(bytes: Uint8Array): ForwardedCall {
  const what = 'forwarded call';
  const fields = decodeFields(CALL, bytes, what);
  const type = enumName(FORWARDED_METHODS, fields, 'method', what);
  return {
    id: integer(fields, 'id', what),
    term: integer(fields, 'term', what),
    principal: { name: name(fields, 'principal', what), authenticated: flag(fields, 'authenticated', what) },
    timeoutMs: integer(fields, 'timeoutMs', what),
    holdMs: integer(fields, 'holdMs', what),
    call: readCall(type, bytesOf(fields, 'request', what), `forwarded ${type}`),
  };
}

/** Encodes a ForwardedResult. */
export function encodeForwardedResult({ id, result }: ForwardedResult): Uint8Array {
  return encodeFields(RESULT, { id: uint64(id, 'id'), ...resultFields(result) });
}

/** Throws {@link CorruptBytes}. */
export function decodeForwardedResult(bytes: Uint8Array): ForwardedResult {
  const what = 'forwarded result';
  const fields = decodeFields(RESULT, bytes, what);
  const id = integer(fields, 'id', what);
  const type = variant(fields, 'result', what);
  const body = part(fields, type, what);
  switch (type) {
    case 'answer':
      return { id, result: readAnswer(body, 'forwarded response') };
    case 'failure':
      return { id, result: { type, failure: readFailure(body, 'forwarded failure') } };
    case 'notLeader':
      return { id, result: { type, outcome: enumName(FAILURE_OUTCOMES, body, 'outcome', what) } };
    default:
      throw new CorruptBytes(what, `has kind '${type}', which this version does not know`);
  }
}

function readCall(type: ForwardableCall['type'], bytes: Uint8Array, what: string): ForwardableCall {
  const parsed = parseRequest(METHOD_OF[type].requestDeserialize(asBuffer(bytes)), NO_TTL_LIMITS);
  if ('problems' in parsed) throw new CorruptBytes(what, parsed.problems.join('; '));
  const call = parsed.ok;
  if (call.type === 'getStatus' || call.type === 'getStateHash') throw new CorruptBytes(what, 'cannot be forwarded');
  if (call.type !== 'acquire') return call;
  const { requestId } = call;
  if (requestId === undefined) throw new CorruptBytes(what, 'request_id is missing');
  if (call.ttlMs === 0) throw new CorruptBytes(what, 'ttl_ms is missing');
  return { ...call, requestId };
}

function resultFields(result: CallResult): Fields {
  switch (result.type) {
    case 'answer': {
      const { answer } = result;
      const response = METHOD_OF[answer.type].responseSerialize({ header: undefined, answer, version: '' });
      const at = uint64(result.revision, 'revision');
      return { answer: { method: numberOf(answer.type), revision: at, response } };
    }
    case 'failure':
      return { failure: failureFields(result.failure) };
    case 'notLeader':
      return { notLeader: { outcome: enumNumber(FAILURE_OUTCOMES, result.outcome) } };
  }
}

/** Returns the method's wire number, and asserts that the method can be forwarded. */
function numberOf(type: string): number {
  return enumNumber<string>(FORWARDED_METHODS, type);
}

function readAnswer(fields: Fields, what: string): CallResult {
  const type = enumName(FORWARDED_METHODS, fields, 'method', what);
  const response = asBuffer(bytesOf(fields, 'response', what));
  try {
    const { answer } = METHOD_OF[type].responseDeserialize(response);
    return { type: 'answer', answer, revision: revision(fields, 'revision', what) };
  } catch (error) {
    if (error instanceof CorruptBytes) throw error;
    throw new CorruptBytes(what, error instanceof Error ? error.message : 'cannot be read', { cause: error });
  }
}

/**
 * A member that predates access files drops the whole stream at a reason that it does not know. A denial therefore
 * travels as INVALID_REQUEST, which is not retried either, with its real reason at the start of the message.
 */
function failureFields(failure: Failure): Fields {
  const wrapped = isDenial(failure.reason);
  return {
    reason: wrapped ? DENIAL_CARRIER : failure.reason,
    message: wrapped ? `${failure.reason}: ${failure.message}` : failure.message,
    outcome: enumNumber(FAILURE_OUTCOMES, failure.outcome),
    revision: failure.revision === undefined ? undefined : uint64(failure.revision, 'revision'),
  };
}

function readFailure(fields: Fields, what: string): Failure {
  const reason = name(fields, 'reason', what);
  if (!isReason(reason)) throw new CorruptBytes(what, `reason '${reason}' is not known to this version`);
  // The message is only displayed, so damaged characters are harmless.
  const message = anyText(fields, 'message', what);
  const [start = ''] = message.split(': ', 1);
  const wrapped = reason === DENIAL_CARRIER && isDenial(start);
  return {
    reason: wrapped ? start : reason,
    message: wrapped ? message.slice(start.length + 2) : message,
    outcome: enumName(FAILURE_OUTCOMES, fields, 'outcome', what),
    ...(has(fields, 'revision') ? { revision: integer(fields, 'revision', what) } : {}),
  };
}

function isReason(value: string): value is Reason {
  return Object.hasOwn(ERRORS, value);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
