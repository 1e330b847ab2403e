/**
 * The transport between nodes. It performs the effects that are addressed to other members, and reports incoming
 * traffic as events. Delivery is best effort: a message that cannot be sent is dropped, and Raft retries.
 *
 * Every node opens its own streams to every other node, so an incoming stream ends when its sender's process exits.
 * Without TLS, the peer port trusts any process that reaches it, including the principals in its forwarded calls.
 */
import { assert } from '../../base/assert.js';
import { errorMessage } from '../../base/error-message.js';
import { failure } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import type { Member, MemberAddress, Message, Position } from '../../core/raft/types.js';
import type { PeerEffect, PeerPort, SnapshotReader } from '../../core/replica/ports.js';
import type { Event, FormRequest, FormResponse, Hello, Identity } from '../../core/replica/types.js';
import { type FormCall, ask, FormCallError, identityOf, identityRequest } from './bootstrap.js';
import type { Log } from './channel.js';
import { ForwardedStream } from './forwarded-stream.js';
import type { GrpcOptions } from './grpc-listener.js';
import { grpcPlatform } from './grpc-platform.js';
import type { Incoming, StreamHandler } from './incoming.js';
import { isReply, MessageStream } from './message-stream.js';
import { type MemberReporter, MonitorClient, type PeerMonitor } from './monitor.js';
import { echoFrames } from './path.js';
import { PeerServer } from './peer-server.js';
import { Peer } from './peer.js';
import type { Platform } from './platform.js';
import type { Probe } from './probe.js';
import { SnapshotReceiver } from './snapshot-receiver.js';
import { SnapshotSender } from './snapshot-sender.js';

/** The time that a process gets to respond to an identity request. */
const IDENTIFY_TIMEOUT_MS = 2_000;

/** The settings and callbacks of a transport. */
export interface TransportOptions {
  /** This node's id. */
  readonly node: NodeId;
  /** Receives every event, in order. It is never called from within `perform`. */
  readonly listener: (event: Event) => void;
  /** Handles a bootstrap request, before or after {@link Transport.activate}. The caller gets a rejection's message. */
  readonly onForm: (request: FormRequest) => Promise<FormResponse>;
  /**
   * Gets the hello of each peer that dials and is not of this node's incarnation. Before this node has joined one, it also
   * gets undefined for a peer whose TLS fails.
   */
  readonly onStranger?: ((hello: Hello | undefined) => void) | undefined;
  /** Called when the process at a peer's address has turned down a stream. */
  readonly onRejected?: ((node: NodeId) => void) | undefined;
  /** Reports this node's status and state hash to other members. It is called only after {@link Transport.activate}. */
  readonly reporter: MemberReporter;
  /** Whether `caller` should displace `admitted`, a connected process with the same node id. */
  readonly outranks: (caller: Hello, admitted: Hello) => boolean;
  /** Returns the end of this node's log. It is called for each dial. */
  readonly lastPosition: () => Position | undefined;
  /** Opens the latest durable snapshot for a follower. */
  readonly openSnapshot: () => SnapshotReader;
  /** Returns the monotonic time of this node's last client call. A throttled snapshot yields only to recent calls. */
  readonly lastCallAt: () => number;
  /** The path to a peer is late if a large message has not returned within this many milliseconds. */
  readonly echoTimeoutMs: number;
  readonly log: Log;
}

/** The connections to the other members. */
export interface Transport extends PeerPort {
  /** Asks other members for their status and state hash. It works after {@link activate}. */
  readonly monitor: PeerMonitor;
  /** Starts listening and resolves to the port. Rejects with an Error that names the address. */
  listen(): Promise<number>;
  /** Sends a bootstrap request, which works before `activate`. Rejects with {@link FormCallError}. */
  ask(peer: MemberAddress, request: FormRequest, timeoutMs: number): Promise<FormResponse>;
  /** Starts admitting streams of the incarnation in `hello`. Call it once, before the first `peers` effect. */
  activate(hello: Hello): void;
  /** Lets a snapshot's sender continue after a chunk is durable. Called for every `staged` event of the store. */
  chunkStaged(request: number, sequence: number): void;
  /** Ends the streams, by force after a grace period. No event follows. Repeated calls are safe. */
  close(): Promise<void>;
}

/** Creates a transport over gRPC. Throws an Error if `options.bind` is not a valid address. */
export function createTransport(options: TransportOptions & GrpcOptions): Transport {
  return new PeerTransport(grpcPlatform(options), options);
}

