/** Everything that goes out to one peer: its three lanes, and what they report. */
import { assert } from '../base/assert.js';
import type { NodeId } from '../base/ids.js';
import { MAX_HELD_CALLS, MAX_INFLIGHT_BYTES } from '../base/limits.js';
import type { Message } from '../raft/types.js';
import type { CallId, Effect, Event, Hello } from '../replica/types.js';
import { decodeForwardedResult, encodeForwardedCall } from '../wire/peer/forward.js';
import { decodeFrame, helloFrame, numberFrame, partFrame } from '../wire/peer/frames.js';
import { decodeHello, encodeHello } from '../wire/peer/hello.js';
import { encodeMessage } from '../wire/peer/message-encode.js';
import type { LaneKind, Log } from './channel.js';
import { Connection } from './connection.js';
import { ForwardIds } from './forward-ids.js';
import { helloFault } from './handshake.js';
import { takeMessages } from './message-stream.js';
import { OutageLog } from './outage-log.js';
import { type LinkOwner, PeerLink } from './peer-link.js';
import type { PeerTls } from './peer-tls.js';
import type { OutboxLimits } from './send-queue.js';

/** What may wait for each lane. Heartbeats are few and small; entries are bounded by the core's own windows. */
const LIMITS: Readonly<Record<LaneKind, OutboxLimits>> = {
  control: { count: 1_024, bytes: 1024 * 1024 },
  append: { count: 1_024, bytes: 2 * MAX_INFLIGHT_BYTES },
  forward: { count: MAX_HELD_CALLS, bytes: 16 * 1024 * 1024 },
};

type Forward = Extract<Effect, { readonly type: 'forward' }>;

/** See the head of this file. Stays the same for as long as the process runs, wherever the node is and whether it is listed. */
export class Peer {
  readonly #self: Hello;
  readonly #node: NodeId;
  readonly #emit: (event: Event) => void;
  readonly #log: Log;
  readonly #tls: PeerTls | undefined;
  readonly #lanes: Readonly<Record<LaneKind, PeerLink>>;
  readonly #forwarded: ForwardIds;
  #address: string | undefined;
  /** Who answered on the control lane. */
  #other: Hello | undefined;
  /** Replaced when the address changes, because failures at the old address say nothing about the new one. */
  #outages: OutageLog | undefined;

  constructor(self: Hello, node: NodeId, emit: (event: Event) => void, log: Log, tls: PeerTls | undefined) {
    this.#self = self;
    this.#node = node;
    this.#forwarded = new ForwardIds(self.boot);
    this.#emit = emit;
    this.#log = log;
    this.#tls = tls;
    this.#lanes = { control: this.#link('control'), append: this.#link('append'), forward: this.#link('forward') };
  }

  /** Where the peer is, `host:port`; undefined while it is not dialled. */
  get address(): string | undefined {
    return this.#address;
  }

  /** Whether votes, heartbeats and answers reach it over a stream of this node. */
  get connected(): boolean {
    return this.#lanes.control.phase === 'open';
  }

  /** Dials the peer at this address from now on; undefined ends that. What is under way elsewhere is reported as lost. */
  moveTo(address: string | undefined): void {
    if (address === this.#address) return;
    this.#address = address;
    this.#outages = address === undefined ? undefined : new OutageLog(this.#log, this.#node, address);
    for (const lane of Object.values(this.#lanes)) lane.rest();
    if (address !== undefined) for (const lane of Object.values(this.#lanes)) lane.start();
  }

  /** The peer has dialled this node: what waits to dial it again does so at once. */
  wake(): void {
    for (const lane of Object.values(this.#lanes)) lane.wake();
  }

  /** Queues a core message; entries never stand in front of votes and heartbeats. */
  send(message: Message): void {
    this.#lanes[laneOf(message)].send(partFrame(encodeMessage(message)));
  }

  /** Queues a client's call; false when there is no room. */
  forward({ id: of, term, principal, timeoutMs, holdMs, call }: Forward): boolean {
    const id = this.#forwarded.issue(of);
    const sent = this.#lanes.forward.send(
      partFrame(encodeForwardedCall({ id, term, principal, timeoutMs, holdMs, call })),
    );
    if (!sent) this.#forwarded.take(of);
    return sent;
  }

  /** Tells the peer that a call's client has gone. */
  forwardCancel(call: CallId): void {
    const id = this.#forwarded.take(call);
    if (id !== undefined) this.#lanes.forward.send(numberFrame(id));
  }

  /** Ends the lanes. */
  async close(): Promise<void> {
    await Promise.all(Object.values(this.#lanes).map((lane) => lane.close()));
  }

  #link(kind: LaneKind): PeerLink {
    const node = this.#node;
    const lost: Event = kind === 'forward' ? { type: 'forwardLost', node } : { type: 'unreachable', node };
    const owner: LinkOwner = {
      connection: () => {
        assert(this.#address !== undefined, () => `node ${node} is dialled without an address`);
        return new Connection({ node, peerAddress: this.#address }, this.#tls);
      },
      hello: () => helloFrame(encodeHello(this.#self)),
      accepted: (frame) => {
        const { hello } = decodeFrame(frame, 'first answer');
        if (hello === undefined) throw new Error('the first answer carries no hello');
        const other = decodeHello(hello);
        const fault = helloFault(this.#self, other, node);
        if (fault !== undefined) throw new Error(fault);
        if (kind === 'control') this.#other = other;
      },
      frame: (frame) => {
        // Append streams carry nothing back but signs of life.
        if (kind === 'control' && this.#other !== undefined)
          takeMessages(frame, this.#self.node, this.#other, this.#emit);
        if (kind !== 'forward') return;
        for (const part of decodeFrame(frame, 'forward answer').parts) {
          const { id: number, result } = decodeForwardedResult(part);
          const id = this.#forwarded.returned(number);
          if (id !== undefined) this.#emit({ type: 'forwardResult', from: node, id, result });
        }
      },
      lost: () => {
        if (kind === 'forward') this.#forwarded.clear();
        // Not from within the effect that moves the peer.
        queueMicrotask(() => {
          this.#emit(lost);
        });
      },
      dropped: () => {
        // A forwarded call that found no room was answered then and there.
        if (kind !== 'forward') this.#emit(lost);
      },
      opened: () => {
        this.#outages?.opened(kind);
      },
      failed: (failure) => {
        this.#outages?.failed(kind, failure, performance.now());
      },
    };
    return new PeerLink(kind, LIMITS[kind], owner);
  }
}

/** Entries go where bulk may stand in the way; everything that keeps a leader in office does not. */
function laneOf(message: Message): LaneKind {
  switch (message.type) {
    case 'append':
    case 'installSnapshot':
      return 'append';
    case 'appendReply':
    case 'preVote':
    case 'preVoteReply':
    case 'vote':
    case 'voteReply':
    case 'heartbeat':
    case 'heartbeatReply':
    case 'timeoutNow':
    case 'notMember':
      return 'control';
  }
}
