/** Encodes and decodes calls and responses as the production server and channel do. Without codecs, objects pass. */
import type { Call, Header } from '../../../../src/base/api.js';
import { ERRORS, failure, type Failure } from '../../../../src/base/errors.js';
import { MAX_TTL_MS } from '../../../../src/base/limits.js';
import type { Reply } from '../../../../src/client/rpc/channel.js';
import type { CallResult } from '../../../../src/core/replica/types.js';
import { METHOD_OF, encodeCall } from '../../../../src/wire/public/methods.js';
import { parseRequest } from '../../../../src/wire/public/request-parse.js';
import { failureFromTrailers, failureToStatus } from '../../../../src/wire/public/status.js';

/** Permissive limits, because each run chooses its own TTLs. */
export const TTL_LIMITS = { minTtlMs: 1, maxTtlMs: MAX_TTL_MS, defaultTtlMs: 15_000 };

/** Returns the call as the node parses it, or the failure with which the node rejects an invalid request. */
export function parseAtNode(call: Call, codecs: boolean): Call | Failure {
  if (!codecs) return call;
  const parsed = parseRequest(METHOD_OF[call.type].requestDeserialize(encodeCall(call)), TTL_LIMITS);
  if ('problems' in parsed) return failure('INVALID_REQUEST', parsed.problems.join('; '));
  const { ok } = parsed;
  if (ok.type !== 'acquire') return ok;
  if (ok.requestId === undefined) return failure('INVALID_REQUEST', 'the decoded request has no request id');
  return { ...ok, requestId: ok.requestId };
}

/** Returns the reply that the client decodes from a node's result. */
export function replyOf(call: Call, header: Header, result: CallResult, codecs: boolean): Reply {
  switch (result.type) {
    case 'answer':
      if (codecs) return throughBytes(call, header, result.answer);
      return { type: 'answer', header: hasHeader(call) ? header : undefined, answer: result.answer, version: '' };
    case 'failure':
      return failureReply(result.failure, codecs);
    case 'notLeader':
      return failureReply(failure('INTERNAL', 'the internal result notLeader was returned to a client'), codecs);
  }
}

/** Returns the reply that the client decodes from a failure. */
export function failureReply(error: Failure, codecs: boolean): Reply {
  if (!codecs) return { type: 'failure', failure: error, retryDelayMs: ERRORS[error.reason].retryDelayMs };
  const { message, trailers } = failureToStatus(error);
  const found = failureFromTrailers(message, {
    get: (key) => trailers.filter(([name]) => name === key).map(([, value]) => value),
  });
  return found === undefined
    ? { type: 'unexpected', why: 'a failure without trailers' }
    : { type: 'failure', ...found };
}

function throughBytes(call: Call, header: Header, response: Extract<CallResult, { type: 'answer' }>['answer']): Reply {
  try {
    const bytes = METHOD_OF[response.type].responseSerialize({ header, answer: response, version: '' });
    return { type: 'answer', ...METHOD_OF[call.type].responseDeserialize(bytes) };
  } catch (error) {
    return { type: 'unexpected', why: error instanceof Error ? error.message : String(error) };
  }
}

/** The responses to these operator calls have no header. */
function hasHeader(call: Call): boolean {
  return call.type !== 'forceRelease' && call.type !== 'transferLeadership' && call.type !== 'getStateHash';
}
