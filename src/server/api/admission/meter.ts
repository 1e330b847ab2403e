/**
 * Reports the end of each client call for the metrics. Calls are measured where their responses leave the server, so
 * those that never reach the replica count too.
 */
import type { Reason } from '../../../base/errors.js';
import type { PipelineCall } from '../../../wire/public/pipeline.js';

/** The reason why a call ended without a regular response. */
export interface CallError {
  readonly reason: Reason | 'CANCELLED';
  readonly message: string;
}

/** The end of a call that its client abandoned. */
export const CANCELLED: CallError = { reason: 'CANCELLED', message: 'the client cancelled the call or disconnected' };

/** Receives the measurements of one method. No method throws. */
export interface MethodMeter {
  /** A stream was opened. Its end is reported like that of any call. */
  opened(): void;
  /** A call ended, with a regular response if `error` is undefined. */
  ended(error: CallError | undefined): void;
  /** A call got its response or error after `ms`. `mayWait` is true for an acquire that may wait in a queue. */
  took(ms: number, mayWait: boolean): void;
}

/** Receives the measurements of a node's client calls. */
export interface CallMeter {
  /** Creates the meter of an RPC. */
  method(name: string, kind: 'unary' | 'stream'): MethodMeter;
  /** Returns the meter of a pipeline operation. `type` is undefined for an operation without a known request. */
  operation(type: PipelineCall['type'] | undefined): MethodMeter;
}
