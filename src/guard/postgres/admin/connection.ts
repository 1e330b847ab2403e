import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { loadDriver, unusableDriverError } from '../../admin/driver.js';
import { codeOf, ResourceError, driverMessage } from '../../admin/resource-error.js';
import type { OpenOptions } from '../../admin/store.js';
import { tlsAdvice } from './tls-advice.js';

/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** The subset of `pg`'s `Client` that this module uses. */
interface Client {
  readonly connection: {
    readonly stream: Duplex;
    on(event: 'message', listener: (message: { name: string; mechanisms?: string[] }) => void): unknown;
  };
  /** Older versions ignore the option of this name. */
  readonly enableChannelBinding?: boolean;
  connect(): Promise<unknown>;
  query(text: string, values?: unknown[]): Promise<{ readonly rows: readonly Row[] }>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** A message of the server that the driver has not yet answered, or the end of the login. */
export interface LoginStep {
  /** The driver's name for the message, or `loggedIn`. */
  readonly name: string;
  /** The mechanisms of SASL that the message offers. */
  readonly mechanisms: readonly string[];
  readonly socket: Duplex;
  /** Whether the driver uses channel binding if the server offers it. */
  readonly driverBinds: boolean;
}

export interface LoginRules {
  readonly bindsChannel: boolean;
  /** Returns the reason to end the connection at this step, if there is one. */
  problemOf(step: LoginStep): string | undefined;
}

/** The cause of a failure to connect, if the login broke the {@link LoginRules}. */
export class LoginRefusedError extends Error {}

/** What a connection needs beside its address. */
export interface ConnectionSettings {
  /** Replaces the variable `PGOPTIONS`. */
  readonly serverOptions?: string;
  /** Applies only if the address has no TLS parameter. */
  readonly ssl?: ConnectionOptions | false | undefined;
  readonly login?: LoginRules | undefined;
  /** Default: the timeout of a statement. */
  readonly connectTimeoutMs?: number;
}

/**
 * An admin connection to PostgreSQL. It wraps every failure in a `ResourceError`, with advice where possible. Every
 * statement runs in a transaction with local settings, because a pooler passes the session on to other clients.
 */
export class PostgresConnection {
  /** The address without credentials, for messages. */
  readonly displayAddress: string;
  readonly #client: Client;
  readonly #timeoutMs: number;
  readonly #login: LoginRules | undefined;
  #inTransaction = false;

