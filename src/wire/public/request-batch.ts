/** Encodes the client's side of a pipeline field by field. A test checks it against the codecs of the unary calls. */
import type { LeaseRef } from '../../base/api.js';
import { assert, unreachable } from '../../base/assert.js';
import { FieldWriter } from '../codec/writer.js';
import { MAX_MESSAGE_OPERATIONS, OPERATION_FIELDS, type PipelineCall } from './pipeline-messages.js';

/** A batch is full at this size. One more operation still leaves it far below the message size limit. */
const REQUEST_BYTES = 256 * 1024;
const MAX_UINT32 = 0xffff_ffff;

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
    return this.#count >= MAX_MESSAGE_OPERATIONS || this.#writer.length >= REQUEST_BYTES;
  }

  /** Adds an operation. `timeoutMs` must be a positive integer. */
  add(id: number, timeoutMs: number, call: PipelineCall): void {
    const to = this.#writer;
    this.#count++;
    const operation = to.begin(1);
    integer(to, 1, id);
    integer(to, 2, timeoutMs);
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
      to.text(1, call.domain);
      to.text(2, call.requestId);
      to.text(3, call.holder);
      integer(to, 4, call.ttlMs);
      integer(to, 5, call.waitMs);
      for (const [key, value] of call.metadata) {
        const pair = to.begin(6);
        to.text(1, key);
        to.text(2, value);
        to.end(pair);
      }
      integer(to, 7, call.coolDownMs);
      integer(to, 8, call.slots);
      integer(to, 9, call.seenRevision, Number.MAX_SAFE_INTEGER);
      return;
    case 'renew':
      for (const lease of call.leases) ref(to, 1, lease);
      return;
    case 'release':
      ref(to, 1, call.lease);
      return;
    case 'withdraw':
      to.text(1, call.domain);
      to.text(2, call.requestId);
      return;
  }
  unreachable(call);
}

function ref(to: FieldWriter, field: number, { domain, token }: LeaseRef): void {
  const begun = to.begin(field);
  to.text(1, domain);
  integer(to, 2, token, Number.MAX_SAFE_INTEGER);
  to.end(begun);
}

/** Writes an integer field, unless it is 0. */
function integer(to: FieldWriter, field: number, value: number, max = MAX_UINT32): void {
  if (!Number.isInteger(value) || value < 0 || value > max) throwOutOfRange(field, value, max);
  if (value !== 0) to.integer(field, value);
}

/** This is a function of its own, because the closure would cost an allocation in every call of `integer`. */
function throwOutOfRange(field: number, value: number, max: number): void {
  assert(false, () => `field ${field} is ${value}; it must be an integer from 0 to ${max}`);
}
