import { assert } from '../../base/assert.js';
import { FORWARD_ACK_VERSION } from '../../base/cluster-version.js';
import type { BootId, DirectoryId, NodeId } from '../../base/ids.js';
import { MAX_APPEND_BYTES, MAX_INFLIGHT_BYTES, MAX_PARKED_CALLS } from '../../base/limits.js';
import type { Message, Position } from '../../core/raft/types.js';
import type { CallId, Effect, Event, Hello } from '../../core/replica/types.js';
import { decodeForwardedResult, encodeForwardedCall } from '../../wire/peer/forward.js';
import { decodeFrame, helloFrame, numberFrame, partFrame } from '../../wire/peer/frames.js';
import { decodeHello, encodeHello } from '../../wire/peer/hello.js';
import { encodeMessage } from '../../wire/peer/message.js';
import { type Log, MAX_FRAME_BYTES, type StreamKind } from './channel.js';
import { ForwardIds } from './forward-ids.js';
import { Debt, FORWARD_ACK_MS } from './forward-watch.js';
import { helloProblem } from './handshake.js';
import { type MessageStream, receiveMessages } from './message-stream.js';
import { OutageLog } from './outage-log.js';
import { PathTest } from './path.js';
import { type LinkOwner, PeerLink } from './peer-link.js';
import type { Platform } from './platform.js';
import type { SendQueueLimits } from './send-queue.js';
import { type Connections, SilenceCheck } from './silence.js';

/** The queue limits of each stream. Only a control message with access rules is large, and the Raft windows already limit entries. */
const LIMITS: Readonly<Record<StreamKind, SendQueueLimits>> = {
  control: { count: 1_024, bytes: MAX_FRAME_BYTES },
  // A follower reads a frame only once all of it has arrived.
  append: { count: 1_024, bytes: 2 * MAX_INFLIGHT_BYTES, frameBytes: MAX_APPEND_BYTES },
  forward: { count: MAX_PARKED_CALLS, bytes: 16 * 1024 * 1024 },
  echo: { count: 1, bytes: 1024 * 1024 },
};

const SILENT = 'the connection has fallen silent';

type Forward = Extract<Effect, { readonly type: 'forward' }>;

/** The options of the transport that a {@link Peer} uses. */
interface PeerOptions {
  readonly log: Log;
  readonly echoTimeoutMs: number;
  readonly lastPosition: () => Position | undefined;
  readonly onRejected?: ((node: NodeId) => void) | undefined;
  /** Returns the control stream that `node` has opened to this node, if any. */
  readonly callerOf: (node: NodeId) => MessageStream | undefined;
}

/**
 * The four outgoing streams to one peer, and the events that they report. The object lasts for the life of the
 * process, even if the peer changes its address or leaves the configuration.
 */
export class Peer {
  readonly path: PathTest;
  readonly #platform: Platform;
  readonly #self: Hello;
  readonly #node: NodeId;
  readonly #emit: (event: Event) => void;
  readonly #options: PeerOptions;
  readonly #links: Readonly<Record<StreamKind, PeerLink>>;
  readonly #forwarded: ForwardIds;
  /** The peer's response to the calls that were forwarded to it. */
  readonly #acknowledgement: Debt;
  #address: string | undefined;
  /** The hello that the peer sent on the control stream. */
  #other: Hello | undefined;
  /** Replaced when the address changes, because failures at the old address say nothing about the new one. */
  #outages: OutageLog | undefined;

