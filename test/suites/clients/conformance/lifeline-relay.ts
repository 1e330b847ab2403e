/** A TCP relay that recognises the connections of lifelines by their route, and injects faults only there. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** An HTTP/2 frame that announces a graceful end, and lets all open streams continue (RFC 9113 §6.8). */
const GOAWAY = Buffer.from('000008' + '07' + '00' + '00000000' + '7fffffff' + '00000000', 'hex');

export class LifelineRelay implements Disposable {
  /** The client's connection of each attempt, oldest first. */
  readonly attempts: Socket[] = [];
  /** The attempts that have been sent a message. */
  readonly confirmed = new Set<Socket>();
  readonly #server = createServer();
  readonly #sockets: Socket[] = [];
  #withholdsFrom = Infinity;
  readonly #withheld: (() => void)[] = [];

  /** Every message of the node contains its `nodeId`. */
  static async start(port: number, nodeId: string): Promise<LifelineRelay> {
    const relay = new LifelineRelay();
    relay.#server.on('connection', (client) => {
      relay.#forward(client, connect(port, '127.0.0.1'), nodeId);
    });
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening');
    return relay;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  get route(): string {
    return createHash('sha256').update(this.address).digest('hex');
  }

  get open(): Socket[] {
    return this.attempts.filter(({ closed }) => !closed);
  }

  /** Holds back all that the node sends to lifelines, once the client has made this many attempts. */
  withholdFrom(attempts: number): void {
    this.#withholdsFrom = attempts;
  }

  deliver(): void {
    this.#withholdsFrom = Infinity;
    for (const step of this.#withheld.splice(0)) step();
  }

  sendGoAway(): void {
    for (const client of this.open) client.write(GOAWAY);
  }

  [Symbol.dispose](): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(client: Socket, node: Socket, nodeId: string): void {
    const { route, attempts } = this;
    const toClient = (step: () => void): void => {
      if (attempts.includes(client) && attempts.length >= this.#withholdsFrom) this.#withheld.push(step);
      else step();
    };
    for (const socket of [client, node]) this.#sockets.push(socket.setNoDelay().on('error', () => undefined));
    client.on('data', (bytes: Buffer) => {
      if (bytes.includes(route)) attempts.push(client);
      node.write(bytes);
    });
    client.on('close', () => node.destroy());
    node.on('data', (bytes: Buffer) => {
      toClient(() => {
        if (attempts.includes(client) && bytes.includes(nodeId)) this.confirmed.add(client);
        client.write(bytes);
      });
    });
    node.on('close', () => {
      toClient(() => client.end());
    });
  }
}
