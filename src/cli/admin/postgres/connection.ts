import { loadDriver, unusableDriverError } from '../../admin/driver.js';
import { codeOf, ResourceError, driverMessage } from '../../admin/resource-error.js';
import type { OpenOptions } from '../../admin/store.js';
import { asUrl, type Client, clientConfig, type ConnectionSettings, logIn, type LoginRules } from './client.js';
import { tlsAdvice } from './tls-advice.js';

/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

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
    const { login, connectTimeoutMs = timeoutMs } = settings;
    const { Client } = loadDriver('pg', folder) as { readonly Client?: new (config: object) => Client };
    if (Client === undefined) throw unusableDriverError('pg', 'it has no Client');
    this.#timeoutMs = timeoutMs;
    this.#login = login;
    this.#client = new Client({
      ...clientConfig(address, settings),
      connectionTimeoutMillis: connectTimeoutMs,
      application_name: 'fencepost fence',
    });
    const { protocol, host, pathname } = new URL(asUrl(address));
    this.displayAddress = `${protocol}//${host}${pathname}`;
    // An unhandled event would crash the process. The next query reports the lost connection.
    this.#client.on('error', () => undefined);
  }

  /** Connects and returns the server's version. */
  async open(): Promise<string> {
    try {
      await logIn(this.#client, this.#login, () => this.#client.connect());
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
