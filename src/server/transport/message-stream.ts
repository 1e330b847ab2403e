import type { NodeId } from '../../base/ids.js';
import type { Message } from '../../core/raft/types.js';
import type { Event, Hello } from '../../core/replica/types.js';
import { decodeFrame, partFrame } from '../../wire/peer/frames.js';
import { decodeMessage, encodeMessage } from '../../wire/peer/message.js';
import { MAX_FRAME_BYTES } from './channel.js';
import type { Incoming, StreamHandler } from './incoming.js';
import { SendQueue } from './send-queue.js';

/** Replies are small, apart from one with access rules. They may be dropped, because Raft retries the request. */
const REPLY_LIMITS = { count: 1_024, bytes: MAX_FRAME_BYTES };

/**
 * The receiving end of a control or append stream. Each Raft message must come from the member that the hello named.
 * The stream reports `streamEnded` unless a newer stream of the same process has replaced it.
 *
 * A control stream can also carry replies back. A member replies to every node of its incarnation, and has no other
 * route to a node that its configuration omits or lists at an old address.
 */
export class MessageStream implements StreamHandler {
  readonly node: NodeId;
  readonly #self: NodeId;
  readonly #hello: Hello;
  readonly #emit: (event: Event) => void;
  readonly #onEnd: (stream: MessageStream) => void;
  readonly #replies = new SendQueue(REPLY_LIMITS);
  readonly #incoming: Incoming;

  /** `onEnd` is called once, when the stream has ended. */
  constructor(
    self: NodeId,
    incoming: Incoming,
    hello: Hello,
    emit: (event: Event) => void,
    onEnd: (stream: MessageStream) => void,
  ) {
    this.node = hello.node;
    this.#self = self;
    this.#incoming = incoming;
    this.#hello = hello;
    this.#emit = emit;
    this.#onEnd = onEnd;
    this.#replies.attach((frame, flushed) => {
      incoming.write(frame, flushed);
    });
  }

  frame(bytes: Buffer): void {
    receiveMessages(bytes, this.#self, this.#hello, this.#emit);
  }

  ended(replaced: boolean): void {
    this.#replies.detach();
    this.#onEnd(this);
    if (!replaced) this.#emit({ type: 'streamEnded', node: this.node });
  }

  /** See {@link Incoming.frames}. */
  get frames(): number {
    return this.#incoming.frames;
  }

  /** Sends a reply back on this stream. The reply is dropped if the queue is full. */
  sendReply(message: Message): void {
    this.#replies.push(partFrame(encodeMessage(message)));
  }
}

/** Whether a message is a reply to a request from its receiver. */
export function isReply({ type }: Message): boolean {
  switch (type) {
    case 'preVoteReply':
    case 'voteReply':
    case 'appendReply':
    case 'heartbeatReply':
    case 'notMember':
      return true;
    case 'preVote':
    case 'vote':
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
    case 'timeoutNow':
      return false;
  }
}

/** Emits the messages of a frame that `other` sent to `self`. Throws on a message that no correct member sends. */
export function receiveMessages(bytes: Buffer, self: NodeId, other: Hello, emit: (event: Event) => void): void {
  for (const part of decodeFrame(bytes, 'message frame').parts) {
    const message = decodeMessage(part);
    const { from, to } = message;
    if (from.node !== other.node || from.directory !== other.directory) {
      throw new Error(
        `a message names ${from.node}/${from.directory} as its sender, but the hello of this stream named ${other.node}/${other.directory}`,
      );
    }
    if (to.node !== self) throw new Error(`a message for node ${to.node} came to node ${self}`);
    // Only the receiver may create this message, after staging all chunks. Otherwise there is nothing to install.
    if (message.type === 'installSnapshot') throw new Error('a snapshot must arrive in chunks on its own connection');
    emit({ type: 'message', message });
  }
}
