/** A TCP proxy that simulates a faulty network between two local processes. Only `reset` and `close` close sockets. */
import { type AddressInfo, connect, createServer, type Server, type Socket, type TcpNetConnectOpts } from 'node:net';
import { freePort } from '../../src/testing/processes/ports.js';

/** The direction of the bytes: from the connecting client to the target, or back. */
export type Direction = 'toTarget' | 'toClient';

/** A loopback port, or a function that returns the destination of each new connection. */
export type Target = number | (() => TcpNetConnectOpts);

interface DirectionState {
  blocked: boolean;
  delayMs: number;
  /** A chunk with this text starts a block. */
  blockAt?: string | undefined;
}

/** Forwards connections to one target, and injects faults on request. */
export class TcpProxy {
  readonly #target: () => TcpNetConnectOpts;
  readonly #directions: Record<Direction, DirectionState> = {
    toTarget: { blocked: false, delayMs: 0 },
    toClient: { blocked: false, delayMs: 0 },
  };
  readonly #pumps = new Set<Pump>();
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;
  #port = 0;
  #host = '';
  #silent = false;
  #wanted: string | undefined;
  #chokeBytes = Infinity;
  #stallMs: ((bytes: number) => number) | undefined;
  /** Connections accepted so far. */
  accepted = 0;
  /** Whether a chunk has contained the text of {@link lookFor}. */
  hasCarried = false;

  private constructor(target: Target) {
    this.#target = typeof target === 'number' ? () => ({ host: '127.0.0.1', port: target }) : target;
  }

  /** Starts a proxy to `target`; it listens on loopback, on a free port or `port`. */
  static async start(target: Target, port = 0, host = '127.0.0.1'): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    // The kernel could give an ephemeral port to an outgoing connection while the proxy refuses.
    proxy.#port = port === 0 ? await freePort() : port;
    proxy.#host = host;
    await proxy.listen();
    return proxy;
  }

  /** The port on which the proxy listens. */
  get port(): number {
    return this.#port;
  }

  /** `host:port`. */
  get address(): string {
    return `${this.#host}:${this.#port}`;
  }

  /** The number of open sockets. A forwarded connection has two. */
  get open(): number {
    return this.#sockets.size;
  }

  /** Silently holds back all bytes in both directions, like an unplugged cable. {@link heal} delivers them late. */
  partition(): void {
    this.block('toTarget');
    this.block('toClient');
  }

  /** Holds back everything in one direction. */
  block(direction: Direction): void {
    this.#directions[direction].blocked = true;
  }

  /** Blocks a direction when one of its chunks contains `text`, starting with that chunk. */
  blockAt(direction: Direction, text: string): void {
    this.#directions[direction].blockAt = text;
  }

  /** Sets {@link hasCarried} when a chunk contains `text`. */
  lookFor(text: string): void {
    this.#wanted = text;
  }

  /** Whether a block is holding back a delivery. */
  get holdsBytes(): boolean {
    return [...this.#pumps].some((pump) => pump.holding);
  }

  /** Accepts new connections but never forwards them. Open connections are not affected. */
  silence(): void {
    this.#silent = true;
  }

  /** Drops all further bytes of the open connections, and their ends, for good. New connections are not affected. */
  swallow(): void {
    for (const pump of this.#pumps) pump.drops = true;
  }

  /** Blocks each direction of a connection once it has carried `bytes`, until {@link heal}. */
  choke(bytes: number): void {
    this.#chokeBytes = bytes;
  }

  /**
   * Holds each chunk back for `stallMs` of its size, and with it the rest of its direction, as TCP does after a lost packet.
   * Infinity lasts until {@link heal}.
   */
  stall(stallMs: (bytes: number) => number): void {
    this.#stallMs = stallMs;
  }

  /** The number of choked directions, over all connections. */
  get choked(): number {
    return [...this.#pumps].filter((pump) => pump.carried >= this.#chokeBytes).length;
  }

  /** Delays everything by `ms`, by default in both directions. */
  delay(ms: number, directions: readonly Direction[] = ['toTarget', 'toClient']): void {
    for (const direction of directions) this.#directions[direction].delayMs = ms;
  }

  /** Ends all blocking, choking, stalling, silence and delay. Connections that were accepted during silence stay silent. */
  heal(): void {
    this.#silent = false;
    this.#chokeBytes = Infinity;
    this.#stallMs = undefined;
    this.delay(0);
    for (const state of Object.values(this.#directions)) {
      state.blocked = false;
      state.blockAt = undefined;
    }
    for (const pump of this.#pumps) {
      pump.flush();
      if (pump.ended) this.#pumps.delete(pump);
    }
  }

  /** Ends every open connection with a reset. */
  reset(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  /** Stops listening, so new connections get "connection refused". Open connections are not affected. */
  async refuse(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    if (server === undefined) return;
    await new Promise<void>((resolve) => {
      server.close(() => undefined);
      // close() waits for open connections; the listening socket itself is gone at once.
      setImmediate(resolve);
    });
  }

  /** Starts listening. After {@link refuse} it uses the same port. */
  async listen(): Promise<void> {
    const server = createServer((socket) => {
      this.#accept(socket);
    });
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen(this.#port, this.#host, resolve);
    });
    this.#port = (server.address() as AddressInfo).port;
  }

  /** Stops the proxy and ends every connection. */
  async close(): Promise<void> {
    const refused = this.refuse();
    for (const socket of this.#sockets) socket.destroy();
    await refused;
  }

  #accept(client: Socket): void {
    this.accepted += 1;
    this.#track(client);
    if (this.#silent) {
      // The socket must be read, or it would not notice when the client closes it.
      client.resume();
      return;
    }
    const target = connect(this.#target());
    this.#track(target);
    this.#pipe(client, target, this.#directions.toTarget);
    this.#pipe(target, client, this.#directions.toClient);
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    socket.on('error', () => undefined);
    socket.on('close', () => this.#sockets.delete(socket));
  }

  #pipe(from: Socket, to: Socket, state: DirectionState): void {
    from.on('data', (bytes: Buffer) => {
      this.hasCarried ||= this.#wanted !== undefined && bytes.includes(this.#wanted);
      if (state.blockAt !== undefined && bytes.includes(state.blockAt)) state.blocked = true;
      pump.stall(this.#stallMs?.(bytes.byteLength) ?? 0);
    });
    const pump: Pump = new Pump(
      from,
      to,
      () => state.blocked || pump.carried >= this.#chokeBytes,
      () => state.delayMs,
    );
    this.#pumps.add(pump);
    from.on('close', () => {
      // A blocked pump stays, because it must still deliver its bytes and the end of the connection.
      if (pump.ended) this.#pumps.delete(pump);
    });
  }
}

/** Carries the bytes and the end of a stream in one direction. */
class Pump {
  /** The number of bytes read from the sender so far. */
  carried = 0;
  /** Whether every delivery is discarded. */
  drops = false;
  readonly #from: Socket;
  readonly #blocked: () => boolean;
  readonly #delayMs: () => number;
  /** The deliveries that a block holds back. */
  readonly #waiting: (() => void)[] = [];
  /** The deliveries that wait for their delay. */
  readonly #delayed: (() => void)[] = [];
  #isStalled = false;
  #stallTimer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, blocked: () => boolean, delayMs: () => number) {
    this.#from = from;
    this.#blocked = blocked;
    this.#delayMs = delayMs;
    from.on('data', (bytes: Buffer) => {
      this.#pass(() => {
        if (to.destroyed || to.write(bytes)) return;
        from.pause();
        to.once('drain', () => {
          if (this.#waiting.length === 0) from.resume();
        });
      });
      this.carried += bytes.byteLength;
    });
    from.on('end', () => {
      this.#pass(() => to.end());
    });
    from.on('error', () => {
      this.#pass(() => to.resetAndDestroy());
    });
  }

  /** Whether a delivery is held back. */
  get holding(): boolean {
    return this.#waiting.length > 0;
  }

  /** True if the sender's socket is closed and no delivery is held back or delayed. A block may yet hold a delayed one. */
  get ended(): boolean {
    return this.#from.destroyed && this.#waiting.length === 0 && this.#delayed.length === 0;
  }

  /** Holds back all deliveries for `ms`, or with Infinity until {@link flush}. */
  stall(ms: number): void {
    if (ms === 0 || this.#isStalled) return;
    this.#isStalled = true;
    if (ms === Infinity) return;
    this.#stallTimer = setTimeout(() => {
      this.#isStalled = false;
      if (!this.#blocked()) this.flush();
    }, ms);
  }

  /** Performs the deliveries that were held back, and resumes reading. */
  flush(): void {
    clearTimeout(this.#stallTimer);
    this.#isStalled = false;
    for (const step of this.#waiting.splice(0)) step();
    if (!this.#from.destroyed) this.#from.resume();
  }

  #pass(step: () => void): void {
    const delayMs = this.#delayMs();
    if (delayMs === 0 && this.#delayed.length === 0) {
      this.#deliver(step);
      return;
    }
    // Each timer performs the oldest delivery, not its own, so a change of the delay cannot reorder bytes.
    this.#delayed.push(step);
    setTimeout(() => {
      const oldest = this.#delayed.shift();
      if (oldest !== undefined) this.#deliver(oldest);
    }, delayMs);
  }

  #deliver(step: () => void): void {
    if (this.drops) return;
    if (this.#isStalled || this.#blocked()) this.#hold(step);
    else step();
  }

  #hold(step: () => void): void {
    this.#waiting.push(step);
    this.#from.pause();
  }
}
