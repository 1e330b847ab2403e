/** Encodes the client's side of a pipeline field by field. A test checks it against the codecs of the unary calls. */
import { unreachable } from '../../base/assert.js';
import { FieldWriter } from '../codec/writer.js';
import { MAX_MESSAGE_OPERATIONS, OPERATION_FIELDS, type PipelineCall } from './pipeline-messages.js';
import { BATCH_BYTES, int64, leaseRef, metadata, text, uint32 } from './plain-fields.js';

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
  add(id: number, timeoutMs: number, call: PipelineCall): void {
    const to = this.#writer;
    this.#count++;
    const operation = to.begin(1);
    uint32(to, 1, id);
    uint32(to, 2, timeoutMs);
    const request = to.begin(OPERATION_FIELDS[call.type]);
    writeCall(to, call);
    to.end(request);
    to.end(operation);
  }

  /** Returns the encoded message and empties the batch. */
  finish(): Buffer {
    this.#count = 0;
    const bytes = this.#writer.take();
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }
}

/** Writes a call as the fields of its request message. */
export function writeCall(to: FieldWriter, call: PipelineCall): void {
  switch (call.type) {
    case 'acquire':
      text(to, 1, call.domain);
      text(to, 2, call.requestId);
      text(to, 3, call.holder);
      uint32(to, 4, call.ttlMs);
      uint32(to, 5, call.waitMs);
      metadata(to, 6, call.metadata);
      uint32(to, 7, call.coolDownMs);
      uint32(to, 8, call.slots);
      int64(to, 9, call.seenRevision);
      uint32(to, 10, call.minHoldMs ?? 0);
      return;
    case 'renew':
      for (const lease of call.leases) leaseRef(to, 1, lease);
      return;
    case 'release':
      leaseRef(to, 1, call.lease);
      return;
    case 'withdraw':
      text(to, 1, call.domain);
      text(to, 2, call.requestId);
      return;
  }
  unreachable(call);
}
