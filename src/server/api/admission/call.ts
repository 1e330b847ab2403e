/** The interface between a port and the admission layer. A port implements the calls, and serves a list of methods. */
import type { Header } from '../../../base/api.js';
import { failure, type Failure } from '../../../base/errors.js';
import type { CallResult } from '../../../core/replica/types.js';
import type { MessageType } from '../../../wire/codec/message.js';
import { type CallStatus, failureToStatus } from '../../../wire/public/status.js';
import type { Caller } from '../access/identity.js';
import type { CallAccount } from './account.js';
import type { CallError } from './meter.js';

/** The error of a call whose handler threw. The cause goes to the log, and never to the client. */
export const UNEXPECTED = failure('INTERNAL', "an unexpected error occurred; see this node's log");

/** The error of a long poll or a stream whose connection is dismissed. */
const DISMISSED = failure('SHUTTING_DOWN', 'this node is stopping; retry the call on another node');

/** The error of a call. It is a status only where a protocol prescribes a code that the error table lacks. */
export type Rejection = Failure | CallStatus;

/** Returns the code, the message and the trailers that every port sends for `error`. */
export function statusOf(error: Rejection): CallStatus {
  return 'reason' in error ? failureToStatus(error) : error;
}

/** A call that a port has received. */
export interface IncomingCall {
  readonly caller: Caller;
  /** Undefined if the call closed before the port handed it over. */
  readonly account: CallAccount | undefined;
  /** Whether the call's end has been sent, or its client has gone. */
  readonly closed: boolean;
  /** Calls `listener` once, when the call closes for any reason. */
  onClose(listener: () => void): void;
  /** Ends the call with an error, after the messages already sent. */
  fail(error: Rejection): void;
}

/** Calls `end` if a stopping node dismisses the connection of `call` while the call is open. */
export function whenDismissed(call: IncomingCall, end: (error: Failure) => void): void {
  const unsubscribe = call.account?.connection.onDismissal(() => {
    end(DISMISSED);
  });
  if (unsubscribe !== undefined) call.onClose(unsubscribe);
}

/** A call with one response. */
export interface UnaryCall<Response = unknown> extends IncomingCall {
  /** In Unix milliseconds, or Infinity for none. The port itself ends the call at that time. */
  readonly deadline: number;
  /** Whether the client asks the node to repeat an Acquire while it is queued. */
  readonly repeatsPolls: boolean;
  respond(response: Response): void;
}

/** A call with a stream in one direction or in both. */
export interface StreamingCall extends IncomingCall {
  /** Once the call has closed: its first error, `CANCELLED`, or undefined after a regular end. */
  readonly ending: CallError | undefined;
}

/** A call with one request and a stream of responses. */
export interface StreamCall<Response = unknown> extends StreamingCall {
  /** In Unix milliseconds, or Infinity for none. */
  readonly deadline: number;
  /** Sends a message, and calls `sent` once it has left this process. If it cannot leave, the call closes instead. */
  send(response: Response, sent: () => void): void;
  /** Ends the call without an error, after the messages already sent. */
  end(): void;
}

/** The path and the messages of a method. */
export interface Codec<Request = unknown, Response = unknown> {
  readonly path: string;
  readonly request: MessageType;
  readonly response: MessageType;
  requestDeserialize(bytes: Buffer): Request;
  responseSerialize(response: Response): Buffer;
  /** If this is present, a response in JSON need not pass through the binary form. */
  toMessage?(response: Response): object;
}

/** A method with one response. */
export interface UnaryMethod<Request = unknown, Response = unknown> {
  readonly kind: 'unary';
  readonly codec: Codec<Request, Response>;
  serve(call: UnaryCall<Response>, request: Request): void;
  /** Present if a request can be slow to decode. A port that does not queue its own decoding must use it. */
  serveEncoded?(call: UnaryCall<Response>, bytes: Buffer): void;
}

/** A method with a stream of responses. */
export interface StreamMethod<Request = unknown, Response = unknown> {
  readonly kind: 'serverStream';
  readonly codec: Codec<Request, Response>;
  serve(call: StreamCall<Response>, request: Request): void;
}

/** The encoded messages of a bidirectional call, as an object stream. */
export interface Messages {
  on(event: 'data', listener: (bytes: Buffer) => void): unknown;
  on(event: 'drain' | 'end' | 'close' | 'error', listener: () => void): unknown;
  /** Calls `sent` once the message has left this process. Returns false to signal backpressure until `drain`. */
  write(bytes: Buffer, sent: () => void): boolean;
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
}

/** A method that reads and writes encoded messages with its own flow control. */
export interface DuplexMethod {
  readonly kind: 'bidi';
  readonly codec: Codec;
  serve(call: StreamingCall, messages: Messages): void;
}

/** An RPC with its handler. */
export type Method = UnaryMethod | StreamMethod | DuplexMethod;

/** Receives the replica's result of a call. */
export interface ResultReceiver {
  onResult(header: Header, result: CallResult): void;
}
