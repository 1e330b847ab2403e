/**
 * The wire form of `LeaseService.Pipeline`, for server and client. One message holds many operations or many results.
 * They are the messages of the unary calls, and the same code validates them.
 */
import type { Answer, Call, Header } from '../../base/api.js';
import { ERRORS, type Failure } from '../../base/errors.js';
import { fieldId, type Init } from '../codec/message.js';
import { FieldReader } from '../codec/reader.js';
import { FieldWriter } from '../codec/writer.js';
import * as v1 from '../generated/v1.js';
import { countElements, densityProblem } from './elements.js';
import type { WireRequest, WireResponse } from './messages.js';
import { decodeResponse, readAnswer, readHeader, required, UnexpectedResponse } from './response-decode.js';
import { responseOf, wireHeader } from './response-encode.js';
import { receivedFailure, type ReceivedFailure } from './status.js';

/** A call that a pipeline can carry. */
export type PipelineCall = Extract<Call, { readonly type: 'acquire' | 'renew' | 'release' | 'withdraw' }>;
/** The response to a {@link PipelineCall}. */
export type PipelineAnswer = Extract<Answer, { readonly type: PipelineCall['type'] }>;

/** The call types of a pipeline. They are also the names of the oneof's fields. */
export const PIPELINE_CALLS = ['acquire', 'renew', 'release', 'withdraw'] as const satisfies readonly Call['type'][];

/** The maximum number of operations in one message. */
export const MAX_MESSAGE_OPERATIONS = 1_000;

/** The highest id of an operation. */
export const MAX_OPERATION_ID = 0xffff_ffff;

/** A batch is full at this size. One more operation still leaves it far below the message size limit. */
const BATCH_BYTES = 256 * 1024;
/** The size of a batch's first buffer. Larger ones follow as needed. */
const FIRST_BUFFER_BYTES = 1_024;
/** Batches of responses reuse these empty writers, because a new buffer costs more than encoding a result. */
const spareWriters: FieldWriter[] = [];
const MAX_SPARE_WRITERS = 256;

const OPERATIONS_FIELD = fieldId(v1.PipelineRequest, 'operations');
const ID_FIELD = fieldId(v1.Operation, 'id');

const asIs = (bytes: Buffer): Buffer => bytes;

/** The method definition for grpc-js servers and clients. It carries raw bytes, because batches are built in steps. */
export const PIPELINE_METHOD = {
  ...v1.LeaseService.pipeline,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
};

/** An Acquire, Renew, Release or Withdraw request. */
export type PipelineRequest = Extract<WireRequest, { readonly type: PipelineCall['type'] }>;

/** An operation that is not yet validated. */
export interface PipelineOperation {
  readonly id: number;
  /** 0 when the client set none. */
  readonly timeoutMs: number;
  readonly unordered: boolean;
  /** Undefined if the operation sets no request, several requests, or a kind that this version does not know. */
  readonly request: PipelineRequest | undefined;
  /** Set when the request was not decoded because it has too many elements. */
  readonly problem?: string;
}

/** The result of one operation, as the server encodes it. */
export type OperationOutcome =
  | { readonly type: 'answer'; readonly answer: PipelineAnswer }
  | { readonly type: 'failure'; readonly failure: Failure };

/** The result of one operation, as the client decodes it. */
export type PipelineResult =
  | { readonly id: number; readonly type: 'answer'; readonly answer: PipelineAnswer }
  | ({ readonly id: number; readonly type: 'failure' } & ReceivedFailure);

/** Thrown for bytes that are not a PipelineRequest, or that have too many elements. */
export class UnreadablePipeline extends Error {
  override readonly name = 'UnreadablePipeline';
}

/** Gathers operations for one PipelineRequest. */
export class RequestBatch {
  readonly #writer = new FieldWriter();
  #count = 0;

  /** The number of operations in the batch. */
  get count(): number {
    return this.#count;
  }

  /** Whether the caller should {@link finish} the batch before adding more. */
  get full(): boolean {
    return this.#count >= MAX_MESSAGE_OPERATIONS || this.#writer.length >= BATCH_BYTES;
  }

  /** Adds an operation. `timeoutMs` must be a positive integer. */
  add(id: number, timeoutMs: number, call: PipelineCall, unordered = false): void {
    this.#count++;
    // Concatenated messages decode as one, with all of their operations.
    v1.PipelineRequest.write(this.#writer, {
      operations: [{ id, timeoutMs, unordered, [call.type]: call }],
    });
  }

  /** Returns the encoded message and empties the batch. */
  finish(): Buffer {
    this.#count = 0;
    const bytes = this.#writer.take();
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }
}

