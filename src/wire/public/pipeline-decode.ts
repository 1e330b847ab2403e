/**
 * Decodes pipeline messages into the same requests and responses that unary calls use. The same code then validates
 * both: `request-parse.ts` on the server and `response-decode.ts` on the client.
 */
import protobuf from 'protobufjs';
import type { Header } from '../../base/api.js';
import { countElements, densityProblem } from './elements.js';
import { StrictReader } from './messages.js';
import {
  endReasonName,
  MAX_MESSAGE_OPERATIONS,
  notGrantedReasonName,
  PIPELINE_CALLS,
  PIPELINE_OPERATION,
  PIPELINE_RESPONSE,
  type PipelineAnswer,
  type PipelineCall,
} from './pipeline-messages.js';
import { type PipelineOperation, type PipelineRequest, scanOperations } from './pipeline-scan.js';
import { readHeader, readResponse } from './response-decode.js';
import { receivedFailure, type ReceivedFailure } from './status.js';
import type {
  RequestMessages,
  ResponseMessages,
  WireEnded,
  WireHeader,
  WireInt64,
  WireLease,
  WireLeaseRef,
  WireResponse,
} from './types.js';
import { UnexpectedResponse } from './unexpected-response.js';

/** The result of one operation, as the client decodes it. */
export type PipelineResult =
  | { readonly id: number; readonly type: 'answer'; readonly answer: PipelineAnswer }
  | ({ readonly id: number; readonly type: 'failure' } & ReceivedFailure);

/** Thrown for bytes that are not a PipelineRequest, or that have too many elements. */
export class UnreadablePipeline extends Error {
  override readonly name = 'UnreadablePipeline';
}

/** The number of the field `operations` in a PipelineRequest. */
const OPERATIONS = 1;
/** Decodes the id of an Operation and skips the rest. */
const OPERATION_ID = new protobuf.Type('OperationId').add(new protobuf.Field('id', 1, 'uint32'));

/** Decodes the operations of a PipelineRequest. Throws {@link UnreadablePipeline}. */
export function readOperations(bytes: Buffer): readonly PipelineOperation[] {
  return scanOperations(bytes) ?? readAnyOperations(bytes);
}

/** Does the same with `protobufjs`. */
export function readAnyOperations(bytes: Buffer): readonly PipelineOperation[] {
  try {
    const reader = new StrictReader(bytes);
    return findOperations(reader).map(({ start, length, problem }) => {
      reader.pos = start;
      const raw = (problem === undefined ? PIPELINE_OPERATION : OPERATION_ID).decode(
        reader,
        length,
      ) as unknown as RawOperation;
      if (problem !== undefined) return { id: raw.id, timeoutMs: 0, request: undefined, problem };
      return { id: raw.id, timeoutMs: raw.timeoutMs, request: requestIn(raw) };
    });
  } catch (error) {
    if (error instanceof UnreadablePipeline) throw error;
    throw new UnreadablePipeline('the bytes are not a valid PipelineRequest', { cause: error });
  }
}

/** The error text for a message with too few or too many operations. */
export function operationCountProblem(count: number): string {
  return `operations has ${count} elements; it must have 1 to ${MAX_MESSAGE_OPERATIONS}`;
}

interface FoundOperation {
  readonly start: number;
  readonly length: number;
  readonly problem: string | undefined;
}

/** Locates the operations and counts their elements before decoding. An operation with too many fails on its own. */
function findOperations(reader: protobuf.Reader): FoundOperation[] {
  const found: FoundOperation[] = [];
  let count = 0;
  let elements = 0;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag >>> 3 !== OPERATIONS) {
      reader.skipType(tag & 7);
      continue;
    }
    const length = reader.uint32();
    const start = reader.pos;
    if (++count > MAX_MESSAGE_OPERATIONS) {
      reader.skip(length);
      continue;
    }
    const counted = countElements(PIPELINE_OPERATION, reader, start + length);
    const problem = counted.problem ?? densityProblem(counted.elements, length);
    if (problem === undefined) elements += counted.elements;
    found.push({ start, length, problem });
  }
  const problem = count > MAX_MESSAGE_OPERATIONS ? operationCountProblem(count) : densityProblem(elements, reader.len);
  if (problem !== undefined) throw new UnreadablePipeline(problem);
  return found;
}

