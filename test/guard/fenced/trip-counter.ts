/** A proxy in front of a database that counts round trips. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** PostgreSQL's Flush message. psycopg sends one after a batch, and it gets no response of its own. */
const FLUSH = Buffer.from('H\0\0\0\x04');

/** Sees the bytes of one connection. `trips` is the number of round trips that this connection has made. */
export interface Observer {
  readonly request: (chunk: Buffer) => void;
  readonly response: (chunk: Buffer, trips: number) => void;
}

export class TripCounter implements AsyncDisposable {
  /** The round trips of all connections. */
  trips = 0;
  readonly #url: URL;
  readonly #server: Server;

  private constructor(url: string, observe?: () => Observer) {
    this.#url = new URL(url);
    const target = { host: this.#url.hostname, port: Number(this.#url.port), noDelay: true };
    this.#server = createServer({ noDelay: true }, (client) => {
      this.#relay(client, connect(target), observe?.());
    });
  }

  /** `observe` is called for each connection. */
  static async start(url: string, observe?: () => Observer): Promise<TripCounter> {
    const proxy = new TripCounter(url, observe);
    await once(proxy.#server.listen(0, '127.0.0.1'), 'listening');
    proxy.#url.port = String((proxy.#server.address() as AddressInfo).port);
    return proxy;
  }

  /** The database's URL through the proxy. */
  get url(): string {
    return this.#url.href;
  }

  #relay(client: Socket, server: Socket, observer: Observer | undefined): void {
    let [asked, trips] = [false, 0];
    client.on('data', (chunk: Buffer) => {
      // The messages that open a connection have no type, and begin with their length.
      const opensConnection = chunk[0] === 0;
      asked ||= !opensConnection && !chunk.equals(FLUSH);
      observer?.request(chunk);
    });
    server.on('data', (chunk: Buffer) => {
      if (asked) {
        trips++;
        this.trips++;
      }
      asked = false;
      observer?.response(chunk, trips);
    });
    client.on('error', () => server.destroy()).pipe(server);
    server.on('error', () => client.destroy()).pipe(client);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#server.close();
    return Promise.resolve();
  }
}
