/** Charges the calls of every port to the node's connection pool and backlog. */
import type { Socket } from 'node:net';
import type { ConnectionPool } from '../../connection-pool.js';
import { failure, type Failure, type Outcome } from '../../../base/errors.js';
import type { Backlog, ConnectionAccount, Direction } from './backlog.js';

/** The size limit of one request. The largest valid request, a Renew of 1 000 leases, is about 300 KiB. */
export const MAX_REQUEST_BYTES = 1024 * 1024;
/** Every Acquire is smaller. Acquires may wait for long, and must not crowd out their client's renewals. */
const LARGE_REQUEST_BYTES = 32 * 1024;
/** The heap overhead of a queued message. It ensures that empty messages count too. */
const MESSAGE_OVERHEAD_BYTES = 256;

const HUNG_UP = new WeakSet<Socket>();

/** A client's connection. */
export interface Connection {
  /** The TCP socket, also with TLS. */
  readonly tcp: Socket;
  /** Records that the client's side has closed or reset the connection, before the node began to close it. */
  hangUp(): void;
  /** Counts a new call, which may close this connection or another. The port must close the account. */
  openCall(): CallAccount;
  /** Closes the connection because it holds too much. */
  shed(): void;
  /** Tells the port and the long calls of this connection that its client must move to another node. */
  dismiss(): void;
  /** Calls `listener` at the dismissal, unless the returned function is called first. */
  onDismissal(listener: () => void): () => void;
}

/** Keeps the account of a connection until its socket closes. */
export function openConnection(tcp: Socket, pool: ConnectionPool, backlog: Backlog): Connection {
  const shed = (): void => {
    pool.shed(tcp);
  };
  const account = backlog.open(shed);
  tcp.once('close', () => {
    backlog.forget(account);
  });
  const hangUp = (): void => {
    HUNG_UP.add(tcp);
  };
  const listeners = new Set<() => void>();
  const connection: Connection = {
    tcp,
    shed,
    hangUp,
    openCall: () => new CallAccount(connection, pool, backlog, account),
    dismiss() {
      for (const listener of listeners) listener();
    },
    onDismissal(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
  return connection;
}

/** The bytes that one call holds. */
export class CallAccount {
  readonly connection: Connection;
  readonly #tcp: Socket;
  readonly #pool: ConnectionPool;
  readonly #backlog: Backlog;
  readonly #account: ConnectionAccount;
  readonly #held: Record<Direction, number> = { requests: 0, responses: 0 };
  /** The sizes of the messages that a bidirectional handler has not taken yet; undefined for other calls. */
  #queued: number[] | undefined;
  #closed = false;
  #cancelled = false;

  constructor(connection: Connection, pool: ConnectionPool, backlog: Backlog, account: ConnectionAccount) {
    this.connection = connection;
    this.#tcp = connection.tcp;
    this.#pool = pool;
    this.#backlog = backlog;
    this.#account = account;
    pool.callOpened(connection.tcp);
    backlog.addCall(account, 1);
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Whether the client's side has ended the call. It stays false after a node's own timeout, eviction or shutdown. */
  get closedByClient(): boolean {
    return this.#cancelled || HUNG_UP.has(this.#tcp);
  }

  /** Records that the client's side has cancelled the call, on a connection that stays open. */
  cancel(): void {
    this.#cancelled = true;
  }

  get isBidirectional(): boolean {
    return this.#queued !== undefined;
  }

  /**
   * Declares the call bidirectional. Its handler queues messages in both directions, so the handler reports them
   * through {@link requestTaken}, {@link responseQueued} and {@link responseSent}.
   */
  bidirectional(): this {
    this.#queued = [];
    return this;
  }

  /**
   * Charges the announced length of a message at once, so that an admitted request can always be completed. Returns an
   * error instead if the connection has no room for a large request.
   */
  requestAnnounced(length: number): Failure | undefined {
    if (!this.isBidirectional && length > LARGE_REQUEST_BYTES && !this.#backlog.hasRoom(this.#account, 'requests')) {
      const text = `${this.#account.requests} bytes of requests on this connection are pending; send fewer at a time`;
      return failure('OVERLOADED', text);
    }
    this.#queued?.push(length + MESSAGE_OVERHEAD_BYTES);
    this.#add('requests', length + MESSAGE_OVERHEAD_BYTES);
    return undefined;
  }

  /** Charges a part of a request whose length was not announced. */
  requestGrew(bytes: number): void {
    this.#add('requests', bytes);
  }

  /** A whole message has arrived, so the connection is in use. */
  requestArrived(): void {
    this.#pool.active(this.#tcp);
  }

  /** See {@link ConnectionPool.callPolls}. */
  polls(): void {
    if (!this.#closed) this.#pool.callPolls(this.#tcp);
  }

  /** The client has sent everything. A small request is freed, because its call may stay open for long. */
  requestsEnded(): void {
    if (!this.isBidirectional && this.#held.requests <= LARGE_REQUEST_BYTES) this.requestTaken();
  }

  /** Frees the request, or the oldest message of a bidirectional call. */
  requestTaken(): void {
    this.#add('requests', -(this.#queued === undefined ? this.#held.requests : (this.#queued.shift() ?? 0)));
  }

  /** Charges response bytes that the node now buffers for the client. */
  responseQueued(bytes: number): void {
    this.#add('responses', bytes);
  }

  /** A response of this size has left the process. */
  responseSent(bytes: number): void {
    this.#add('responses', -bytes);
    this.#pool.active(this.#tcp);
  }

  /** Returns the error that replaces a large response if too many responses are unread; otherwise undefined. */
  overload(outcome: Outcome): Failure | undefined {
    if (this.#backlog.hasRoom(this.#account, 'responses')) return undefined;
    const text = `${this.#account.responses} bytes of responses on this connection are unread; read them, then retry`;
    return failure('OVERLOADED', text, { outcome });
  }

  /** Frees everything that the call holds. Call it once. */
  close(): void {
    this.#add('requests', -this.#held.requests);
    this.#add('responses', -this.#held.responses);
    this.#closed = true;
    this.#backlog.addCall(this.#account, -1);
    this.#pool.callClosed(this.#tcp);
  }

  #add(direction: Direction, bytes: number): void {
    if (this.#closed) return;
    this.#held[direction] += bytes;
    this.#backlog.addBytes(this.#account, direction, bytes);
  }
}