  constructor(platform: Platform, self: Hello, node: NodeId, emit: (event: Event) => void, options: PeerOptions) {
    this.#platform = platform;
    this.#self = self;
    this.#node = node;
    this.#forwarded = new ForwardIds(self.boot);
    this.#emit = emit;
    this.#options = options;
    this.#links = {
      control: this.#link('control'),
      append: this.#link('append'),
      forward: this.#link('forward'),
      echo: this.#link('echo'),
    };
    this.#acknowledgement = new Debt(platform, FORWARD_ACK_MS + options.echoTimeoutMs, () => {
      this.path.noteForwarding(true);
    });
    const connections = (): Connections => this.#connections();
    const silence = new SilenceCheck({ platform, timeoutMs: options.echoTimeoutMs, connections });
    this.path = new PathTest({
      platform,
      silence,
      timeoutMs: options.echoTimeoutMs,
      send: (frame) => {
        if (this.#links.echo.phase === 'open') this.#links.echo.send(frame);
      },
      report: (state) => {
        this.#emitLater({ type: 'path', node, state });
      },
    });
  }

  /** The peer's `host:port`, or undefined while it is not dialled. */
  get address(): string | undefined {
    return this.#address;
  }

  /** The directory of the process to which this node's control stream is open, if it is. */
  get connectedTo(): DirectoryId | undefined {
    return this.#links.control.phase === 'open' ? this.#other?.directory : undefined;
  }

  /** Dials a new address, or stops dialling if it is undefined. Messages to the old address are reported as lost. */
  moveTo(address: string | undefined): void {
    if (address === this.#address) return;
    this.#address = address;
    this.#outages = address === undefined ? undefined : new OutageLog(this.#options.log, this.#node, address);
    for (const link of Object.values(this.#links)) link.suspend();
    this.#acknowledgement.close();
    this.path.stop();
    this.path.noteForwarding(false);
    const { control, append, forward } = this.#links;
    if (address !== undefined) for (const link of [control, append, forward]) link.start();
  }

  /** Ends any backoff early, because the peer has just connected to this node. The peer may still be impossible to dial. */
  dialledBy(boot: BootId): void {
    if (this.#address !== undefined && this.#links.control.phase !== 'open') this.path.start(boot);
    for (const link of Object.values(this.#links)) link.wake();
  }

  /** Queues a Raft message. Entries use a separate stream, so they never delay votes and heartbeats. */
  send(message: Message): void {
    this.#links[streamKindOf(message)].send(partFrame(encodeMessage(message)));
  }

  /** Queues a client's call. Returns false if the queue is full or the peer is not dialled. */
  forward({ id: of, term, principal, timeoutMs, longPollMs, call }: Forward): boolean {
    const id = this.#forwarded.issue(of);
    const sent = this.#links.forward.send(
      partFrame(encodeForwardedCall({ id, term, principal, timeoutMs, longPollMs, call })),
    );
    const acknowledgesCalls = (this.#other?.format ?? 0) >= FORWARD_ACK_VERSION;
    if (!sent) this.#forwarded.take(of);
    else if (acknowledgesCalls) this.#acknowledgement.incur();
    return sent;
  }

  /** Tells the peer that the client of a forwarded call has gone. */
  forwardCancel(call: CallId): void {
    const id = this.#forwarded.take(call);
    if (id !== undefined) this.#links.forward.send(numberFrame(id));
  }

  /** Closes the streams. */
  async close(): Promise<void> {
    this.#acknowledgement.close();
    this.path.stop();
    await Promise.all(Object.values(this.#links).map((link) => link.close()));
  }

  /** The event is deferred, because its cause may be the effect that changes the peer's address. */
  #emitLater(event: Event): void {
    queueMicrotask(() => {
      this.#emit(event);
    });
  }

  #connections(): Connections {
    const { control, append, forward, echo } = this.#links;
    const caller = this.#options.callerOf(this.#node);
    const others = [control, append, forward].map((link) => link.prepareRedial(SILENT));
    return {
      countFrames: () => caller?.frames ?? 0,
      redialEcho: echo.prepareRedial(SILENT),
      redialOthers() {
        for (const redial of others) redial();
      },
    };
  }

  #greeted(other: Hello): void {
    this.#other = other;
    this.#links.echo.start();
    this.path.start(other.boot);
  }

  #link(kind: StreamKind): PeerLink {
    const node = this.#node;
    const lost: Event = kind === 'forward' ? { type: 'forwardLost', node } : { type: 'unreachable', node };
    const owner: LinkOwner = {
      dial: () => {
        assert(this.#address !== undefined, () => `node ${node} is dialled without an address`);
        return this.#platform.dial({ node, peerAddress: this.#address }, kind);
      },
      hello: () => helloFrame(encodeHello({ ...this.#self, last: this.#options.lastPosition() })),
      accepted: (frame) => {
        const { hello } = decodeFrame(frame, 'first response');
        if (hello === undefined) throw new Error('the first response carries no hello');
        const other = decodeHello(hello);
        const problem = helloProblem(this.#self, other, node);
        if (problem !== undefined) throw new Error(problem);
        if (kind === 'control') this.#greeted(other);
      },
      heard: () => {
        if (kind !== 'forward') return;
        this.#acknowledgement.settle();
        this.path.noteForwarding(false);
      },
      frame: (frame) => {
        // An append stream carries only empty liveness frames back.
        if (kind === 'control' && this.#other !== undefined)
          receiveMessages(frame, this.#self.node, this.#other, this.#emit);
        if (kind === 'echo') this.path.echoed();
        if (kind !== 'forward') return;
        for (const part of decodeFrame(frame, 'forward response').parts) {
          const { id: number, result } = decodeForwardedResult(part);
          const id = this.#forwarded.returned(number);
          if (id !== undefined) this.#emit({ type: 'forwardResult', from: node, id, result });
        }
      },
      lost: () => {
        if (kind === 'forward') this.#forwarded.clear();
        if (kind !== 'echo') this.#emitLater(lost);
      },
      dropped: () => {
        // A forwarded call that did not fit has already failed with an error of its own.
        if (kind === 'control' || kind === 'append') this.#emit(lost);
      },
      opened: () => {
        this.#outages?.opened(kind);
        if (kind === 'echo') this.path.opened();
      },
      failed: (failure) => {
        this.#outages?.failed(kind, failure, this.#platform.nowMs());
        if (kind === 'control' && !failure.transient) this.#options.onRejected?.(node);
      },
    };
    return new PeerLink(this.#platform, { ...LIMITS[kind], ...this.#platform.queueLimits }, owner);
  }
}

/** Chooses the stream for a message. The messages that maintain leadership never queue behind entries. */
function streamKindOf(message: Message): StreamKind {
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
