/** What the two ends of a simulated gRPC connection send to each other. `id` identifies a call on its connection. */
import type { StatusObject } from '@grpc/grpc-js';
import type { Attempt } from '../clients/attempts.js';

/** The attempts that a request carries, by operation id. Only the checkers use them. */
export type Carried = ReadonlyMap<number, Attempt>;

/** The operation id of a unary request in {@link Carried}. */
export const UNARY_ID = 0;

/** A unary request. */
export interface UnaryFrame {
  readonly type: 'unary';
  readonly id: number;
  readonly path: string;
  readonly timeoutMs: number;
  readonly bytes: Buffer;
  readonly carried: Carried;
}

/** A message of a stream. The receiver calls `read`, which stands for a window update. */
export interface MessageFrame {
  readonly type: 'message';
  readonly id: number;
  readonly bytes: Buffer;
  readonly read: () => void;
}

/** A frame from a client to a node. */
export type ClientFrame =
  | { readonly type: 'connect' }
  /** With `timedOut`, nothing has arrived, and the node's own keepalive closes the connection. */
  | { readonly type: 'close'; readonly timedOut?: boolean }
  | { readonly type: 'lifeline'; readonly id: number; readonly bytes: Buffer }
  | UnaryFrame
  | (MessageFrame & { readonly carried: Carried })
  | { readonly type: 'pipeline' | 'end' | 'cancel'; readonly id: number };

/** A frame from a node to a client. */
export type NodeFrame =
  | { readonly type: 'ready' }
  | { readonly type: 'close' }
  | MessageFrame
  /** The end of a call. `bytes` is the response of a unary call. */
  | { readonly type: 'status'; readonly id: number; readonly error?: StatusObject; readonly bytes?: Buffer };

/** Accepts a connection from `peer`, given as `host:port`. Returns the receiver of its frames. */
export type Accept = (peer: string, send: (frame: NodeFrame) => void) => (frame: ClientFrame) => void;
