import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

/**
 * The proxy through which one node connects to another. A blocked link holds all bytes back and delivers them later,
 * as TCP does over an unplugged cable. A reset would tell the nodes of the partition at once.
 */
export class Link {
  /** Maps each open socket to the one that gets its bytes. */
  readonly #sockets = new Map<Socket, Socket>();
  readonly #server = createServer({ noDelay: true });
  readonly #port: number;
  #blocked = false;

  /** Forwards the connections of the loopback port `port` to the loopback address `target`. */
  constructor(port: number, target: string) {
    this.#port = port;
    this.#server.on('connection', (near) => {
      const far = connect({ host: '127.0.0.1', port: Number(target.split(':')[1]), noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    });
  }

  /** Accepts connections, also after {@link close}. */
  async open(): Promise<void> {
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
  }

  setBlocked(blocked: boolean): void {
    if (blocked === this.#blocked) return;
    this.#blocked = blocked;
    for (const [from, to] of this.#sockets) {
      if (blocked) from.unpipe(to);
      else from.pipe(to);
    }
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets.keys()) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.set(from, to);
    // A `close` event follows every error.
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroySoon();
    });
    if (!this.#blocked) from.pipe(to);
  }
}
