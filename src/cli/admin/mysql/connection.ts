import { isError } from '../../../base/is-error.js';
import { EXTRA_CA_ADVICE } from '../../admin/certificate-error.js';
import { loadDriver, unusableDriverError } from '../../admin/driver.js';
import { codeOf, ResourceError, driverMessage } from '../../admin/resource-error.js';
import type { OpenOptions } from '../../admin/store.js';
import { CONTENTION, errnoOf, FLAT_ROWS, type MysqlStatement } from '../../../guard/mysql/transaction.js';
import { type Server, serverOf } from './server.js';

const DRIVER = 'mysql2';
const ATTEMPTS = 4;

/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** The subset of `mysql2`'s promise connection that this module uses. */
interface Client {
  connect(): Promise<unknown>;
  query(statement: MysqlStatement): Promise<readonly [unknown, unknown]>;
  end(): Promise<void>;
}

/** The result of `createConnection`. It emits errors as events when no query is pending. */
interface CallbackClient {
  on(event: 'error', listener: (error: Error) => void): unknown;
  promise(): Client;
}

/** By default, the driver accepts a trusted certificate for any host name. */
function tlsOptionsOf({ searchParams }: URL): { readonly ssl?: object } {
  const given = searchParams.get('ssl');
  if (given?.startsWith('{') !== true) return {};
  return { ssl: { verifyIdentity: true, ...(JSON.parse(given) as object) } };
}

/** An admin connection to MySQL or MariaDB. It wraps every failure in a `ResourceError`, with advice where possible. */
export class MysqlConnection {
  /** The address without credentials, for messages. */
  readonly displayAddress: string;
  readonly #client: Client;
  readonly #timeoutMs: number;

  constructor(address: URL, { folder, timeoutMs }: OpenOptions) {
    const { protocol, host, pathname } = address;
    this.displayAddress = `${protocol}//${host}${pathname}`;
    this.#timeoutMs = timeoutMs;
    const { createConnection } = loadDriver(DRIVER, folder) as {
      readonly createConnection?: (config: object) => CallbackClient;
    };
    if (createConnection === undefined) throw unusableDriverError(DRIVER, 'it has no createConnection');
    const client = createConnection({
      // The driver reads the URL's parameters, such as `ssl`. The options below take precedence over them.
      uri: address.href,
      // A URL has brackets around an IPv6 address, but the driver expects none.
      host: address.hostname.replace(/^\[(.*)\]$/, '$1'),
      port: address.port === '' ? 3306 : Number(address.port),
      user: decodeURIComponent(address.username),
      password: decodeURIComponent(address.password),
      database: decodeURIComponent(pathname.slice(1)),
      ...tlsOptionsOf(address),
      connectTimeout: timeoutMs,
      charset: 'utf8mb4',
    });
    // An unhandled event would crash the process. The next query reports the lost connection.
    client.on('error', () => undefined);
    this.#client = client.promise();
  }

  /** Connects and returns the server's product and version. */
  async open(): Promise<Server> {
    try {
      await this.#client.connect();
    } catch (error) {
      const message = `${this.displayAddress} cannot be reached: ${driverMessage(error) || codeOf(error)}`;
      const advice = LOGIN_ADVICE[codeOf(error)] ?? '';
      throw new ResourceError('NO_CONNECTION', message + advice, { cause: error });
    }
    try {
      const [row] = await this.query('select version() as version');
      const server = serverOf(String(row?.['version']));
      const seconds = Math.ceil(this.#timeoutMs / 1_000);
      const statementLimit =
        server.product === 'MariaDB'
          ? `max_statement_time = ${this.#timeoutMs / 1_000}`
          : `max_execution_time = ${this.#timeoutMs}`;
      await this.query(
        `set session ${statementLimit}, lock_wait_timeout = ${seconds},
          innodb_lock_wait_timeout = ${seconds}, time_zone = '+00:00', autocommit = 1`,
      );
      return server;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Runs one statement and returns its rows. For a procedure, returns the first result set. */
  async query(sql: string): Promise<readonly Row[]> {
    try {
      const [given] = await this.#client.query({ sql, ...FLAT_ROWS, typeCast: (_, next) => next() });
      if (!Array.isArray(given)) return [];
      const [first] = given as readonly unknown[];
      return (Array.isArray(first) ? first : given) as readonly Row[];
    } catch (error) {
      const advice = ADVICE[errnoOf(error) ?? 0] ?? '';
      throw new ResourceError('REFUSED', `${this.displayAddress} refused: ${driverMessage(error)}${advice}`, {
        // An error from the server means that the statement failed. Without a response, the outcome is unknown.
        outcome: isError(error) && 'sqlState' in error ? 'not-done' : 'unknown',
        cause: error,
      });
    }
  }

  /** Runs a statement that waits only a second for its locks. The pauses let the sessions behind it catch up. */
  async queryWithRetries(sql: string): Promise<readonly Row[]> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.query(sql);
      } catch (error) {
        if (attempt === ATTEMPTS || !isContention(error)) throw error;
      }
      await this.query('do sleep(0.5)');
    }
  }

  /** Runs the statements that a procedure returns. */
  async runReturned(call: string): Promise<void> {
    for (const { statement } of await this.query(call)) await this.queryWithRetries(String(statement));
  }

  async close(): Promise<void> {
    // All queries have completed, so a failure to close cleanly loses nothing.
    await this.#client.end().catch(() => undefined);
  }
}

/** Whether a query of this connection failed because of another session's locks. */
export function isContention(error: unknown): boolean {
  return CONTENTION.includes(errnoOf((error as Error).cause) ?? 0);
}

export const BINARY_LOG_RULE =
  'with a binary log, creating a trigger needs SUPER or log_bin_trust_function_creators = 1';

/** Advice to append to a failure to connect, by the driver's code. */
const LOGIN_ADVICE: Readonly<Record<string, string>> = {
  // The driver has one code for every failed handshake.
  HANDSHAKE_SSL_ERROR: `${EXTRA_CA_ADVICE}. To accept a certificate for another host name, use ssl={"verifyIdentity":false}`,
  // The driver's message ends with a full stop, and names its options but not their form in an address.
  PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED:
    ' Append ?ssl=%7B%7D to the address to use TLS, or ?allowPublicKeyRetrieval=true if you trust the network',
};

const PRIVILEGE_ADVICE = '; connect as the owner of the fencing procedures, with read access to the mysql database';
const ACCOUNT_ADVICE = '; the account of --grant must exist: create it, or name its host as USER@HOST';
const LOCK_ADVICE = '; find the lock holder in information_schema.innodb_trx, or raise --timeout-ms';

/** Advice to append to an error, by the server's error number. */
const ADVICE: Readonly<Record<number, string>> = {
  1044: PRIVILEGE_ADVICE,
  1133: ACCOUNT_ADVICE,
  1142: PRIVILEGE_ADVICE,
  1205: '; find the lock holder in information_schema.innodb_trx, and try again when its transaction has ended',
  1227: '; connect as an administrator, or grant this account the privilege that the server names',
  1290: '; this server is a replica or is read-only: connect to the primary',
  1370: PRIVILEGE_ADVICE,
  1410: ACCOUNT_ADVICE,
  1419: `; ${BINARY_LOG_RULE}`,
  1449: '; create that account again with ACCOUNT LOCK, and grant it all privileges on this database. See docs/guards/mysql.md',
  1969: LOCK_ADVICE,
  3024: LOCK_ADVICE,
};
