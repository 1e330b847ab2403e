import { failure } from '../../../src/base/errors.js';
import type { NodeId } from '../../../src/base/ids.js';
import type { Member, Message } from '../../../src/raft/types.js';
import type { PeerEffect, PeerPort } from '../../../src/replica/ports.js';
import type { Event } from '../../../src/replica/types.js';
import { identityOf, identityRequest } from '../../../src/transport/bootstrap.js';
import type { StreamKind } from '../../../src/transport/channel.js';
import { isReply } from '../../../src/transport/message-stream.js';
import type { Network } from './dialling.js';
import { IncomingStreams } from './incoming.js';
import { messagePart } from './part.js';
import { SimPeerLink } from './peer-link.js';
import type { SimProcess } from './process.js';
import { SnapshotSender } from './sender.js';

/** The timeout of an identity request, in milliseconds. */
const IDENTIFY_TIMEOUT_MS = 2_000;
/** A probe with no response after this many milliseconds has the outcome `other`. */
const PROBE_TIMEOUT_MS = 300;

type PeerLinks = Readonly<Record<StreamKind, SimPeerLink>>;
type Of<T extends PeerEffect['type']> = Extract<PeerEffect, { readonly type: T }>;

/** The peer port of one process. Simulates `src/transport/transport.ts` and `src/transport/peer.ts`. */
export class SimPeers implements PeerPort {
  readonly process: SimProcess;
  readonly incoming: IncomingStreams;
  readonly #network: Network;
  /** The nodes that this process dials. */
  #listed: ReadonlySet<NodeId> = new Set();
  readonly #links = new Map<NodeId, PeerLinks>();
  /** The snapshot transfer in progress to each follower. */
  readonly #senders = new Map<NodeId, SnapshotSender>();

