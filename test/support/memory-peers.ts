/** The network between the nodes of a `MemoryCluster`. */
import type { NodeId } from '../../src/base/ids.js';
import type { PeerEffect } from '../../src/replica/ports.js';
import type { Event, Genesis } from '../../src/replica/types.js';
import type { ClusterNode } from './cluster-node.js';
import { MemoryTransfers, type TransferRuntime } from './memory-transfers.js';

/** The parts of the cluster that the network uses. */
interface PeerRuntime extends TransferRuntime {
  /** Decides whether the next Raft message is lost. */
  readonly isLost: () => boolean;
  readonly find: (name: NodeId) => ClusterNode | undefined;
  /** Like `find`, but throws for an unknown name. */
  readonly node: (name: NodeId) => ClusterNode;
  readonly genesis: () => Genesis;
}

/** Turns the peer effects of one node into events at the others. */
export class MemoryPeers {
  readonly transfers: MemoryTransfers;
  readonly #runtime: PeerRuntime;

  constructor(runtime: PeerRuntime) {
    this.#runtime = runtime;
    this.transfers = new MemoryTransfers(runtime);
  }

  sendHello(from: ClusterNode, to: ClusterNode): void {
    if (from.running === undefined) return;
    const { boot, replica } = from.running;
    this.#deliver(from, to, { type: 'hello', ...from.member, boot, format: replica.context.options.maxClusterVersion });
  }

  #deliver(from: ClusterNode, to: ClusterNode, event: Event): void {
    const { running } = to;
    this.#runtime.after(this.#runtime.delay(), () => {
      if (to.running !== running || this.#runtime.isBlocked(from, to)) return;
      this.#runtime.dispatchTo(to, event);
    });
  }

  perform(from: ClusterNode, effect: PeerEffect): void {
    switch (effect.type) {
      case 'send': {
        if (this.#runtime.isLost()) return;
        const to = this.#runtime.find(effect.message.to.node);
        if (to?.member.directory === effect.message.to.directory)
          this.#deliver(from, to, { type: 'message', message: effect.message });
        return;
      }
      case 'forward': {
        const { to, ...passed } = effect;
        const node = this.#runtime.node(to);
        if (node.running === undefined) this.#runtime.dispatchTo(from, { type: 'forwardLost', node: to });
        else this.#deliver(from, node, { ...passed, type: 'forwarded', from: from.member.node });
        return;
      }
      case 'forwardCancel':
        this.#deliver(from, this.#runtime.node(effect.to), {
          type: 'forwardCancelled',
          from: from.member.node,
          id: effect.id,
        });
        return;
      case 'forwardResult':
        this.#deliver(from, this.#runtime.node(effect.to), {
          type: 'forwardResult',
          from: from.member.node,
          id: effect.id,
          result: effect.result,
        });
        return;
      case 'probe': {
        const refused = this.#runtime.node(effect.node).running === undefined;
        this.#runtime.after(this.#runtime.delay(), () => {
          this.#runtime.dispatchTo(from, { type: 'probed', node: effect.node, outcome: refused ? 'refused' : 'other' });
        });
        return;
      }
      case 'peers':
        // The in-memory network needs no addresses.
        return;
      case 'identify': {
        const { node, peerAddress } = effect;
        const { running, member } = this.#runtime.node(node);
        const { cluster, incarnation } = this.#runtime.genesis();
        this.#runtime.after(this.#runtime.delay(), () => {
          this.#runtime.dispatchTo(from, {
            type: 'identified',
            node,
            peerAddress,
            outcome:
              running === undefined
                ? { type: 'failed', reason: 'it does not run' }
                : {
                    type: 'answered',
                    cluster,
                    incarnation,
                    ...member,
                    format: running.replica.context.options.maxClusterVersion,
                  },
          });
        });
        return;
      }
      case 'sendSnapshot':
        this.transfers.send(from, this.#runtime.node(effect.to.node), effect);
        return;
      case 'abortSnapshot':
      case 'rejectChunks':
      case 'chunksDone':
        this.transfers.end(from, effect);
    }
  }
}
