/** Decodes a PipelineRequest into the requests that unary calls use, so that `request-parse.ts` validates both. */
import protobuf from 'protobufjs';
import { countElements, densityProblem } from './elements.js';
import { StrictReader } from './messages.js';
import { MAX_MESSAGE_OPERATIONS, PIPELINE_OPERATION, type PipelineCall } from './pipeline-messages.js';
import { type PipelineOperation, type PipelineRequest, scanOperations } from './pipeline-scan.js';
import { int64, kindsOf, type Raw, refIn, refOrNull } from './raw.js';
import type { RequestMessages } from './types.js';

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

/** Decodes the operations of a PipelineRequest with `protobufjs`. Throws {@link UnreadablePipeline}. */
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

type RawOperation = { readonly id: number; readonly timeoutMs: number } & {
  readonly [T in PipelineCall['type']]: Raw<RequestMessages[T]> | null;
};

function requestIn(raw: RawOperation): PipelineRequest | undefined {
  if (kindsOf(raw) !== 1) return undefined;
  if (raw.acquire !== null) {
    const { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots, minHoldMs } = raw.acquire;
    const seenRevision = int64(raw.acquire.seenRevision);
    const message = { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots, seenRevision, minHoldMs };
    return { type: 'acquire', message };
  }
  if (raw.renew !== null) return { type: 'renew', message: { leases: raw.renew.leases.map(refIn) } };
  if (raw.release !== null) return { type: 'release', message: { lease: refOrNull(raw.release.lease) } };
  return raw.withdraw === null ? undefined : { type: 'withdraw', message: raw.withdraw };
}
