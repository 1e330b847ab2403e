/** The interface for calls to one endpoint, without retries. See `pipeline-channel.ts` and `unary-channel.ts`. */
import type { Answer, Call, Header } from '../../base/api.js';
import type { Failure } from '../../base/errors.js';
import type { Phase } from '../../wire/grpc-internals/connect-phase.js';

/** The result of one attempt. Code branches on `type` and `cause`. `why` is only for people, and names no endpoint. */
export type Reply =
  | {
      readonly type: 'answer';
      readonly header: Header | undefined;
      readonly answer: Answer;
      /** The node's version. It is empty except in a status response. */
      readonly version: string;
    }
  /** The node responded with an error. */
  | { readonly type: 'failure'; readonly failure: Failure; readonly retryDelayMs: number }
  | NoResponse
  /** The response cannot be decoded, or comes from another cluster. */
  | { readonly type: 'unexpected'; readonly cause?: never; readonly why: string }
  | ForeignStatus;

/** No response arrived: the connection failed or broke, or the call timed out. */
interface NoResponse {
  readonly type: 'noResponse';
  /** Set if a node has denied the bearer token, and a retry may have another one. */
  readonly cause?: 'replacingToken';
  /** False only if the call was certainly never sent. Otherwise its outcome is unknown. */
  readonly reached: boolean;
  readonly why: string;
}

/** A gRPC status without a node's trailers. It comes from another server, a proxy, or a node that lacks the method. */
interface ForeignStatus {
  readonly type: 'unexpected';
  readonly cause: 'unknownMethod' | 'otherStatus';
  /** The code and the details, for messages. */
  readonly status: string;
  readonly why: string;
}

/** Creates a {@link ForeignStatus}. */
export function foreignStatus(cause: ForeignStatus['cause'], status: string): ForeignStatus {
  return { type: 'unexpected', cause, status, why: `the endpoint is not a Fencepost node (${status})` };
}

/** Turns a foreign status into a missing response. A proxy sends one, such as 404, until it has loaded its routes. */
export function asOutage<R extends Reply>(reply: R): R | NoResponse {
  if (reply.type !== 'unexpected' || reply.cause === undefined) return reply;
  return { type: 'noResponse', reached: true, why: `the response is not from a node (${reply.status})` };
}

/** Carries calls to one endpoint. It connects on demand, and reconnects after a failure. */
export interface Channel {
  /**
   * Sends `call` and calls `done` exactly once, within `timeoutMs` and never synchronously. The returned function
   * cancels the call, so that `done` is not called. It returns false only if the call was certainly never sent.
   */
  send(call: Call, timeoutMs: number, done: (reply: Reply) => void): () => boolean;
  /** Returns the phase of the connection attempt, or undefined while connected. Only error messages use it. */
  connectingPhase?(): Phase | undefined;
  close(): void;
}

/** Returns the `why` of a call that timed out. `phase` is given if the call was still waiting for its connection. */
export function timeoutReason(timeoutMs: number, phase?: Phase): string {
  const within = `within ${Math.ceil(timeoutMs)} ms`;
  return phase === undefined ? `no response ${within}` : `no connection ${within} (waiting for the ${phase})`;
}

/** A function with the contract of {@link Channel.send}. */
export type Send = Channel['send'];

/** How a channel connects. */
export interface Dialing {
  /** Each turn starts at the next IP address of the endpoint's name. */
  readonly turn: number;
  /** Reports that a call has given up on a handshake. Returns whether the next call waits for the same one. */
  readonly keepsHandshake?: (waitedMs: number) => boolean;
}

/** Creates the channel for an endpoint, given as `host:port`. */
export type OpenChannel = (endpoint: string, dialing?: Dialing) => Channel;
