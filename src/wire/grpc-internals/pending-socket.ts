/**
 * Finds the socket of a TCP connect, which grpc-js 1.14 neither reveals nor ends when its channel closes before the
 * HTTP/2 handshake. If the host is off, that socket would keep the process alive for about two minutes. If the peer is
 * frozen, the socket would stay open for ever.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

const NEW_SOCKETS = 'net.client.socket';

/** Calls `run` in a task of its own. It is a `setImmediate` that no test has faked. */
export type NewTask = (run: () => void) => void;

/** The latest TCP connect of one connector. */
export class PendingSocket {
  #socket: Socket | undefined;
  #destroyed = false;

  /**
   * Takes the socket that the caller opens when this promise resolves. It resolves in a task of its own, so no other
   * code can open one until the microtasks of that task have run.
   */
  async expect(newTask: NewTask): Promise<void> {
    await new Promise<void>((resolve) => {
      newTask(resolve);
    });
    if (this.#destroyed) throw new Error('the connection was closed');
    const take = (message: unknown): void => {
      this.#socket ??= (message as { socket: Socket }).socket;
    };
    this.#socket = undefined;
    subscribe(NEW_SOCKETS, take);
    process.nextTick(unsubscribe, NEW_SOCKETS, take);
  }

  /** Leaves a socket that has received something alone, because it may still carry calls. */
  destroy(): void {
    this.#destroyed = true;
    if (this.#socket?.bytesRead === 0) this.#socket.destroy();
  }
}
