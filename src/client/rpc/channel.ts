/** The interface for calls to one endpoint, without retries. See `pipeline-channel.ts` and `unary-channel.ts`. */
import type { Answer, Call, Header } from '../../base/api.js';
import type { Failure } from '../../base/errors.js';
import type { Phase } from './connect-phase.js';

/** The result of one attempt. */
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
  /**
   * No response arrived: the connection failed or broke, or the call timed out. `reached` is false only if the call was
   * certainly never sent; otherwise its outcome is unknown. `why` is human-readable and does not name the endpoint.
   */
  | { readonly type: 'noResponse'; readonly reached: boolean; readonly why: string }
  /** The response is not one that a Fencepost node would send. */
  | { readonly type: 'unexpected'; readonly why: string };

/** The start of the `why` of a denied call whose retry may have another token. */
export const REPLACING_TOKEN = 'the bearer token was denied, and is being replaced';

/** The start of the `why` of a gRPC status that no node sends. */
export const NOT_A_NODE = 'the endpoint is not a Fencepost node';

/** Turns such a status into a missing response. A proxy sends one, such as 404, until it has loaded its routes. */
export function asOutage<R extends Reply>(reply: R): R | Extract<Reply, { type: 'noResponse' }> {
  if (reply.type !== 'unexpected' || !reply.why.startsWith(NOT_A_NODE)) return reply;
  return { type: 'noResponse', reached: true, why: reply.why.replace(NOT_A_NODE, 'the response is not from a node') };
}

/** A connection to one endpoint. It connects on demand, and reconnects after a failure. */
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

/** Creates the channel for an endpoint, given as `host:port`. */
export type OpenChannel = (endpoint: string) => Channel;
