import type { Header } from '../../../base/api.js';
import { nameOf } from '../../../base/domain.js';
import { contentFootprint } from '../../../core/replica/memory/quota.js';
import type { CallId, CallResult } from '../../../core/replica/types.js';
import type { PipelineCall, PipelineOperation } from '../../../wire/public/pipeline.js';
import type { ResultReceiver } from '../admission/call.js';
import type { Ordered } from './ordering.js';

/** This many leases or metadata entries count as one more operation in the window, because they take as much heap. */
const ELEMENTS_PER_OPERATION = 32;
/** The heap of an open operation without its metadata and leases, in bytes. */
const OPERATION_BYTES = 512;

/** Handles the replica's result for an operation. One handler serves all operations of a stream. */
export type ResultHandler = (operation: Operation, header: Header, result: CallResult) => void;

/** An open operation of a pipeline stream. It receives its own result, so a call needs no closure. */
export class Operation implements Ordered, ResultReceiver {
  readonly id: number;
  readonly call: PipelineCall;
  /** The time at which its message was read. The client gives up `timeoutMs` later. */
  readonly receivedAt: number;
  readonly timeoutMs: number;
  /** The estimated heap of the operation, in bytes. */
  readonly footprint: number;
  /** True for an acquire that may wait. It can stay open for long, so it must not occupy the window and block reading. */
  readonly waitable: boolean;
  /** Its share of the stream's window, unless it is `waitable`. */
  readonly weight: number;
  readonly names: readonly string[];
  blockers = 0;
  /** Only `running` counts as in flight. `waiting` is an acquire that is known to be in its domain's queue. */
  phase: 'blocked' | 'ready' | 'running' | 'waiting' | 'done' = 'ready';
  callId: CallId | undefined = undefined;
  readonly #handler: ResultHandler;

  constructor(
    { id, unordered }: PipelineOperation,
    call: PipelineCall,
    receivedAt: number,
    timeoutMs: number,
    handler: ResultHandler,
  ) {
    this.id = id;
    this.call = call;
    this.receivedAt = receivedAt;
    this.timeoutMs = timeoutMs;
    this.footprint = OPERATION_BYTES + contentFootprint(call);
    this.waitable = call.type === 'acquire' && call.waitMs > 0;
    this.weight = weightOf(call);
    this.names = unordered ? [] : namesOf(call);
    this.#handler = handler;
  }

  onResult(header: Header, result: CallResult): void {
    this.#handler(this, header, result);
  }
}

function weightOf(call: PipelineCall): number {
  const elements = call.type === 'renew' ? call.leases.length : call.type === 'acquire' ? call.metadata.length : 0;
  return 1 + Math.floor(elements / ELEMENTS_PER_OPERATION);
}

function namesOf(call: PipelineCall): readonly string[] {
  switch (call.type) {
    case 'acquire':
    case 'withdraw':
      return [call.domain];
    case 'release':
      return [nameOf(call.lease.domain)];
    case 'renew':
      return [...new Set(call.leases.map(({ domain }) => nameOf(domain)))];
  }
}
