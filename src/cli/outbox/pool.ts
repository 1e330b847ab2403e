/** The pool of `outbox run`. Each of its connections obeys the address as the other commands' connection does. */
import { loadDriver } from '../admin/driver.js';
import { ResourceError } from '../admin/resource-error.js';
import { type Client, clientConfig, logIn, LoginRefusedError } from '../admin/postgres/client.js';
import { type Connected, connectTo } from '../admin/postgres/libpq/connector.js';
import { takeConnection } from '../../guard/postgres/borrow.js';
import type { PostgresPool } from '../../guard/postgres/outbox.js';
import { SILENCE_MS } from '../../guard/postgres/outbox/dispatcher.js';

export interface Pool extends PostgresPool {
  end(): Promise<void>;
}

interface Driver {
  readonly Client: new (config: object) => Client;
  readonly Pool: new (config: object) => Pool & { on(event: 'error', listener: () => void): unknown };
}

const ignore = (): undefined => undefined;

/** The database may be down at the start, so the first call that reaches it chooses the way to connect. */
export function openPool(address: string, folder: string, timeoutMs: number): Pool {
  const driver = loadDriver('pg', folder) as Driver;
  let opening: Promise<Pool> | undefined;

  const open = async (): Promise<Pool> => {
    const { connection, again } = await connectTo(address, { folder, timeoutMs });
    await connection.close();
    return poolOf(driver, again, timeoutMs);
  };
  const opened = (): Promise<Pool> =>
    (opening ??= open().catch((error: unknown) => {
      opening = undefined;
      throw driverErrorOf(error);
    }));

  return {
    connect: async () => takeConnection(await opened()),
    query: async (text, values) => (await opened()).query(text, values),
    async end() {
      const pool = await opening?.catch(ignore);
      await pool?.end();
    },
  };
}

/** The dispatcher waits out the driver's errors of a connection, but not a TypeError. */
function driverErrorOf(error: unknown): unknown {
  const cause = error instanceof ResourceError ? (error.cause ?? error) : error;
  return cause instanceof LoginRefusedError ? new TypeError(cause.message, { cause }) : cause;
}

function poolOf(driver: Driver, again: Connected['again'], timeoutMs: number): Pool {
  class CheckedClient extends driver.Client {
    /** The pool passes a callback. */
    override connect(done: (error?: unknown) => void = ignore): Promise<void> {
      return logIn(this, again().settings.login, () => super.connect()).then(done, done);
    }
  }
  const { address, settings } = again();
  const pool = new driver.Pool({
    ...clientConfig(address, settings),
    Client: CheckedClient,
    connectionTimeoutMillis: timeoutMs,
    query_timeout: SILENCE_MS,
    application_name: 'fencepost outbox',
  });
  // The next transaction reports a lost connection.
  pool.on('error', ignore);
  return pool;
}
