/** The peer port of an in-process cluster. */
import type { Message } from '../../src/core/raft/types.js';
import type { PeerEffect } from '../../src/core/replica/ports.js';
import type { Event } from '../../src/core/replica/types.js';
import type { ClusterNode } from './cluster-node.js';
import { MemoryTransfers, type TransferLinks } from './memory-transfers.js';

/** Decides whether and when an event arrives. A `MemoryCluster` draws that, and a scenario follows its script. */
export interface Links extends TransferLinks {
  /** Throws for an unknown name. */
  readonly node: (name: string) => ClusterNode;
  readonly sendMessage: (from: ClusterNode, message: Message) => void;
  /** Sends any other event. Returns false if its stream breaks instead. */
  readonly send: (from: ClusterNode, to: ClusterNode, event: Event) => boolean;
  /** Queues the outcome of a connection attempt of `node`. */
  readonly dialled: (node: ClusterNode, event: Event) => void;
}

/** Turns the peer effects of one node into events at the others. */
export class MemoryPeers {
  readonly transfers: MemoryTransfers;
  readonly #links: Links;

  constructor(links: Links) {
    this.#links = links;
    this.transfers = new MemoryTransfers(links);
  }

  perform(self: ClusterNode, effect: PeerEffect): void {
    const { node, sendMessage, send, dialled } = this.#links;
    const from = self.member.node;
    switch (effect.type) {
      case 'send':
        sendMessage(self, effect.message);
        return;
      case 'forward': {
        const { to, ...call } = effect;
        if (!send(self, node(to), { ...call, type: 'forwarded', from })) this.#forwardingEnded(self, node(to));
        return;
      }
      case 'forwardCancel':
        send(self, node(effect.to), { type: 'forwardCancelled', from, id: effect.id });
        return;
      case 'forwardResult': {
        const { to, ...result } = effect;
        if (!send(self, node(to), { ...result, from })) this.#forwardingEnded(node(to), self);
        return;
      }
      case 'probe': {
        const outcome = node(effect.node).running === undefined ? 'refused' : 'other';
        dialled(self, { type: 'probed', node: effect.node, outcome });
        return;
      }
      case 'identify':
        dialled(self, { ...effect, type: 'identified', outcome: identityOf(node(effect.node)) });
        return;
      case 'peers':
        // Members reach each other by name here, so addresses do not matter.
        return;
      case 'sendSnapshot':
        this.transfers.send(self, node(effect.to.node), effect);
        return;
      case 'abortSnapshot':
        for (const transfer of this.transfers.between(from, effect.to.node)) this.transfers.abort(transfer);
        return;
      case 'rejectChunks':
      case 'chunksDone':
        for (const transfer of this.transfers.between(effect.from.node, from))
          this.transfers.end(transfer, effect.type === 'chunksDone');
    }
  }

  /** Tells `others` that all streams of `gone` have closed. */
  processEnded(gone: ClusterNode, others: Iterable<ClusterNode>): void {
    for (const transfer of this.transfers.open)
      if (transfer.from === gone || transfer.to === gone) this.transfers.sever(transfer);
    for (const other of others) {
      for (const type of ['streamEnded', 'unreachable', 'forwardLost', 'forwarderLost'] as const)
        this.#links.notify(other, { type, node: gone.member.node });
    }
  }

  /** Breaks the stream on which `from` forwards calls to `to`. Both ends notice. */
  #forwardingEnded(from: ClusterNode, to: ClusterNode): void {
    this.#links.notify(from, { type: 'forwardLost', node: to.member.node });
    this.#links.notify(to, { type: 'forwarderLost', node: from.member.node });
  }
}

function identityOf({ running, member }: ClusterNode): Extract<Event, { readonly type: 'identified' }>['outcome'] {
  if (running === undefined) return { type: 'failed', reason: 'it does not run' };
  const { genesis, options } = running.replica.context;
  const { cluster, incarnation } = genesis;
  return { type: 'answered', cluster, incarnation, ...member, format: options.maxClusterVersion };
}
