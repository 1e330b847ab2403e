import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/**
 * The proxy through which one node connects to another. A blocked link holds all bytes back and delivers them later,
 * as TCP does over an unplugged cable. A reset would tell the nodes of the partition at once.
 */
export class Link {
  /** Maps each open socket to the one that gets its bytes. */
  readonly #sockets = new Map<Socket, Socket>();
  readonly #server = createServer({ noDelay: true });
  #blocked = false;

  /** Starts to forward connections to the loopback address `target`, and returns the link's own address. */
  async open(target: string): Promise<string> {
    this.#server.on('connection', (near) => {
      const far = connect({ host: '127.0.0.1', port: Number(target.split(':')[1]), noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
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
