import type { Http2Server, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { Metadata, Server } from '@grpc/grpc-js';
import type { ConnectionPool } from '../base/connection-pool.js';
import type { Backlog } from './backlog.js';
import { CallAccount } from './call-account.js';

/** Links a gRPC call to its account. The node sets this header on arrival and overwrites any value from the client. */
const ACCOUNT_HEADER = 'fencepost-internal-account';

/**
 * Gives every HTTP/2 stream of the client port an account. Interceptors would not do: they see neither half-received
 * requests nor calls of unknown methods.
 */
export class CallAccounts {
  readonly #pool: ConnectionPool;
  readonly #backlog: Backlog;
  readonly #accounts = new Map<string, CallAccount>();
  #last = 0;

  constructor(pool: ConnectionPool, backlog: Backlog) {
    this.#pool = pool;
    this.#backlog = backlog;
  }

  /** The account of a call; undefined when its stream has closed. */
  of({ metadata }: { readonly metadata: Metadata }): CallAccount | undefined {
    return this.#accounts.get(String(metadata.get(ACCOUNT_HEADER)[0]));
  }

  /** Meters the session that `inject` starts on `server`. `socket` is the TCP socket, also with TLS. */
  meter(server: Server, socket: Socket, inject: () => void): void {
    const http2 = http2ServerOf(server);
    const started = (session: ServerHttp2Session): void => {
      this.#meterSession(session, socket);
    };
    // Node.js creates the session before `inject` returns.
    http2.on('session', started);
    inject();
    http2.off('session', started);
  }

  #meterSession(session: ServerHttp2Session, socket: Socket): void {
    const holding = this.#backlog.open(() => {
      this.#pool.shed(socket);
    });
    socket.once('close', () => {
      this.#backlog.forget(holding);
      // Over TLS, a session with a write in flight does not always notice that its socket is gone.
      session.destroy();
    });
    const active = (): void => {
      this.#pool.active(socket);
    };
    session.prependListener('stream', (stream, headers) => {
      const id = String(++this.#last);
      const account = new CallAccount(stream, this.#backlog, holding, active);
      headers[ACCOUNT_HEADER] = id;
      this.#accounts.set(id, account);
      stream.once('close', () => {
        this.#accounts.delete(id);
        account.close();
        this.#backlog.addCall(holding, -1);
        this.#pool.callClosed(socket);
      });
      this.#pool.callOpened(socket);
      this.#backlog.addCall(holding, 1);
    });
  }
}

/** grpc-js has no public API for its HTTP/2 server. package.json pins the minor version that has this field. */
function http2ServerOf(server: Server): Http2Server {
  const { http2Servers } = server as unknown as { readonly http2Servers?: ReadonlyMap<Http2Server, unknown> };
  const [http2] = http2Servers?.keys() ?? [];
  if (http2 === undefined) throw new Error('this version of @grpc/grpc-js does not expose its HTTP/2 server');
  return http2;
}