/** Decodes the header and results of a PipelineResponse. Throws {@link UnexpectedResponse}. */
export function readResults(bytes: Buffer): { readonly header: Header; readonly results: readonly PipelineResult[] } {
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

/** An `int64` as protobufjs decodes it. */
interface LongWords {
  readonly low: number;
  readonly high: number;
  toString(): string;
}
/** A message as protobufjs decodes it: 64-bit integers are Longs and enums are numbers. */
type Raw<T> = {
  readonly [K in keyof T]: bigint extends T[K]
    ? LongWords
    : K extends 'reason'
      ? number
      : T[K] extends readonly (infer E)[]
        ? readonly Raw<E>[]
        : K extends 'metadata'
          ? T[K]
          : T[K] extends object | null | undefined
            ? Raw<NonNullable<T[K]>> | null
            : T[K];
};
type RawOperation = { readonly id: number; readonly timeoutMs: number } & {
  readonly [T in PipelineCall['type']]: Raw<RequestMessages[T]> | null;
};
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

function requestIn(raw: RawOperation): PipelineRequest | undefined {
  if (kindsOf(raw) !== 1) return undefined;
  if (raw.acquire !== null) {
    const { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots } = raw.acquire;
    const seenRevision = int64(raw.acquire.seenRevision);
    const message = { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots, seenRevision };
    return { type: 'acquire', message };
  }
  if (raw.renew !== null) return { type: 'renew', message: { leases: raw.renew.leases.map(refIn) } };
  if (raw.release !== null) return { type: 'release', message: { lease: refOrNull(raw.release.lease) } };
  return raw.withdraw === null ? undefined : { type: 'withdraw', message: raw.withdraw };
}

/** Counts the kinds that are set. A message that sets more than one is invalid. */
function kindsOf(raw: Readonly<Record<PipelineCall['type'], unknown>>): number {
  let kinds = 0;
  for (const type of PIPELINE_CALLS) if (raw[type] !== null) kinds++;
  return kinds;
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
  // The result has the type of the response, which is always a pipeline call's.
  return { id, type: 'answer', answer: readResponse(responseIn(raw)).answer as PipelineAnswer };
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

function leaseIn({ domain, token, holder, metadata, ttlMs, grantedAtUnixMs }: Raw<WireLease>): WireLease {
  return { domain, token: int64(token), holder, metadata, ttlMs, grantedAtUnixMs: int64(grantedAtUnixMs) };
}

function leaseOrNull(lease: Raw<WireLease> | null): WireLease | null {
  return lease === null ? null : leaseIn(lease);
}

function endedIn({ lease, reason, by, note, currentToken }: Raw<WireEnded>): WireEnded {
  return { lease: refOrNull(lease), reason: endReasonName(reason), by, note, currentToken: int64(currentToken) };
}

function refIn({ domain, token }: Raw<WireLeaseRef>): WireLeaseRef {
  return { domain, token: int64(token) };
}

function refOrNull(ref: Raw<WireLeaseRef> | null): WireLeaseRef | null {
  return ref === null ? null : refIn(ref);
}

/** Converts a Long without rounding, so that validation can report the value that was sent. */
function int64(value: LongWords): WireInt64 {
  const number = safe(value);
  return Number.isSafeInteger(number) ? number : BigInt(value.toString());
}

/** Converts a Long to a number. The high word is signed. The result is exact only if it is a safe integer. */
function safe({ high, low }: LongWords): number {
  return high * 2 ** 32 + (low >>> 0);
}