/** The transport's rules, on any {@link Platform}. */
export class PeerTransport implements Transport {
  readonly monitor: MonitorClient;
  readonly #platform: Platform;
  readonly #options: TransportOptions;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #server: PeerServer;
  /** The incoming control streams. They carry replies to nodes that this node cannot reach otherwise. */
  readonly #callers = new Map<NodeId, MessageStream>();
  readonly #forwarded = new Map<NodeId, ForwardedStream>();
  readonly #receivers = new Map<NodeId, SnapshotReceiver>();
  /** The current snapshot transfer to each follower. */
  readonly #senders = new Map<NodeId, SnapshotSender>();
  /** All unfinished transfers, including aborted ones that are still closing. */
  readonly #transfers = new Set<SnapshotSender>();
  readonly #probes = new Set<Probe>();
  readonly #formCalls = new Set<FormCall>();
  /** The last logged handshake failure of a bootstrap request, by node. */
  readonly #handshakes = new Map<NodeId, string>();
  readonly #emit: (event: Event) => void;
  #self: Hello | undefined;
  #closing = false;
  #closed: Promise<void> | undefined;

  constructor(platform: Platform, options: TransportOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#emit = (event) => {
      if (!this.#closing) options.listener(event);
    };
    this.monitor = new MonitorClient(() => this.#self, platform);
    this.#server = new PeerServer(platform, {
      admitted: (incoming, hello) => this.#admitted(incoming, hello),
      onForm: options.onForm,
      onStranger: options.onStranger,
      outranks: options.outranks,
      reporter: options.reporter,
      log: options.log,
    });
  }

  listen(): Promise<number> {
    return this.#server.listen();
  }

  async ask(peer: MemberAddress, request: FormRequest, timeoutMs: number): Promise<FormResponse> {
    if (this.#closing) throw new FormCallError(peer, 'closed', 'this node is stopping');
    const formCall = ask(this.#platform, peer, request, timeoutMs);
    this.#formCalls.add(formCall);
    try {
      const response = await formCall.response;
      this.#handshakes.delete(peer.node);
      return response;
    } catch (error) {
      // Bootstrap logs only the peers that it waits for. Waiting does not fix a failed handshake, so it is logged here.
      if (
        error instanceof FormCallError &&
        error.kind === 'handshake' &&
        this.#handshakes.get(peer.node) !== error.detail
      ) {
        this.#handshakes.set(peer.node, error.detail);
        this.#options.log('warn', 'no connection to a peer', {
          peer: peer.node,
          address: peer.peerAddress,
          reason: error.detail,
        });
      }
      throw error;
    } finally {
      this.#formCalls.delete(formCall);
    }
  }

  activate(hello: Hello): void {
    assert(this.#self === undefined, 'the transport is activated twice');
    assert(
      hello.incarnation !== '' && hello.node === this.#options.node,
      () =>
        `the transport of ${this.#options.node} is activated as ${hello.node} of incarnation "${hello.incarnation}"`,
    );
    if (this.#closing) return;
    this.#self = hello;
    this.#server.activate(hello);
  }

  perform(effect: PeerEffect): void {
    if (this.#closing) return;
    switch (effect.type) {
      case 'send':
        this.#send(effect.message);
        return;
      case 'forward':
        this.#forward(effect);
        return;
      case 'forwardCancel':
        this.#peers.get(effect.to)?.forwardCancel(effect.id);
        return;
      case 'forwardResult':
        this.#forwarded.get(effect.to)?.sendResult(effect.id, effect.result);
        return;
      case 'probe':
        this.#probe(effect.node);
        return;
      case 'peers':
        this.#dial(effect.peers);
        return;
      case 'identify':
        this.#identify({ node: effect.node, peerAddress: effect.peerAddress });
        return;
      case 'sendSnapshot':
        this.#sendSnapshot(effect.to, effect.term, effect.request, effect.throttled);
        return;
      case 'abortSnapshot':
        this.#abortSnapshot(effect.to.node);
        return;
      case 'rejectChunks':
        this.#receiver(effect.from)?.reject(effect.reason);
        return;
      case 'chunksDone':
        this.#receiver(effect.from)?.done(effect.request);
        return;
    }
  }

  chunkStaged(request: number, sequence: number): void {
    for (const receiver of this.#receivers.values()) receiver.staged(request, sequence);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#closing = true;
    for (const each of this.#probes) each.cancel();
    for (const formCall of this.#formCalls) formCall.cancel();
    this.monitor.close();
    for (const sender of this.#transfers) sender.abort();
    await Promise.all([
      ...[...this.#transfers].map((sender) => sender.finished),
      ...[...this.#peers.values()].map((peer) => peer.close()),
      this.#server.close(),
    ]);
  }

  #receiver(from: Member): SnapshotReceiver | undefined {
    const receiver = this.#receivers.get(from.node);
    return receiver?.from.directory === from.directory ? receiver : undefined;
  }

  #admitted(incoming: Incoming, hello: Hello): StreamHandler {
    const { node, directory, boot, format, memoryQuotaBytes, repairs } = hello;
    this.#emit({ type: 'hello', node, directory, boot, format, memoryQuotaBytes, repairs });
    this.#peers.get(hello.node)?.dialledBy(boot);
    switch (incoming.kind) {
      case 'control':
      case 'append': {
        const stream = new MessageStream(this.#options.node, incoming, hello, this.#emit, (ended) => {
          if (this.#callers.get(ended.node) === ended) this.#callers.delete(ended.node);
        });
        if (incoming.kind === 'control') this.#callers.set(hello.node, stream);
        return stream;
      }
      case 'forward': {
        const stream = new ForwardedStream(this.#platform, incoming, hello, this.#emit, (ended) => {
          if (this.#forwarded.get(ended.node) === ended) this.#forwarded.delete(ended.node);
        });
        this.#forwarded.set(hello.node, stream);
        return stream;
      }
      case 'echo':
        return echoFrames(incoming);
      case 'snapshot': {
        const emit = (event: Event): void => {
          if (event.type === 'chunk') this.#peers.get(node)?.path.noteChunk();
          this.#emit(event);
        };
        const receiver = new SnapshotReceiver(incoming, hello, emit, (ended) => {
          if (this.#receivers.get(ended.from.node) === ended) this.#receivers.delete(ended.from.node);
        });
        this.#receivers.set(hello.node, receiver);
        return receiver;
      }
    }
  }

  /** Sets the nodes to which this node keeps streams open. */
  #dial(peers: readonly MemberAddress[]): void {
    const self = this.#self;
    assert(self !== undefined, 'the transport dialled peers before it was activated');
    const addresses = new Map(peers.map(({ node, peerAddress }) => [node, peerAddress]));
    const callerOf = (node: NodeId): MessageStream | undefined => this.#callers.get(node);
    for (const node of addresses.keys())
      if (!this.#peers.has(node))
        this.#peers.set(node, new Peer(this.#platform, self, node, this.#emit, { ...this.#options, callerOf }));
    for (const [node, peer] of this.#peers) {
      const address = addresses.get(node);
      if (address !== peer.address) this.#senders.get(node)?.fail('the node is no longer listed at this address');
      peer.moveTo(address);
    }
  }

  #send(message: Message): void {
    const { node, directory } = message.to;
    const peer = this.#peers.get(node);
    // An outdated address may reach a replaced process, which would drop the replies to its replacement.
    const caller = peer?.connectedTo !== directory && isReply(message) ? this.#callers.get(node) : undefined;
    if (caller === undefined) peer?.send(message);
    else caller.sendReply(message);
  }

  #forward(effect: Extract<PeerEffect, { readonly type: 'forward' }>): void {
    const { to, id } = effect;
    const peer = this.#peers.get(to);
    if (peer?.forward(effect) === true) return;
    const error =
      peer?.address === undefined
        ? failure('NO_LEADER', `node ${to} is the leader, but this node does not know its address yet`)
        : failure('OVERLOADED', `too many calls are waiting to be forwarded to node ${to}`);
    this.#report({ type: 'forwardResult', from: to, id, result: { type: 'failure', failure: error } });
  }

  #identify(address: MemberAddress): void {
    const self = this.#self;
    assert(self !== undefined, 'the transport sent an identity request before it was activated');
    const report = (outcome: Identity): void => {
      this.#emit({ type: 'identified', ...address, outcome });
    };
    this.ask(address, identityRequest(self, this.#platform.unixMs()), IDENTIFY_TIMEOUT_MS).then(
      (response) => {
        report(identityOf(response));
      },
      (error: unknown) => {
        report({ type: 'failed', reason: error instanceof FormCallError ? error.detail : errorMessage(error) });
      },
    );
  }

  #probe(node: NodeId): void {
    const address = this.#peers.get(node)?.address;
    if (address === undefined) {
      this.#report({ type: 'probed', node, outcome: 'other' });
      return;
    }
    const running = this.#platform.probe({ node, peerAddress: address }, (outcome) => {
      this.#probes.delete(running);
      this.#emit({ type: 'probed', node, outcome });
    });
    this.#probes.add(running);
  }

  #sendSnapshot(to: Member, term: number, request: number, throttled: boolean): void {
    this.#abortSnapshot(to.node);
    const self = this.#self;
    const address = this.#peers.get(to.node)?.address;
    if (self === undefined || address === undefined) {
      this.#report({ type: 'snapshotSent', to, index: 0, ok: false });
      return;
    }
    const { openSnapshot: open, lastCallAt } = this.#options;
    const onChunk = (): void => this.#peers.get(to.node)?.path.noteChunk();
    const job = { to, address, self, term, request, throttled, lastCallAt, open, onChunk };
    const sender = new SnapshotSender(this.#platform, job, ({ type, index, reason }) => {
      this.#transfers.delete(sender);
      if (type === 'aborted') return;
      this.#senders.delete(to.node);
      if (type === 'failed')
        this.#options.log('warn', 'a snapshot transfer to a peer failed', { peer: to.node, term, request, reason });
      this.#emit({ type: 'snapshotSent', to, index, ok: type === 'done' });
    });
    this.#senders.set(to.node, sender);
    this.#transfers.add(sender);
  }

  #abortSnapshot(node: NodeId): void {
    this.#senders.get(node)?.abort();
    this.#senders.delete(node);
  }

  /** Emits an event after the current effect has finished, never from within it. */
  #report(event: Event): void {
    queueMicrotask(() => {
      this.#emit(event);
    });
  }
}
