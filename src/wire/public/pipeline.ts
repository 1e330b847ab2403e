/**
 * The wire form of `LeaseService.Pipeline`, for server and client. One message holds many operations or many results.
 * The method is registered with raw bytes. This file builds the responses, `request-batch.ts` builds the requests,
 * and `pipeline-decode.ts` decodes both.
 */
import protobuf from 'protobufjs';
import type { Header } from '../../base/api.js';
import type { Failure } from '../../base/errors.js';
import { begin, uint32, writeResponse, writeFailure, writeHeader } from './pipeline-encode.js';
import { type PipelineAnswer, RESULT_FIELDS } from './pipeline-messages.js';

/** A batch is full at this size. One more operation still leaves it far below the message size limit. */
const MESSAGE_BYTES = 256 * 1024;

/** The result of one operation, as the server encodes it. */
export type OperationOutcome =
  | { readonly type: 'answer'; readonly answer: PipelineAnswer }
  | { readonly type: 'failure'; readonly failure: Failure };

const asIs = (bytes: Buffer): Buffer => bytes;

/** The method definition for grpc-js servers and clients. */
export const PIPELINE_METHOD = {
  path: '/fencepost.v1.LeaseService/Pipeline',
  requestStream: true,
  responseStream: true,
  requestSerialize: asIs,
  requestDeserialize: asIs,
  responseSerialize: asIs,
  responseDeserialize: asIs,
} as const;

/** Gathers results for one PipelineResponse. */
export class ResponseBatch {
  readonly #writer = protobuf.Writer.create();
  #count = 0;

  /** The number of results in the batch. */
  get count(): number {
    return this.#count;
  }

  /** The encoded size of its results. */
  get bytes(): number {
    return this.#writer.len;
  }

  /** Whether the caller should {@link finish} the batch before adding more. */
  get full(): boolean {
    return this.#writer.len >= MESSAGE_BYTES;
  }

  /** Adds the result of one operation. */
  add(id: number, outcome: OperationOutcome): void {
    const writer = this.#writer;
    this.#count++;
    begin(writer, 2);
    uint32(writer, 1, id);
    if (outcome.type === 'answer') {
      begin(writer, RESULT_FIELDS[outcome.answer.type]);
      writeResponse(writer, outcome.answer);
    } else {
      begin(writer, RESULT_FIELDS.error);
      writeFailure(writer, outcome.failure);
    }
    writer.ldelim().ldelim();
  }

  /** Returns the encoded message, with one header for all results, and empties the batch. */
  finish(header: Header): Buffer {
    this.#count = 0;
    begin(this.#writer, 1);
    writeHeader(this.#writer, header);
    this.#writer.ldelim();
    return finished(this.#writer);
  }
}

function finished(writer: protobuf.Writer): Buffer {
  const bytes = writer.finish();
  writer.reset();
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
