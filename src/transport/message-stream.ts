/**
 * The receiving end of a control or append stream: core messages, each checked to come from whom the hello named.
 *
 * A control stream carries answers back, too: a member answers every node of its incarnation (S3), and one that its
 * configuration does not list, or lists at an old address, is found by no other way.
 */
import type { NodeId } from '../base/ids.js';
import type { Message } from '../raft/types.js';
import type { Event, Hello } from '../replica/types.js';
import { decodeFrame, partFrame } from '../wire/peer/frames.js';
import { decodeMessage } from '../wire/peer/message-decode.js';
import { encodeMessage } from '../wire/peer/message-encode.js';
import type { Incoming, StreamHandler } from './incoming.js';
import { Outbox } from './send-queue.js';

/** Answers are small, and a node that does not read them asks again. */
const ANSWER_LIMITS = { count: 1_024, bytes: 1024 * 1024 };

/** See the head of this file. Reports `streamEnded` when no newer stream of the same process took its place. */
export class MessageStream implements StreamHandler {
  readonly node: NodeId;
  readonly #self: NodeId;
  readonly #hello: Hello;
  readonly #emit: (event: Event) => void;
  readonly #over: (stream: MessageStream) => void;
  readonly #answers = new Outbox(ANSWER_LIMITS);

  /** `over` is called once, when the stream has ended. */
  constructor(
    self: NodeId,
    incoming: Incoming,
    hello: Hello,
    emit: (event: Event) => void,
    over: (stream: MessageStream) => void,
  ) {
    this.node = hello.node;
    this.#self = self;
    this.#hello = hello;
    this.#emit = emit;
    this.#over = over;
    this.#answers.attach((frame, flushed) => {
      incoming.write(frame, flushed);
    });
  }

  frame(bytes: Buffer): void {
    takeMessages(bytes, this.#self, this.#hello, this.#emit);
  }

  ended(replaced: boolean): void {
    this.#answers.detach();
    this.#over(this);
    if (!replaced) this.#emit({ type: 'streamEnded', node: this.node });
  }

  /** Sends an answer back; it is dropped when there is no room. */
  answer(message: Message): void {
    this.#answers.push(partFrame(encodeMessage(message)));
  }
}

/** Whether a message answers one of the node that it is for. */
export function isAnswer({ type }: Message): boolean {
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

/** Reports the messages of a frame that came to `self` from `other`. Throws for what no member sends. */
export function takeMessages(bytes: Buffer, self: NodeId, other: Hello, emit: (event: Event) => void): void {
  for (const part of decodeFrame(bytes, 'message frame').parts) {
    const message = decodeMessage(part);
    const { from, to } = message;
    if (from.node !== other.node || from.directory !== other.directory) {
      throw new Error(
        `a message names ${from.node}/${from.directory} as its sender, the hello of this stream named ${other.node}/${other.directory}`,
      );
    }
    if (to.node !== self) throw new Error(`a message for node ${to.node} came to node ${self}`);
    // Without its chunks it would be an order to install what is not there.
    if (message.type === 'installSnapshot') throw new Error('a snapshot comes over its own connection, in chunks');
    emit({ type: 'message', message });
  }
}
