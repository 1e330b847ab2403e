import type { Server } from '../ports.js';
import type { Accept } from './frames.js';

/** A TCP proxy in front of all nodes, for one client or for many. While it is up, it stands for a direct path too. */
export class SimProxy {
  /** A `full` proxy passes calls, but accepts no new connection. */
  state: 'up' | 'full' | 'down' = 'up';
  readonly #connections = new Set<{ readonly toClient: Parameters<Accept>[1]; readonly toNode: ReturnType<Accept> }>();

  /** Returns `server` as a client behind this proxy finds it now. */
  before(server: Server): Server {
    const { node, listening } = server;
    return {
      node,
      listening: listening && this.state !== 'down',
      call: server.call.bind(server),
      watch: server.watch.bind(server),
      accept: (peer, toClient) => {
        if (this.state === 'full') {
          toClient({ type: 'close' });
          return () => undefined;
        }
        const connection = { toClient, toNode: server.accept(peer, toClient) };
        this.#connections.add(connection);
        return (frame) => {
          if (this.#connections.has(connection)) connection.toNode(frame);
          if (frame.type === 'close') this.#connections.delete(connection);
        };
      },
    };
  }

  /**
   * Closes all connections at their clients. Returns a function for each, oldest first, that closes it at its node.
   * With `timedOut`, the node's own keepalive does that.
   */
  drop(timedOut = false): (() => void)[] {
    const dropped = [...this.#connections];
    this.#connections.clear();
    for (const { toClient } of dropped) toClient({ type: 'close' });
    return dropped.map(({ toNode }) => toNode.bind(undefined, { type: 'close', timedOut }));
  }

  /** Closes all connections at both ends. */
  reset(timedOut = false): void {
    for (const close of this.drop(timedOut)) close();
  }
}
