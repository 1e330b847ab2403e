import type { NodeId } from '../../../../src/base/ids.js';
import type { Server } from '../ports.js';
import type { Scheduler } from '../scheduler.js';
import type { Accept, ClientFrame } from './frames.js';

/**
 * A `tcp` balancer forwards the handshake, so a connection to a frozen node never becomes ready. An `http` balancer
 * completes the handshake itself, and only the calls meet the silence.
 */
export type BalancerKind = 'tcp' | 'http';

/** One address in front of all nodes. A client takes it for its only server, and each connection stays with one node. */
export class SimBalancer implements Server {
  readonly node = 'balancer' as NodeId;
  readonly listening = true;
  /** Chooses the node of a new connection. */
  pick: () => Server;
  /** How long a new connection takes to reach its node, in milliseconds. */
  connectMs = 0;
  /** The number of connections so far. */
  accepted = 0;
  readonly #kind: BalancerKind;
  readonly #scheduler: Scheduler;

  constructor(kind: BalancerKind, scheduler: Scheduler, pick: () => Server) {
    this.#kind = kind;
    this.#scheduler = scheduler;
    this.pick = pick;
  }

  readonly accept: Accept = (peer, toClient) => {
    this.accepted++;
    const server = this.pick();
    const greetsItself = this.#kind === 'http';
    if (greetsItself) toClient({ type: 'ready' });
    /** The frames that wait for the node's handshake. */
    const early: ClientFrame[] = [];
    let toNode: ReturnType<Accept> | undefined;
    let abandon: ReturnType<Accept> | undefined;
    this.#scheduler.after(this.connectMs, () => {
      if (!server.listening) {
        toClient({ type: 'close' });
        return;
      }
      const opened = server.accept(peer, (frame) => {
        if (frame.type !== 'ready' || !greetsItself) toClient(frame);
        if (frame.type !== 'ready') return;
        toNode = opened;
        for (const each of early) opened(each);
      });
      opened({ type: 'connect' });
      // A node skips a queued handshake whose client has left.
      abandon = opened;
    });
    return (frame) => {
      if (frame.type === 'connect') return;
      if (toNode !== undefined) toNode(frame);
      else if (frame.type === 'close' && abandon !== undefined) abandon(frame);
      else early.push(frame);
    };
  };

  call(...args: Parameters<Server['call']>): () => void {
    return this.pick().call(...args);
  }

  watch(...args: Parameters<Server['watch']>): () => void {
    return this.pick().watch(...args);
  }
}
