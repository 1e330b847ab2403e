/** Encodes the server's side of a pipeline field by field. A test checks it against the codecs of the unary calls. */
import type { AcquireAnswer, EndedView, Header, LeaseState, LeaseView } from '../../base/api.js';
import { unreachable } from '../../base/assert.js';
import { ERRORS, type Failure } from '../../base/errors.js';
import { FieldWriter } from '../codec/writer.js';
import { endReasonNumber, notGrantedReasonNumber, type PipelineAnswer, RESULT_FIELDS } from './pipeline-messages.js';
import { BATCH_BYTES, int64, leaseRef, metadata, text, uint32 } from './plain-fields.js';

/** The size of a batch's first buffer. Larger ones follow as needed. */
const FIRST_BUFFER_BYTES = 1_024;

/** The result of one operation, as the server encodes it. */
export type OperationOutcome =
  | { readonly type: 'answer'; readonly answer: PipelineAnswer }
  | { readonly type: 'failure'; readonly failure: Failure };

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
    const to = (this.#writer ??= new FieldWriter(FIRST_BUFFER_BYTES));
    this.#count++;
    const result = to.begin(2);
    uint32(to, 1, id);
    const body = to.begin(RESULT_FIELDS[outcome.type === 'answer' ? outcome.answer.type : 'error']);
    if (outcome.type === 'answer') writeResponse(to, outcome.answer);
    else writeFailure(to, outcome.failure);
    to.end(body);
    to.end(result);
  }

  /** Returns the encoded message, with one header for all results, and empties the batch. */
  finish(header: Header): Buffer {
    const to = this.#writer ?? new FieldWriter(FIRST_BUFFER_BYTES);
    this.#writer = undefined;
    this.#count = 0;
    const begun = to.begin(1);
    text(to, 1, header.cluster);
    text(to, 2, header.incarnation);
    int64(to, 3, header.revision);
    text(to, 4, header.node);
    text(to, 5, header.leader ?? '');
    to.end(begun);
    // An unread response is charged by its length, so it must not keep the writer's larger buffer alive.
    return Buffer.from(to.take());
  }
}

/** Writes the fields of a response message, without its header. */
export function writeResponse(to: FieldWriter, answer: PipelineAnswer): void {
  switch (answer.type) {
    case 'acquire':
      text(to, 2, answer.requestId);
      acquireOutcome(to, answer.outcome);
      return;
    case 'renew':
      for (const state of answer.results) leaseState(to, 2, state);
      return;
    case 'release':
      if (answer.released) to.flag(2, true);
      if (answer.ended !== undefined) ended(to, 3, answer.ended);
      return;
    case 'withdraw':
      return;
  }
  unreachable(answer);
}

/** Writes an OperationError's fields. */
function writeFailure(to: FieldWriter, failure: Failure): void {
  const { code, retryDelayMs } = ERRORS[failure.reason];
  uint32(to, 1, code);
  text(to, 2, failure.reason);
  // A message may quote input that was rejected.
  text(to, 3, failure.message.toWellFormed());
  if (failure.outcome === 'unknown') to.flag(4, true);
  uint32(to, 5, retryDelayMs);
  int64(to, 6, failure.revision ?? 0);
}

function acquireOutcome(to: FieldWriter, outcome: AcquireAnswer['outcome']): void {
  switch (outcome.type) {
    case 'granted':
      lease(to, 3, outcome.lease);
      return;
    case 'queued': {
      const begun = to.begin(4);
      uint32(to, 1, outcome.position);
      if (outcome.current !== undefined) lease(to, 2, outcome.current);
      to.end(begun);
      return;
    }
    case 'notGranted': {
      const begun = to.begin(5);
      uint32(to, 1, notGrantedReasonNumber(outcome.reason));
      if (outcome.current !== undefined) lease(to, 2, outcome.current);
      uint32(to, 3, outcome.queueLength);
      uint32(to, 4, outcome.coolDownLeftMs);
      to.end(begun);
      return;
    }
    case 'ended':
      ended(to, 6, outcome.ended);
      return;
  }
  unreachable(outcome);
}

function leaseState(to: FieldWriter, field: number, state: LeaseState): void {
  const begun = to.begin(field);
  if (state.type === 'ended') ended(to, 2, state.ended);
  else {
    const live = to.begin(1);
    uint32(to, 1, state.ttlMs);
    to.end(live);
  }
  to.end(begun);
}

function lease(to: FieldWriter, field: number, view: LeaseView): void {
  const begun = to.begin(field);
  text(to, 1, view.domain);
  int64(to, 2, view.token);
  text(to, 3, view.holder);
  metadata(to, 4, view.metadata);
  uint32(to, 5, view.ttlMs);
  int64(to, 6, view.grantedAtUnixMs);
  uint32(to, 7, view.minHoldMs ?? 0);
  to.end(begun);
}

function ended(to: FieldWriter, field: number, view: EndedView): void {
  const begun = to.begin(field);
  if (view.lease !== undefined) leaseRef(to, 1, view.lease);
  uint32(to, 2, endReasonNumber(view.reason));
  text(to, 3, view.by);
  text(to, 4, view.note);
  int64(to, 5, view.currentToken);
  to.end(begun);
}