  constructor(network: Network, process: SimProcess) {
    this.#network = network;
    this.process = process;
    this.incoming = new IncomingStreams(network, process, (node) => {
      this.#each(node, (link) => {
        link.wake();
      });
    });
  }

  perform(effect: PeerEffect): void {
    if (!this.process.alive) return;
    switch (effect.type) {
      case 'send':
        this.#send(effect.message);
        return;
      case 'forward':
        this.#forward(effect);
        return;
      case 'forwardCancel':
        this.#cancel(effect);
        return;
      case 'forwardResult':
        this.incoming.sendResult(effect.to, effect.id, effect.result);
        return;
      case 'probe':
        this.#probe(effect.node);
        return;
      case 'peers':
        this.#dial(new Set(effect.peers.map(({ node }) => node)));
        return;
      case 'identify':
        this.#identify(effect);
        return;
      case 'sendSnapshot':
        this.#sendSnapshot(effect);
        return;
      case 'abortSnapshot':
        this.#abortSnapshot(effect.to.node);
        return;
      case 'rejectChunks':
        this.#receiver(effect.from)?.refuse(effect.reason);
        return;
      case 'chunksDone':
        this.#receiver(effect.from)?.done(effect.request);
    }
  }

  chunkStaged(request: number, sequence: number): void {
    if (!this.process.alive) return;
    for (const receiver of this.incoming.receivers.values()) receiver.staged(request, sequence);
  }

  /** Sets the nodes to keep streams to. The simulator finds a node by its name and ignores addresses. */
  #dial(nodes: ReadonlySet<NodeId>): void {
    this.#listed = nodes;
    const link = (node: NodeId, kind: StreamKind): SimPeerLink =>
      new SimPeerLink(this.#network, this.process, node, kind);
    for (const node of nodes) {
      if (!this.#links.has(node))
        this.#links.set(node, {
          control: link(node, 'control'),
          append: link(node, 'append'),
          forward: link(node, 'forward'),
        });
      this.#each(node, (each) => {
        each.start();
      });
    }
    for (const node of this.#links.keys())
      if (!nodes.has(node)) {
        this.#senders.get(node)?.fail();
        this.#each(node, (each) => {
          each.suspend();
        });
      }
  }

  #each(node: NodeId, act: (link: SimPeerLink) => void): void {
    const links = this.#links.get(node);
    if (links === undefined) return;
    act(links.control);
    act(links.append);
    act(links.forward);
  }

  #send(message: Message): void {
    const links = this.#links.get(message.to.node);
    if (links?.control.isOpen !== true && isReply(message) && this.incoming.sendReply(message)) return;
    links?.[streamKindOf(message)].send(messagePart(message, this.#network.codec.message(message)));
  }

  #cancel({ to, id }: Of<'forwardCancel'>): void {
    const link = this.#links.get(to)?.forward;
    const number = link?.forwarded.take(id);
    if (number !== undefined) link?.send({ type: 'cancel', packed: this.#network.codec.cancel(number) });
  }

  #forward({ to, id, term, principal, timeoutMs, longPollMs, call }: Of<'forward'>): void {
    const link = this.#links.get(to)?.forward;
    const number = link?.forwarded.issue(id) ?? 0;
    const packed = this.#network.codec.call({ id: number, term, principal, timeoutMs, longPollMs, call });
    if (link?.send({ type: 'call', packed }) === true) return;
    link?.forwarded.take(id);
    const error = !this.#listed.has(to)
      ? failure('NO_LEADER', `node ${to} is the leader, but this node does not know its address yet`)
      : failure('OVERLOADED', `too many calls are waiting to be forwarded to node ${to}`);
    this.#report({ type: 'forwardResult', from: to, id, result: { type: 'failure', failure: error } });
  }

  #identify({ node, peerAddress }: Of<'identify'>): void {
    const request = identityRequest(this.process.hello, 0);
    this.#network.ask(this.process.node, node, request, IDENTIFY_TIMEOUT_MS, (response) => {
      const outcome =
        response === undefined ? ({ type: 'failed', reason: 'no response' } as const) : identityOf(response);
      this.process.emit({ type: 'identified', node, peerAddress, outcome });
    });
  }

  #probe(node: NodeId): void {
    if (!this.#listed.has(node)) {
      this.#report({ type: 'probed', node, outcome: 'other' });
      return;
    }
    let finished = false;
    const finish = (outcome: 'refused' | 'other'): void => {
      if (finished) return;
      finished = true;
      cancelTimer();
      this.#network.wire.runtime.coverage.count(`probe ${outcome}`);
      this.process.emit({ type: 'probed', node, outcome });
    };
    const cancelTimer = this.process.after(PROBE_TIMEOUT_MS, () => {
      finish('other');
    });
    this.#network.tryConnect(this.process.node, node, (result) => {
      this.process.run(() => {
        finish(result === 'refused' ? 'refused' : 'other');
      });
    });
  }

  #sendSnapshot({ to, term, request }: Of<'sendSnapshot'>): void {
    this.#abortSnapshot(to.node);
    if (!this.#listed.has(to.node)) {
      this.#report({ type: 'snapshotSent', to, index: 0, ok: false });
      return;
    }
    const sender = new SnapshotSender(this.#network, this.process, { to, term, request }, ({ type, index }) => {
      const { coverage } = this.#network.wire.runtime;
      coverage.count(`snapshot transfer ${type}`);
      if (type === 'aborted') return;
      this.#senders.delete(to.node);
      this.process.emit({ type: 'snapshotSent', to, index, ok: type === 'done' });
    });
    this.#senders.set(to.node, sender);
  }

  #abortSnapshot(node: NodeId): void {
    this.#senders.get(node)?.abort();
    this.#senders.delete(node);
  }

  #receiver(from: Member) {
    const receiver = this.incoming.receivers.get(from.node);
    return receiver?.from.directory === from.directory ? receiver : undefined;
  }

  /** Emits an event in a later task, never from within the effect that is being performed. */
  #report(event: Event): void {
    this.process.after(0, () => {
      this.process.emit(event);
    });
  }
}

/** Entries use their own stream, so that bulk data never delays votes and heartbeats. */
function streamKindOf({ type }: Message): 'control' | 'append' {
  return type === 'append' || type === 'installSnapshot' ? 'append' : 'control';
}
