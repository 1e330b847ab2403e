import type { Outcome } from '../../../base/errors.js';
import { EXTRA_CA_ADVICE, isUnknownCa } from '../../admin/certificate-error.js';
import { loadOneOf, unusableDriverError } from '../../admin/driver.js';
import { ResourceError, driverMessage } from '../../admin/resource-error.js';
import type { OpenOptions } from '../../admin/store.js';
import { withTimeout } from '../../../guard/core/timeout.js';

/** The part of a driver that is used. It connects to a single server and never resends a command. */
interface Driver {
  connect(): Promise<unknown>;
  send(command: string, args: string[]): Promise<unknown>;
  close(): void;
}

/** A connection for `fencepost fence`. Every failure becomes a `ResourceError`, with advice where there is some. */
export class RedisConnection {
  /** The server address without credentials. */
  readonly displayAddress: string;
  readonly #driver: Driver;
  readonly #timeoutMs: number;

  constructor(address: URL, runtime: OpenOptions) {
    this.#timeoutMs = runtime.timeoutMs;
    const { protocol, host, pathname } = address;
    this.displayAddress = `${protocol}//${host}${pathname}`;
    const server = new URL(address);
    // `open` selects the database with an explicit SELECT, so that a failure is reported.
    server.pathname = '';
    this.#driver = driverFor(server.href, runtime);
  }

  /** Connects, selects the database and returns the server's INFO reply. */
  async open(database: string): Promise<string> {
    try {
      await this.#withTimeout(this.#driver.connect());
    } catch (error) {
      const message = driverMessage(error);
      this.close();
      // The driver authenticates while it connects, so the error may be a reply of the server.
      if (isReply(message)) throw this.#replyError(message, error);
      const advice = isUnknownCa(error) ? EXTRA_CA_ADVICE : '';
      throw new ResourceError('NO_CONNECTION', `${this.displayAddress} cannot be reached: ${message}${advice}`, {
        cause: error,
      });
    }
    try {
      await this.query('SELECT', database);
      return String(await this.query('INFO'));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Sends a read-only command and returns the reply. */
  async query(command: string, ...args: string[]): Promise<unknown> {
    return this.#send('not-done', command, args);
  }

  /** Sends a write command and returns the reply. If the reply is lost, the error has the outcome `unknown`. */
  async change(command: string, ...args: string[]): Promise<unknown> {
    return this.#send('unknown', command, args);
  }

  close(): void {
    this.#driver.close();
  }

  async #send(lost: Outcome, command: string, args: string[]): Promise<unknown> {
    try {
      return await this.#withTimeout(this.#driver.send(command, args));
    } catch (error) {
      const message = driverMessage(error);
      if (isReply(message)) throw this.#replyError(message, error);
      const advice = lost === 'unknown' ? '; check whether the change was applied' : '';
      const text = `${this.displayAddress} did not respond: ${message}${advice}`;
      throw new ResourceError('NO_CONNECTION', text, { outcome: lost, cause: error });
    }
  }

  /** The drivers' own timeouts do not cover every phase of a request. */
  #withTimeout<T>(reply: Promise<T>): Promise<T> {
    return withTimeout(reply, this.#timeoutMs, () => new Error(`no response within ${this.#timeoutMs} ms`));
  }

  #replyError(message: string, cause: unknown): ResourceError {
    const advice = ADVICE[/^[A-Z]+/.exec(message)?.[0] ?? ''] ?? '';
    return new ResourceError('REFUSED', `${this.displayAddress} rejected the request: ${message}${advice}`, { cause });
  }
}

/** Whether the message is an error reply of the server rather than a connection error of the driver. */
function isReply(message: string): boolean {
  return /^[A-Z]+ /.test(message);
}

const SLOT_MOVING = "; resharding is moving the fence's hash slot: repeat the command when it has ended";

/** Advice for the operator, keyed by the first word of the error reply. */
const ADVICE: Readonly<Record<string, string>> = {
  ASK: SLOT_MOVING,
  BUSY: '; a slow script is running: wait until it ends',
  MOVED: '; the fence is on that node of the Redis Cluster: connect to that node',
  NOAUTH: '; add the user and password to the address: redis://USER:PASSWORD@HOST:PORT',
  NOPERM: '; connect as a user that may run scripts on the keys fencepost:*, SCAN, INFO and CONFIG GET',
  READONLY: '; this is a replica: connect to the primary',
  TRYAGAIN: SLOT_MOVING,
};

interface Ioredis {
  connect(): Promise<unknown>;
  call(command: string, args: string[]): Promise<unknown>;
  disconnect(): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

interface NodeRedis {
  connect(): Promise<unknown>;
  sendCommand(args: string[]): Promise<unknown>;
  /** Replaces `disconnect` from node-redis 5 on. */
  destroy?(): void;
  disconnect(): Promise<void>;
  readonly isOpen: boolean;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

function driverFor(address: string, { folder }: OpenOptions): Driver {
  const { name, driver } = loadOneOf(['ioredis', 'redis', 'iovalkey'], folder);
  if (name !== 'redis') {
    const { Redis } = driver as { readonly Redis?: new (address: string, options: object) => Ioredis };
    if (Redis === undefined) throw unusableDriverError(name, 'it does not export Redis');
    return ofIoredis(
      new Redis(address, {
        lazyConnect: true,
        maxRetriesPerRequest: 0,
        retryStrategy: () => null,
      }),
    );
  }
  const { createClient } = driver as { readonly createClient?: (options: object) => NodeRedis };
  if (createClient === undefined) throw unusableDriverError(name, 'it does not export createClient');
  return ofNodeRedis(createClient({ url: address, socket: { reconnectStrategy: false } }));
}

function ofIoredis(client: Ioredis): Driver {
  // `connect` rejects only with "Connection is closed". The real cause arrives as an error event.
  let reason: Error | undefined;
  client.on('error', (error) => {
    reason ??= error;
  });
  return {
    connect: async () => {
      await client.connect().catch((error: unknown) => {
        throw reason ?? error;
      });
      // iovalkey resolves `connect` even if the server has rejected the password.
      if (reason !== undefined) throw reason;
    },
    send: (command, args) => client.call(command, args),
    close: () => {
      client.disconnect();
    },
  };
}

function ofNodeRedis(client: NodeRedis): Driver {
  // An error event without a listener would crash the process. The next command reports the failure.
  client.on('error', () => undefined);
  return {
    connect: () => client.connect(),
    send: (command, args) => client.sendCommand([command, ...args]),
    close: () => {
      if (!client.isOpen) return;
      if (client.destroy !== undefined) client.destroy();
      // The command's result is already known, so a failure to disconnect must not replace it.
      else client.disconnect().catch(() => undefined);
    },
  };
}
