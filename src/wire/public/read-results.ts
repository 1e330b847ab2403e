/** Decodes a PipelineResponse into the responses that unary calls use, so that `response-decode.ts` validates both. */
import type { Header } from '../../base/api.js';
import { StrictReader } from './messages.js';
import {
  endReasonName,
  notGrantedReasonName,
  PIPELINE_RESPONSE,
  type PipelineAnswer,
  type PipelineCall,
} from './pipeline-messages.js';
import { int64, kindsOf, type LongWords, type Raw, refOrNull, safe } from './raw.js';
import { readHeader, readResponse } from './response-decode.js';
import { scanResults } from './results-scan.js';
import { receivedFailure, type ReceivedFailure } from './status.js';
import type { ResponseMessages, WireEnded, WireHeader, WireLease, WireResponse } from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';

/** The result of one operation, as the client decodes it. */
export type PipelineResult =
  | { readonly id: number; readonly type: 'answer'; readonly answer: PipelineAnswer }
  | ({ readonly id: number; readonly type: 'failure' } & ReceivedFailure);

interface RawError {
  readonly reason: string;
  readonly message: string;
  readonly outcomeUnknown: boolean;
  readonly retryDelayMs: number;
  readonly revision: LongWords;
}
type RawResult = { readonly id: number; readonly error: RawError | null } & {
  readonly [T in PipelineCall['type']]: Raw<ResponseMessages[T]> | null;
};

interface Results {
  readonly header: Header;
  readonly results: readonly PipelineResult[];
}

/** Decodes the header and results of a PipelineResponse. Throws {@link UnexpectedResponse}. */
export function readResults(bytes: Buffer): Results {
  const scanned = scanResults(bytes);
  if (scanned === undefined) return readAnyResults(bytes);
  const header = readHeader(scanned.header);
  return { header, results: scanned.results.map(({ id, response }) => answerOf(id, response)) };
}

/** Works like {@link readResults}, but always uses protobufjs. */
export function readAnyResults(bytes: Buffer): Results {
  let message: { readonly header: Raw<WireHeader> | null; readonly results: readonly RawResult[] };
  try {
    message = PIPELINE_RESPONSE.decode(new StrictReader(bytes)) as unknown as typeof message;
  } catch (error) {
    throw new UnexpectedResponse('the response', 'is not a valid PipelineResponse', { cause: error });
  }
  if (message.header === null) throw new UnexpectedResponse('header', 'is missing');
  // A spread would miss absent fields, because their defaults are on the prototype.
  const { cluster, incarnation, revision, nodeId, leaderId } = message.header;
  const header = readHeader({ cluster, incarnation, revision: int64(revision), nodeId, leaderId });
  return { header, results: message.results.map(resultIn) };
}

function resultIn(raw: RawResult): PipelineResult {
  const { id, error } = raw;
  const set = kindsOf(raw) + (error === null ? 0 : 1);
  if (set !== 1) throw new UnexpectedResponse(`result ${id}`, `has ${set} known outcomes; it must have exactly one`);
  if (error !== null) {
    const { reason: name, message, outcomeUnknown, retryDelayMs } = error;
    const revision = safe(error.revision);
    const outcome = outcomeUnknown ? 'unknown' : 'not-done';
    const fields = { name, message, outcome, retryDelayMs, revision: revision > 0 ? revision : undefined } as const;
    return { id, type: 'failure', ...receivedFailure(fields) };
  }
  return answerOf(id, responseIn(raw));
}

function answerOf(id: number, response: WireResponse): PipelineResult {
  // The result has the type of the response, which is always a pipeline call's.
  return { id, type: 'answer', answer: readResponse(response).answer as PipelineAnswer };
}

function responseIn(raw: RawResult): WireResponse {
  if (raw.acquire !== null) {
    const { requestId, granted, queued, notGranted, ended } = raw.acquire;
    const message = {
      header: null,
      requestId,
      ...(granted == null ? {} : { granted: leaseIn(granted) }),
      ...(ended == null ? {} : { ended: endedIn(ended) }),
      ...(queued == null ? {} : { queued: { position: queued.position, current: leaseOrNull(queued.current) } }),
      ...(notGranted == null
        ? {}
        : {
            notGranted: {
              reason: notGrantedReasonName(notGranted.reason),
              current: leaseOrNull(notGranted.current),
              queueLength: notGranted.queueLength,
              coolDownLeftMs: notGranted.coolDownLeftMs,
            },
          }),
    };
    return { type: 'acquire', message };
  }
  if (raw.renew !== null) {
    const results = raw.renew.results.map(({ live, ended }) => {
      if (live != null) return { live };
      return ended == null ? {} : { ended: endedIn(ended) };
    });
    return { type: 'renew', message: { header: null, results } };
  }
  if (raw.release !== null) {
    const { released, ended } = raw.release;
    return { type: 'release', message: { header: null, released, ended: ended === null ? null : endedIn(ended) } };
  }
  return { type: 'withdraw', message: { header: null } };
}

function leaseIn({ domain, token, holder, metadata, ttlMs, grantedAtUnixMs, minHoldMs }: Raw<WireLease>): WireLease {
  return { domain, token: int64(token), holder, metadata, ttlMs, grantedAtUnixMs: int64(grantedAtUnixMs), minHoldMs };
}

function leaseOrNull(lease: Raw<WireLease> | null): WireLease | null {
  return lease === null ? null : leaseIn(lease);
}

function endedIn({ lease, reason, by, note, currentToken }: Raw<WireEnded>): WireEnded {
  return { lease: refOrNull(lease), reason: endReasonName(reason), by, note, currentToken: int64(currentToken) };
}
