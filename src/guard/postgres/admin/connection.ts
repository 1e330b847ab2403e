import { codeOf, ResourceError, driverMessage } from '../../admin/resource-error.js';

/** A row, keyed by column name. */
export type Row = Readonly<Record<string, unknown>>;

/** The subset of `pg`'s `Client` that this module uses. */
export interface Client {
  connect(): Promise<unknown>;
  query(text: string, values?: unknown[]): Promise<{ readonly rows: readonly Row[] }>;
  end(): Promise<void>;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** An admin connection to PostgreSQL. It wraps every failure in a `ResourceError`, with advice where possible. */
export class PostgresConnection {
  /** The address without credentials, for messages. */
  readonly displayAddress: string;
  readonly #client: Client;

  constructor(client: Client, displayAddress: string) {
    this.#client = client;
    this.displayAddress = displayAddress;
    // An unhandled event would crash the process. The next query reports the lost connection.
    client.on('error', () => undefined);
  }

  /** Connects and returns the server's version. */
  async open(): Promise<string> {
    try {
      await this.#client.connect();
    } catch (error) {
      const message = `${this.displayAddress} cannot be reached: ${driverMessage(error) || codeOf(error)}`;
      throw new ResourceError('NO_CONNECTION', message, { cause: error });
    }
    try {
      // Unqualified names then resolve only to the system catalog, and table names are printed with their schema.
      await this.query('set search_path to pg_catalog');
      const [row] = await this.query("select current_setting('server_version') as version");
      return String(row?.['version']).split(' ')[0] ?? '';
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Runs a statement and returns its rows. */
  async query(sql: string, values: unknown[] = []): Promise<readonly Row[]> {
    try {
      // Only a query without parameters may contain several statements, as a migration does.
      const { rows } = await (values.length === 0 ? this.#client.query(sql) : this.#client.query(sql, values));
      return rows;
    } catch (error) {
      throw new ResourceError(
        'REFUSED',
        `${this.displayAddress} refused: ${driverMessage(error)}${ADVICE[codeOf(error)] ?? ''}`,
        {
          cause: error,
        },
      );
    }
  }

  /** Whether a table or view with this name exists. */
  async has(relation: string): Promise<boolean> {
    const [row] = await this.query('select to_regclass($1) is not null as there', [relation]);
    return row?.['there'] === true;
  }

  /** Runs `work` in a transaction. If the commit fails, the error's outcome is `unknown`. */
  async transaction<T>(work: () => Promise<T>): Promise<T> {
    await this.query('begin');
    let value: T;
    try {
      value = await work();
    } catch (error) {
      // The rollback fails if the connection is lost, but then the server has already rolled back.
      await this.query('rollback').catch(() => undefined);
      throw error;
    }
    try {
      await this.query('commit');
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

/** Advice to append to an error, by SQLSTATE. */
const ADVICE: Readonly<Record<string, string>> = {
  '25006': '; this server is a standby or is read-only: connect to the primary',
  '42501': '; connect as the owner of the fencing schema, or as a superuser',
  '57014': '; find the lock holder in pg_stat_activity, or raise --timeout-ms',
};