  constructor(address: string, { folder, timeoutMs }: OpenOptions, settings: ConnectionSettings = {}) {
    const { serverOptions, ssl, login, connectTimeoutMs = timeoutMs } = settings;
    const { Client } = loadDriver('pg', folder) as { readonly Client?: new (config: object) => Client };
    if (Client === undefined) throw unusableDriverError('pg', 'it has no Client');
    this.#timeoutMs = timeoutMs;
    this.#login = login;
    this.#client = new Client({
      connectionString: withoutLonePort(address),
      connectionTimeoutMillis: connectTimeoutMs,
      application_name: 'fencepost fence',
      options: serverOptions,
      ssl,
      enableChannelBinding: login?.bindsChannel,
    });
    const { protocol, host, pathname } = new URL(asUrl(address));
    this.displayAddress = `${protocol}//${host}${pathname}`;
    // An unhandled event would crash the process. The next query reports the lost connection.
    this.#client.on('error', () => undefined);
  }

  /** Connects and returns the server's version. */
  async open(): Promise<string> {
    try {
      await (this.#login === undefined ? this.#client.connect() : this.#connectUnder(this.#login));
    } catch (error) {
      const message = `${this.displayAddress} cannot be reached: ${driverMessage(error) || codeOf(error)}`;
      throw new ResourceError('NO_CONNECTION', message + tlsAdvice(error), { cause: error });
    }
    try {
      const [row] = await this.query("select current_setting('server_version') as version");
      return String(row?.['version']).split(' ')[0] ?? '';
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  async #connectUnder(rules: LoginRules): Promise<void> {
    const { connection, enableChannelBinding: driverBinds = false } = this.#client;
    let problem: string | undefined;
    const check = ({ name, mechanisms = [] }: { name: string; mechanisms?: string[] }): void => {
      problem ??= rules.problemOf({ name, mechanisms, socket: connection.stream, driverBinds });
      // The driver sees the message after this listener, and can then no longer send a password.
      if (problem !== undefined) connection.stream.destroy();
    };
    connection.on('message', check);
    try {
      await this.#client.connect();
      check({ name: 'loggedIn' });
    } catch (error) {
      if (problem === undefined) throw error;
    }
    if (problem !== undefined) throw new LoginRefusedError(problem);
  }

  /** Runs a statement and returns its rows. Outside {@link transaction}, the statement must only read. */
  async query(sql: string, values: unknown[] = []): Promise<readonly Row[]> {
    if (this.#inTransaction) return await this.#send(sql, values);
    try {
      await this.#begin();
      return await this.#send(sql, values);
    } finally {
      await this.#rollBack();
    }
  }

  async #begin(): Promise<void> {
    // Unqualified names then resolve only to the system catalog, and table names are printed with their schema.
    // A stricter level would miss the changes of a migration that this transaction waits for.
    await this.#send(
      `begin isolation level read committed; set local search_path to pg_catalog; set local statement_timeout to ${this.#timeoutMs}`,
    );
  }

  async #rollBack(): Promise<void> {
    // The rollback fails if the connection is lost, but then the server has already rolled back.
    await this.#send('rollback').catch(() => undefined);
  }

  async #send(sql: string, values: unknown[] = []): Promise<readonly Row[]> {
    try {
      // Only a query without parameters may contain several statements, as a migration does.
      const { rows } = await (values.length === 0 ? this.#client.query(sql) : this.#client.query(sql, values));
      return rows;
    } catch (error) {
      throw new ResourceError('REFUSED', `${this.displayAddress} refused: ${driverMessage(error)}${adviceFor(error)}`, {
        cause: error,
      });
    }
  }

  /** Whether a table or view with this name exists. */
  async has(relation: string): Promise<boolean> {
    const [row] = await this.query('select to_regclass($1) is not null as there', [relation]);
    return row?.['there'] === true;
  }

  /** Throws if the schema is too old to have this function. */
  async requireFunction(name: string): Promise<void> {
    const [row] = await this.query('select to_regproc($1) is null as missing', [name]);
    if (row?.['missing'] === true)
      throw new ResourceError(
        'NOT_MIGRATED',
        `${this.displayAddress} has no function ${name}: run fencepost fence migrate`,
      );
  }

  /** Runs `work` in a transaction. If the commit fails, the error's outcome is `unknown`. */
  async transaction<T>(work: () => Promise<T>): Promise<T> {
    let value: T;
    this.#inTransaction = true;
    try {
      await this.#begin();
      value = await work();
    } catch (error) {
      await this.#rollBack();
      throw error;
    } finally {
      this.#inTransaction = false;
    }
    try {
      await this.#send('commit');
    } catch (error) {
      throw new ResourceError('REFUSED', `${driverMessage(error)}; check whether the change was committed`, {
        outcome: 'unknown',
        cause: error,
      });
    }
    return value;
  }

  async close(): Promise<void> {
    // All queries have completed, so a failure to close cleanly loses nothing.
    await this.#client.end().catch(() => undefined);
  }
}

/** Makes a URL of an address with a user or a port but no host, such as `postgres://app@:5433/shop?host=/socket`. */
export function asUrl(address: string): string {
  return withoutLonePort(address).replace(/^([a-z]+:\/\/)[^/?#]*@(?=\/)/, '$1');
}

/** Moves a port that follows no host into the parameters, because `pg` rejects it where libpq accepts it. */
function withoutLonePort(address: string): string {
  const match = /^([a-z]+:\/\/(?:[^/?#]*@)?):(\d*)(\/[^?#]*)?(?:\?([^#]*))?$/.exec(address);
  if (match === null) return address;
  const [, start = '', port = '', path = '/', query = ''] = match;
  // A later parameter `port` takes precedence, as in libpq.
  return `${start}${path}?port=${port}&${query}`;
}

function adviceFor(error: unknown): string {
  // This error of `fencing.sql` has its own remedy, and only its text tells it from other missing privileges.
  if (driverMessage(error).startsWith('permission denied to create the schema fencing')) return '';
  return ADVICE[codeOf(error)] ?? '';
}

/** Advice to append to an error, by SQLSTATE. */
const ADVICE: Readonly<Record<string, string>> = {
  '25006': '; this server is a standby or is read-only: connect to the primary',
  '42501':
    '; connect as the owner of the fencing schema, or as a superuser. That owner can allow reading with fence migrate --grant ROLE',
  '57014': '; find the lock holder in pg_stat_activity, or raise --timeout-ms',
};
