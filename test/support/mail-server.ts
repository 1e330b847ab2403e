/** A fake mail server over HTTP. It delivers each idempotency key once, and can delay its responses to a sender. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** A received request, which may be a duplicate. */
interface Arrival {
  readonly id: string;
  readonly from: string;
}

export class MailServer implements AsyncDisposable {
  readonly arrivals: Arrival[] = [];
  readonly url: string;
  /** The delivered mails by id. A delivery cannot be undone. */
  readonly #mails = new Map<string, string>();
  readonly #held = new Map<string, ServerResponse[]>();
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      let text = '';
      request.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      request.on('end', () => {
        const id = String(request.headers['idempotency-key']);
        const from = String(request.headers['x-dispatcher']);
        if (!this.#mails.has(id)) this.#mails.set(id, (JSON.parse(text) as { readonly text: string }).text);
        const held = this.#held.get(from);
        if (held === undefined) response.end();
        else held.push(response);
        this.arrivals.push({ id, from });
      });
    });
  }

  static async start(): Promise<MailServer> {
    const server = createServer();
    await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
    return new MailServer(server);
  }

  /** The texts of the delivered mails, in order. */
  get texts(): string[] {
    return [...this.#mails.values()];
  }

  /** Withholds the responses to this sender until `release`. Its mails are still delivered. */
  hold(from: string): void {
    this.#held.set(from, []);
  }

  release(from: string): void {
    for (const response of this.#held.get(from) ?? []) response.end();
    this.#held.delete(from);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((done) => this.#server.close(done));
  }
}
