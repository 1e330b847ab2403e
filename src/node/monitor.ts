/** What a node shows of itself on its HTTP port. It only looks: nothing here changes what the node does. */
import type { Context } from '../replica/state.js';
import type { Event } from '../replica/types.js';
import { NO_HTTP } from './config.js';
import { createHttpServer } from './http-server.js';
import type { HttpServer, Page } from './http-server.js';
import type { Log } from './log.js';
import { unreadiness } from './readiness.js';

/** A node at one moment. */
export interface NodeView {
  /** Undefined until it belongs to a history and has loaded its state. */
  readonly context: Readonly<Context> | undefined;
  /** What it waits for until then. */
  readonly waitingFor: readonly string[];
  readonly stopping: boolean;
}

const OK: Page = { status: 200, body: 'ok\n' };

/** See the head of the file. */
export class Monitor {
  readonly #view: () => NodeView;
  readonly #server: HttpServer | undefined;
  #announced = 0;

  /** `address` is `host:port`, or {@link NO_HTTP}. */
  constructor(address: string, log: Log, view: () => NodeView) {
    this.#view = view;
    if (address === NO_HTTP) return;
    const pages = new Map([
      // That it answers is all: a restart brings back neither a quorum nor a disk, and a failed node ends by itself.
      ['/livez', () => OK],
      ['/readyz', () => this.#readyz()],
    ]);
    this.#server = createHttpServer(address, pages, (error) => {
      log.error('a request to the HTTP port failed', { error: String(error) });
    });
  }

  /** Binds; rejects with the address in the message when that cannot be. */
  async listen(): Promise<void> {
    await this.#server?.listen();
  }

  /** Gives the port back. */
  async close(): Promise<void> {
    await this.#server?.close();
  }

  /** Told of what comes from the other members. */
  heard(event: Event): void {
    if (event.type === 'message' && event.message.type === 'append')
      this.#announced = Math.max(this.#announced, event.message.commit);
  }

  #readyz(): Page {
    const { context, waitingFor, stopping } = this.#view();
    const reasons =
      context === undefined
        ? [`starting: ${waitingFor[0] ?? 'the data directory is being read'}`]
        : unreadiness(context, this.#announced);
    if (stopping) reasons.unshift('draining: this node was told to stop');
    return reasons.length === 0 ? OK : { status: 503, body: `${reasons.join('\n')}\n` };
  }
}
