/**
 * Encodes and decodes forwarded calls and their results (ForwardedCall and ForwardedResult in `peer.proto`). They embed
 * the public request and response messages, so each call needs only one codec.
 */
import type { ForwardableCall } from '../../base/api.js';
import { violation } from '../../base/assert.js';
import { errorMessage } from '../../base/error-message.js';
import { type Failure, isDenial, type Reason } from '../../base/errors.js';
import type * as sent from '../../base/generated/internal.js';
import { MAX_TTL_MS } from '../../base/limits.js';
import type { CallId, CallResult, Principal } from '../../core/replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, encodeInternal } from '../codec/message.js';
import * as proto from '../generated/internal.js';
import { encodeCall, METHOD_OF } from '../public/methods.js';
import { parseRequest, type TtlLimits } from '../public/request-parse.js';
import { isReason } from '../public/status.js';

/** The reason under which a denial is forwarded; see {@link failureOf}. */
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
  readonly longPollMs: number;
  readonly call: ForwardableCall;
}

/** The result of a forwarded call. */
export interface ForwardedResult {
  readonly id: CallId;
  readonly result: CallResult;
}

/** Encodes a ForwardedCall. */
export function encodeForwardedCall({ id, term, principal, timeoutMs, longPollMs, call }: ForwardedCall): Uint8Array {
  return encodeInternal(proto.ForwardedCall, {
    id,
    term,
    principal: principal.name,
    authenticated: principal.authenticated,
    credential: principal.credential,
    timeoutMs: Math.max(0, Math.ceil(timeoutMs)),
    longPollMs: Math.max(0, Math.floor(longPollMs)),
    method: call.type,
    request: encodeCall(call),
    lifelineStep: call.type === 'lifeline' ? call.step : undefined,
  });
}

/** Throws {@link CorruptBytes}, even for a call that only exceeds a limit: the sender should have rejected it. */
export function decodeForwardedCall(bytes: Uint8Array): ForwardedCall {
  const message = decodeInternal(proto.ForwardedCall, bytes, 'forwarded call');
  const { id, term, principal: name, authenticated, credential, timeoutMs, longPollMs } = message;
  const principal = credential === undefined ? { name, authenticated } : { name, authenticated, credential };
  return { id, term, principal, timeoutMs, longPollMs, call: readCall(message) };
}

/** Encodes a ForwardedResult. */
export function encodeForwardedResult({ id, result }: ForwardedResult): Uint8Array {
  return encodeInternal(proto.ForwardedResult, { id, result: resultOf(result) });
}

/** Throws {@link CorruptBytes}. */
export function decodeForwardedResult(bytes: Uint8Array): ForwardedResult {
  const { id, result } = decodeInternal(proto.ForwardedResult, bytes, 'forwarded result');
  if (result.type === 'failure') return { id, result: { type: 'failure', failure: readFailure(result) } };
  return { id, result: result.type === 'answer' ? readResponse(result) : result };
}

function readCall({ method, request, lifelineStep }: sent.ForwardedCall): ForwardableCall {
  const what = `forwarded ${method}`;
  const parsed = parseRequest(METHOD_OF[method].requestDeserialize(request), NO_TTL_LIMITS);
  if ('problems' in parsed) throw new CorruptBytes(what, parsed.problems.join('; '));
  const call = parsed.ok;
  if (call.type === 'getStatus' || call.type === 'getStateHash' || call.type === 'getHistory')
    throw new CorruptBytes(what, 'cannot be forwarded');
  if (call.type === 'lifeline') return { ...call, step: lifelineStep ?? call.step };
  if (call.type !== 'acquire') return call;
  const { requestId } = call;
  if (requestId === undefined) throw new CorruptBytes(what, 'request_id is missing');
  if (call.ttlMs === 0) throw new CorruptBytes(what, 'ttl_ms is missing');
  return { ...call, requestId };
}

function resultOf(result: CallResult): sent.ForwardedResult['result'] {
  if (result.type !== 'answer') return result.type === 'failure' ? failureOf(result.failure) : result;
  const { type, answer, revision } = result;
  if (answer.type === 'getStatus' || answer.type === 'getStateHash' || answer.type === 'getHistory')
    throw violation`${answer.type} was forwarded`;
  const response = METHOD_OF[answer.type].responseSerialize({ header: undefined, answer, version: '' });
  return { type, method: answer.type, revision, response };
}

function readResponse({ type, method, response, revision }: sent.ForwardedAnswer): CallResult {
  try {
    return { type, answer: METHOD_OF[method].responseDeserialize(response).answer, revision };
  } catch (error) {
    throw new CorruptBytes('forwarded response', errorMessage(error), { cause: error });
  }
}

/**
 * A member that predates access files drops the whole stream at a reason that it does not know. A denial therefore
 * travels as INVALID_REQUEST, which is not retried either, with its real reason at the start of the message.
 */
function failureOf({ reason, message, outcome, revision, permanent }: Failure): sent.ForwardedFailure {
  const text = isDenial(reason) ? { reason: DENIAL_CARRIER, message: `${reason}: ${message}` } : { reason, message };
  return { type: 'failure', ...text, outcome, revision, permanent };
}

function readFailure({ reason, message, outcome, revision, permanent }: sent.ForwardedFailure): Failure {
  if (!isReason(reason)) throw new CorruptBytes('forwarded failure', `reason '${reason}' is not known to this version`);
  const [start = ''] = message.split(': ', 1);
  const wrapped = reason === DENIAL_CARRIER && isDenial(start);
  return {
    reason: wrapped ? start : reason,
    message: wrapped ? message.slice(start.length + 2) : message,
    outcome,
    ...(revision !== undefined && { revision }),
    ...(permanent === true && { permanent }),
  };
}
