import type { Message } from '../../../src/raft/types.js';
import type { SnapshotChunk } from '../../../src/replica/types.js';
import type { ForwardedCall } from '../../../src/wire/peer/forward.js';
import type { Packed } from './codec.js';

/** A Raft message in transit. */
export interface MessagePart {
  readonly type: 'message';
  readonly packed: Packed<Message>;
  /** The original message, for the trace and for replay. */
  readonly sent: Message;
}

/** One part of a frame from the dialler of a stream. `nothing` is the response to a request for a sign of life. */
export type Part =
  | MessagePart
  | { readonly type: 'call'; readonly packed: Packed<ForwardedCall> }
  | { readonly type: 'cancel'; readonly packed: Packed<number> }
  | { readonly type: 'chunk'; readonly packed: Packed<SnapshotChunk> }
  | { readonly type: 'nothing' };

/** Wraps a Raft message as a part. */
export function messagePart(sent: Message, packed: Packed<Message>): MessagePart {
  return { type: 'message', packed, sent };
}
