/**
 * Reports the end of each client call for the metrics. Calls are measured where their responses leave the server, so
 * those that never reach the replica count too.
 */
import type { EventEmitter } from 'node:events';
import { performance } from 'node:perf_hooks';
import type {
  handleUnaryCall,
  MethodDefinition,
  Server,
  ServerErrorResponse,
  ServiceDefinition,
  StatusObject,
  UntypedHandleCall,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { ERRORS, type Reason } from '../../base/errors.js';
import type { PipelineCall } from '../../wire/public/pipeline-messages.js';
import { TRAILER_REASON } from '../../wire/public/status.js';
import type { WireRequest } from '../../wire/public/types.js';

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
  /** Creates the meter of a gRPC method. */
  method(name: string, kind: 'unary' | 'stream'): MethodMeter;
  /** Returns the meter of a pipeline operation. `type` is undefined for an operation without a known request. */
  operation(type: PipelineCall['type'] | undefined): MethodMeter;
}

/** The part of a server's response stream that shows how it ended. */
type ResponseStream = EventEmitter & { readonly writableEnded: boolean };

/** A method with its handler. */
export interface ServedMethod {
  readonly definition: MethodDefinition<unknown, unknown>;
  readonly handler: UntypedHandleCall;
}

/** Adds a service to `server` like `addService`, and reports each of its calls to `meter`. Returns its methods. */
export function addMeteredService(
  server: Server,
  meter: CallMeter | undefined,
  service: ServiceDefinition,
  handlers: UntypedServiceImplementation,
): ServedMethod[] {
  return Object.entries(service).map(([name, definition]) => {
    let handler = handlers[name];
    assert(handler !== undefined, () => `the method ${name} has no handler`);
    if (meter !== undefined)
      handler = definition.responseStream
        ? meteredStream(meter.method(name, 'stream'), handler as (stream: ResponseStream) => void)
        : meteredUnary(meter.method(name, 'unary'), handler as handleUnaryCall<unknown, unknown>);
    server.addService({ [name]: definition }, { [name]: handler });
    return { definition, handler };
  });
}

function meteredUnary(
  meter: MethodMeter,
  handler: handleUnaryCall<unknown, unknown>,
): handleUnaryCall<unknown, unknown> {
  return (call, respond) => {
    const startedAt = performance.now();
    let open = true;
    // grpc-js also emits this event after a response.
    call.on('cancelled', () => {
      if (open) meter.ended(CANCELLED);
      open = false;
    });
    handler(call, (error, response) => {
      if (open) {
        meter.ended(error === null ? undefined : errorOf(error));
        meter.took(performance.now() - startedAt, mayWait(call.request));
      }
      open = false;
      respond(error, response);
    });
  };
}

function meteredStream(
  meter: MethodMeter,
  handler: (stream: ResponseStream) => void,
): (stream: ResponseStream) => void {
  return (stream) => {
    let error: CallError | undefined;
    meter.opened();
    stream.once('error', (status: ServerErrorResponse) => {
      error = errorOf(status);
    });
    // Always emitted exactly once: after the trailers, or when the client or the connection has gone.
    stream.once('cancelled', () => {
      meter.ended(error ?? (stream.writableEnded ? undefined : CANCELLED));
    });
    handler(stream);
  };
}

function errorOf({ metadata, details = '' }: Partial<StatusObject>): CallError {
  const [reason] = metadata?.get(TRAILER_REASON) ?? [];
  const known = typeof reason === 'string' && Object.hasOwn(ERRORS, reason);
  return { reason: known ? (reason as Reason) : 'INTERNAL', message: details };
}

/** `request` is still undecoded if the call was rejected early. */
function mayWait(request: unknown): boolean {
  const decoded = request as WireRequest | { readonly type?: undefined };
  return decoded.type === 'acquire' && (decoded.message?.waitMs ?? 0) > 0;
}
