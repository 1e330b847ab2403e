/** The limits of one listening port. */
export interface PoolLimits {
  readonly connections: number;
  /** A connection without an open call may be evicted after this many milliseconds. */
  readonly idleMs: number;
  /** A connection with open calls may be evicted when no message has moved for this many milliseconds. */
  readonly silentMs: number;
}

/**
 * Why a node closed a connection. `full`: no other connection could make room for it. `evicted`: it made room for a new
 * one. `backlog`: it held too many bytes or calls.
 */
export type DropReason = 'full' | 'evicted' | 'backlog';

/** An accepted socket. */
export interface PooledSocket {
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

/** A connection that has not begun a call after this many milliseconds is no longer taken for a slow handshake. */
const HANDSHAKE_MS = 10_000;
/** The share of a port that such connections may fill before they are evicted first, whatever their age. */
const HANDSHAKE_FRACTION = 1 / 8;

/** Sockets with the time of their last activity, least recent first. */
type Queue = Map<PooledSocket, number>;

/**
 * Caps the connections of one port, because each takes a file descriptor that LevelDB may need. A full port evicts the
 * least useful connection for a new one; otherwise leaked connections would lock out all other clients.
 */
export class ConnectionPool {
  readonly limits: PoolLimits;
  readonly #nowMs: () => number;
  readonly #dropped: (reason: DropReason, remote: string) => void;
  readonly #openCalls = new Map<PooledSocket, number>();
  readonly #unused: Queue = new Map();
  readonly #idle: Queue = new Map();
  readonly #busy: Queue = new Map();
  /** The busy connections that carry nothing but one long poll. */
  readonly #polling: Queue = new Map();

  /** `dropped` is told of every connection that the pool closes. */
  constructor(limits: PoolLimits, nowMs: () => number, dropped: (reason: DropReason, remote: string) => void) {
    this.limits = limits;
    this.#nowMs = nowMs;
    this.#dropped = dropped;
  }

  /** The number of open connections. */
  get size(): number {
    return this.#openCalls.size;
  }

  /** Adds a new connection. Returns false, and closes it, when the port is full and nothing can be evicted. */
  admit(socket: PooledSocket): boolean {
    if (this.size >= this.limits.connections) {
      const victim = this.#victim();
      if (victim === undefined) {
        this.#close(socket, 'full');
        return false;
      }
      this.#close(victim, 'evicted');
    }
    this.#openCalls.set(socket, 0);
    this.#unused.set(socket, this.#nowMs());
    socket.once('close', () => {
      this.#forget(socket);
    });
    return true;
  }

  /** The number of open calls on a connection. */
  openCalls(socket: PooledSocket): number {
    return this.#openCalls.get(socket) ?? 0;
  }

  /** Records the start of a call. */
  callOpened(socket: PooledSocket): void {
    this.#touch(socket, 1);
  }

  /**
   * Records that the latest call is a long poll. Waiters with a connection each could fill the port and keep renewals
   * out, so they make room. An evicted waiter keeps its place in the queue if it calls again.
   */
  callPolls(socket: PooledSocket): void {
    if (this.openCalls(socket) === 1) this.#polling.set(socket, this.#nowMs());
  }

  /** Records the end of a call. */
  callClosed(socket: PooledSocket): void {
    this.#touch(socket, -1);
  }

  /** Records that a whole message was received or sent. */
  active(socket: PooledSocket): void {
    this.#touch(socket, 0);
  }

  /** Closes a connection that holds too many bytes or calls. */
  shed(socket: PooledSocket): void {
    if (this.#openCalls.has(socket)) this.#close(socket, 'backlog');
  }

  /** Closes every connection, for a shutdown. */
  destroyAll(): void {
    for (const socket of this.#openCalls.keys()) socket.destroy();
  }

  #victim(): PooledSocket | undefined {
    const { connections, idleMs, silentMs } = this.limits;
    const flooded = this.#unused.size > connections * HANDSHAKE_FRACTION;
    return (
      this.#oldest(this.#unused, flooded ? 0 : HANDSHAKE_MS) ??
      this.#oldest(this.#idle, idleMs) ??
      this.#oldest(this.#busy, silentMs) ??
      this.#oldest(this.#polling, 0) ??
      this.#oldest(this.#unused, 0)
    );
  }

  #oldest(queue: Queue, minAgeMs: number): PooledSocket | undefined {
    const [first] = queue;
    return first !== undefined && this.#nowMs() - first[1] >= minAgeMs ? first[0] : undefined;
  }

  #touch(socket: PooledSocket, change: number): void {
    const before = this.#openCalls.get(socket);
    if (before === undefined) return;
    this.#polling.delete(socket);
    if (before > 0) this.#busy.delete(socket);
    else if (!this.#idle.delete(socket)) this.#unused.delete(socket);
    this.#openCalls.set(socket, before + change);
    (before + change > 0 ? this.#busy : this.#idle).set(socket, this.#nowMs());
  }

  #close(socket: PooledSocket, reason: DropReason): void {
    // A closed socket no longer knows its address.
    const remote = socket.remoteAddress ?? 'unknown';
    this.#forget(socket);
    socket.destroy();
    this.#dropped(reason, remote);
  }

  #forget(socket: PooledSocket): void {
    for (const map of [this.#openCalls, this.#unused, this.#idle, this.#busy, this.#polling]) map.delete(socket);
  }
}