/** Decodes the operations of a PipelineRequest. Throws {@link UnreadablePipeline}. */
export function readOperations(bytes: Uint8Array): readonly PipelineOperation[] {
  try {
    const problems = countOperations(new FieldReader(bytes));
    const from = new FieldReader(bytes);
    return problems.map((problem) => {
      seek(from, OPERATIONS_FIELD);
      if (problem !== undefined)
        return { id: idOf(from.bytes()), timeoutMs: 0, unordered: false, request: undefined, problem };
      const operation = v1.Operation.read(from, from.enter());
      const request = kindsOf(operation) === 1 ? (taggedOf(operation) as PipelineRequest) : undefined;
      return { id: operation.id, timeoutMs: operation.timeoutMs, unordered: operation.unordered, request };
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

/** Counts the elements before decoding. Returns the problem of each operation: one with too many fails on its own. */
function countOperations(from: FieldReader): (string | undefined)[] {
  const problems: (string | undefined)[] = [];
  let count = 0;
  let elements = 0;
  while (seek(from, OPERATIONS_FIELD)) {
    const outer = from.enter();
    if (++count <= MAX_MESSAGE_OPERATIONS) {
      const counted = countElements(v1.Operation, from);
      if (counted.problem === undefined) elements += counted.elements;
      problems.push(counted.problem);
    }
    from.pos = from.len;
    from.leave(outer);
  }
  const problem = count > MAX_MESSAGE_OPERATIONS ? operationCountProblem(count) : densityProblem(elements, from.len);
  if (problem !== undefined) throw new UnreadablePipeline(problem);
  return problems;
}

/** Decodes the id of an Operation and skips the rest. */
function idOf(operation: Uint8Array): number {
  const from = new FieldReader(operation);
  let id = 0;
  while (seek(from, ID_FIELD)) id = from.uint32();
  return id;
}

/** Moves the reader to the next value of a field. Returns false at the end of the message. */
function seek(from: FieldReader, field: number): boolean {
  while (from.pos < from.len) {
    const tag = from.uint32();
    if (tag >>> 3 === field) return true;
    from.skipType(tag & 7);
  }
  return false;
}

/** Gathers results for one PipelineResponse. */
export class ResponseBatch {
  /** Undefined while the batch is empty, so that a node keeps no buffer for each of its idle streams. */
  #writer: FieldWriter | undefined;
  #count = 0;

  /** The number of results in the batch. */
  get count(): number {
    return this.#count;
  }

  /** The encoded size of its results. */
  get bytes(): number {
    return this.#writer?.length ?? 0;
  }

  /** Whether the caller should {@link finish} the batch before adding more. */
  get full(): boolean {
    return this.bytes >= BATCH_BYTES;
  }

  /** Adds the result of one operation. */
  add(id: number, outcome: OperationOutcome): void {
    const to = (this.#writer ??= borrowWriter());
    this.#count++;
    v1.PipelineResponse.write(to, { results: [wireResult(id, outcome)] });
  }

  /** Returns the encoded message, with one header for all results, and empties the batch. */
  finish(header: Header): Buffer {
    const to = this.#writer ?? borrowWriter();
    this.#writer = undefined;
    this.#count = 0;
    v1.PipelineResponse.write(to, { header: wireHeader(header) });
    // An unread response is charged by its length, so it must not keep the writer's larger buffer alive.
    const message = to.copy();
    returnWriter(to);
    return message;
  }
}

function borrowWriter(): FieldWriter {
  return spareWriters.pop() ?? new FieldWriter(FIRST_BUFFER_BYTES);
}

function returnWriter(writer: FieldWriter): void {
  const mayHaveGrown = writer.length > FIRST_BUFFER_BYTES / 2;
  if (mayHaveGrown || spareWriters.length >= MAX_SPARE_WRITERS) return;
  writer.clear();
  spareWriters.push(writer);
}

function wireResult(id: number, outcome: OperationOutcome): Init<v1.OperationResult> {
  if (outcome.type === 'answer') {
    const { answer } = outcome;
    return { id, [answer.type]: responseOf({ header: undefined, answer, version: '' }) };
  }
  const { failure } = outcome;
  const { code, retryDelayMs } = ERRORS[failure.reason];
  return { id, error: { code, retryDelayMs, outcomeUnknown: failure.outcome === 'unknown', ...failure } };
}

/** Decodes the header and results of a PipelineResponse. Throws {@link UnexpectedResponse}. */
export function readResults(bytes: Uint8Array): {
  readonly header: Header;
  readonly results: readonly PipelineResult[];
} {
  const { header, results } = decodeResponse(v1.PipelineResponse, bytes);
  return { header: readHeader(required('header', header)), results: results.map(readResult) };
}

function readResult(result: v1.OperationResult): PipelineResult {
  const { id, error } = result;
  const set = kindsOf(result) + (error === undefined ? 0 : 1);
  if (set !== 1) throw new UnexpectedResponse(`result ${id}`, `has ${set} known outcomes; it must have exactly one`);
  if (error === undefined) {
    const response = taggedOf(result) as Extract<WireResponse, { readonly type: PipelineCall['type'] }>;
    return { id, type: 'answer', answer: readAnswer(response) as PipelineAnswer };
  }
  const { reason: name, message, retryDelayMs, permanent } = error;
  const revision = error.revision > 0 ? Number(error.revision) : undefined;
  const outcome = error.outcomeUnknown ? 'unknown' : 'not-done';
  return { id, type: 'failure', ...receivedFailure({ name, message, outcome, retryDelayMs, revision, permanent }) };
}

/** Counts the kinds that are set. A message that sets more than one is invalid. */
function kindsOf(oneof: v1.Operation | v1.OperationResult): number {
  let kinds = 0;
  for (const type of PIPELINE_CALLS) if (oneof[type] !== undefined) kinds++;
  return kinds;
}

/** Returns the message that is set, with its call type. */
function taggedOf(oneof: v1.Operation | v1.OperationResult): unknown {
  const type = PIPELINE_CALLS.find((each) => oneof[each] !== undefined);
  return type && { type, message: oneof[type] };
}
