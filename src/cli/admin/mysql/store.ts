/** Implements `fencepost fence` for MySQL and MariaDB. */
import { fault } from '../../admin/findings.js';
import { ResourceError } from '../../admin/resource-error.js';
import { compatibleVersionNote, fenceOf, migrationOf, sqlFilesOf, versionFinding } from '../../admin/schema.js';
import type {
  Diagnosis,
  FenceStore,
  Finding,
  IssuerRequest,
  Protection,
  PruneRequest,
  ResetRequest,
  SchemaKind,
  StoredFence,
} from '../../admin/store.js';
import { literal } from '../../../guard/mysql/transaction.js';
import { diagnoseAccounts } from './check-accounts.js';
import { diagnoseServer } from './check-server.js';
import { diagnoseClaims, diagnoseFloors, diagnoseReadOnly, diagnoseTables } from './check-tables.js';
import { diagnoseTriggers } from './check-triggers.js';
import { MysqlConnection, type Row } from './connection.js';
import { grantSql, quoted } from './grant.js';
import { migrate, objectsOf, OLDEST_SERVED, REVERTED_PROCEDURES } from './migrate.js';
import { type Server, versionProblem } from './server.js';

/** The number of fences read per query. */
const PAGE = 1_000;
const SELECT = `select domain, cast(token as char) as token, issuer, incarnation,
  concat(left(date_format(raised_at, '%Y-%m-%dT%H:%i:%s.%f'), 23), 'Z') as raised_at from fencing_fences`;

/** MySQL and MariaDB as a resource for `fencepost fence`. It connects through the `mysql2` package. */
export const mysql: SchemaKind = {
  schemes: ['mysql', 'mariadb'],
  addressFormat: 'mysql://USER@HOST:PORT/DATABASE',
  migration: () => migrationOf(sqlFilesOf('mysql')),
  grant: grantSql,
  addressError: (address) => {
    if (!URL.canParse(address)) return 'is not a URL; write special characters as %XX';
    const { hostname, pathname, searchParams } = new URL(address);
    // The driver would ignore the TLS parameters of other clients, and connect without TLS.
    const asksForTls = ([name, value]: [string, string]): boolean =>
      /ssl|tls/i.test(name) && !/^(?:disabled?|false|0)$/i.test(value);
    if (!searchParams.has('ssl') && [...searchParams].some(asksForTls))
      return 'has a TLS parameter that mysql2 ignores: use ?ssl=%7B%7D for TLS, or remove it';
    if (hostname === '') return 'names no host: mysql://USER@HOST:PORT/DATABASE';
    return /^\/[^/]+$/.test(pathname) ? undefined : 'names no database: mysql://USER@HOST:PORT/DATABASE';
  },
  async open(address, options) {
    const connection = new MysqlConnection(new URL(address), options);
    return new MysqlStore(connection, await connection.open());
  },
};

interface InstalledVersion {
  readonly version: number;
  /** The oldest version whose `migrate` the schema accepts. */
  readonly oldestServed: number;
}

class MysqlStore implements FenceStore {
  readonly name: string;
  readonly #connection: MysqlConnection;
  readonly #server: Server;

  constructor(connection: MysqlConnection, server: Server) {
    this.#connection = connection;
    this.#server = server;
    this.name = `${server.product} ${server.version}, ${connection.displayAddress}`;
  }

  /** Not atomic, because DDL commits implicitly. After a failure, `doctor` lists the gaps and a rerun fills them. */
  async migrate(grantee?: string, protections: readonly Protection[] = []) {
    const unsupported = versionProblem(this.#server);
    if (unsupported !== undefined)
      throw new ResourceError('REFUSED', `${this.#connection.displayAddress}: ${unsupported}`);
    const { version } = mysql.migration();
    const before = await this.#version();
    // Check first, so that no part of a newer schema is overwritten.
    if (before !== undefined && before.oldestServed > version)
      throw new ResourceError(
        'REFUSED',
        `${this.#connection.displayAddress}: ${versionFinding('fencing_settings', before.version, version).message}`,
      );
    // A mistyped name fails here, before anything is changed.
    for (const { table, by, value, columns = [] } of protections) {
      const list = [by === 'column' ? quoted(value) : '1', ...columns.map(quoted)].join(', ');
      await this.#connection.query(`select ${list} from ${quoted(table)} limit 0`);
    }
    return { before: before?.version, ...(await migrate(this.#connection, grantee, protections)) };
  }

  async *fences(): AsyncGenerator<StoredFence> {
    await this.#requireSchema();
    let after = '';
    for (;;) {
      const sql = `${SELECT} where domain > ${literal(after)} order by domain limit ${PAGE}`;
      const page: readonly StoredFence[] = (await this.#connection.query(sql)).map(fenceOf);
      yield* page;
      const last = page.at(-1);
      if (last === undefined || page.length < PAGE) return;
      after = last.domain;
    }
  }

  async fence(domain: string) {
    await this.#requireSchema();
    return await this.#read(domain);
  }

  observed() {
    // Only PostgreSQL has an observe mode.
    return Promise.resolve([]);
  }

  async reset({ domain, token, note, incarnation }: ResetRequest) {
    await this.#requireSchema();
    const before = await this.#read(domain);
    if (before === undefined) return undefined;
    const newIncarnation = incarnation ?? before.incarnation;
    const values = [
      literal(domain),
      String(token),
      literal(note),
      // The issuer stays as it is.
      'null',
      newIncarnation === undefined ? 'null' : literal(newIncarnation),
    ];
    // The fence may have been raised since the read above, so report the token that the procedure found.
    const [row] = await this.#connection.query(`call fencing_reset(${values.join(', ')})`);
    return { ...before, token: BigInt(String(row?.['token_before'])) };
  }

  async prune({ prefix, olderThanMs, note }: PruneRequest) {
    await this.#requireFloors();
    await this.#connection.runReturned('call fencing_enable_floors_sql()');
    const rows = await this.#batches('fencing_prune', [literal(prefix), String(olderThanMs), literal(note)]);
    const floor = rows.at(-1)?.['floor'];
    return { pruned: sum(rows, 'pruned'), floor: typeof floor === 'string' ? BigInt(floor) : undefined };
  }

  async allowIssuer({ prefix, issuer, note }: IssuerRequest) {
    await this.#requireFloors();
    return sum(await this.#batches('fencing_allow_issuer_under', [prefix, issuer, note].map(literal)), 'changed');
  }

  async diagnose(): Promise<Diagnosis> {
    const installed = await this.#version();
    if (installed === undefined) return { findings: [NOT_MIGRATED], readable: false };
    const findings = await this.#diagnoseVersion(installed);
    const missing = await this.#missing();
    findings.push(...missing.map(missingPart));
    findings.push(...(await diagnoseTriggers(this.#connection, this.#server)));
    findings.push(...(await diagnoseTables(this.#connection)));
    if (missing.length === 0) findings.push(...(await diagnoseFloors(this.#connection)));
    if (this.#server.product === 'MySQL' && missing.length === 0)
      findings.push(...(await diagnoseClaims(this.#connection)), ...(await diagnoseReadOnly(this.#connection)));
    const accounts = await diagnoseAccounts(this.#connection, this.#server);
    findings.push(...accounts.findings);
    findings.push(...(await diagnoseServer(this.#connection, this.#server)));
    const readable = !missing.some((name) => name.startsWith('fencing_fence'));
    return { findings, inherited: accounts.inherited, readable };
  }

  async close() {
    await this.#connection.close();
  }

  /** Calls a procedure whose last argument is a cursor, and returns the row of each batch. */
  async #batches(procedure: string, values: readonly string[]): Promise<readonly Row[]> {
    const rows: Row[] = [];
    for (let cursor = 'null'; ;) {
      rows.push(...(await this.#connection.queryWithRetries(`call ${procedure}(${values.join(', ')}, ${cursor})`)));
      const next = rows.at(-1)?.['next'];
      if (typeof next !== 'string') return rows;
      cursor = literal(next);
    }
  }

  async #requireFloors(): Promise<void> {
    await this.#requireSchema();
    const [name] = await this.#missing(sqlFilesOf('mysql').slice(0, 1));
    if (name !== undefined)
      throw new ResourceError(
        'NOT_MIGRATED',
        `${this.#connection.displayAddress}: ${name} ${missingPart(name).message}`,
      );
  }

  async #read(domain: string): Promise<StoredFence | undefined> {
    const [row] = await this.#connection.query(`${SELECT} where domain = ${literal(domain)}`);
    return row === undefined ? undefined : fenceOf(row);
  }

  async #diagnoseVersion({ version, oldestServed }: InstalledVersion): Promise<Finding[]> {
    const { version: shipped } = mysql.migration();
    if (version < shipped || oldestServed > shipped) return [versionFinding('fencing_settings', version, shipped)];
    const findings = (await this.#connection.query(REVERTED_PROCEDURES)).map(({ name }) =>
      fault('version-behind', name, 'is from the SQL files of an older release: run fencepost fence migrate'),
    );
    if (version > shipped) findings.push(compatibleVersionNote('fencing_settings', version, shipped));
    return findings;
  }

  async #version(): Promise<InstalledVersion | undefined> {
    const [there] = await this.#connection.query(
      "select 1 as there from information_schema.tables where table_schema = database() and table_name = 'fencing_settings'",
    );
    if (there === undefined) return undefined;
    const [row] = await this.#connection.query('select * from fencing_settings');
    if (row === undefined) return undefined;
    const oldestServed = Number(row['version']);
    const declared = oldestServed < OLDEST_SERVED ? 0 : Number(row['schema_version'] ?? 0);
    return { version: Math.max(declared, oldestServed), oldestServed };
  }

  /** Lists missing objects. An optional file such as `protect.sql` counts only if partly installed. */
  async #missing(files = sqlFilesOf('mysql')): Promise<readonly string[]> {
    const rows = await this.#connection.query(
      `select routine_name as name from information_schema.routines where routine_schema = database()
      union all select table_name from information_schema.tables where table_schema = database()`,
    );
    const there = new Set(rows.map(({ name }) => name));
    return files.flatMap((sql, at) => {
      const defined = objectsOf(sql);
      const missing = defined.filter((name) => !there.has(name));
      return at > 0 && missing.length === defined.length ? [] : missing;
    });
  }

  async #requireSchema(): Promise<void> {
    if ((await this.#version()) === undefined)
      throw new ResourceError('NOT_MIGRATED', `${this.#connection.displayAddress}: ${NOT_MIGRATED.message}`);
  }
}

const NOT_MIGRATED = fault(
  'not-migrated',
  'fencing_settings',
  'this database has no fencing_settings table visible to this account: run fencepost fence migrate',
);

function missingPart(name: string): Finding {
  return fault('procedure-missing', name, 'is missing or not visible to this account: run fencepost fence migrate');
}

function sum(rows: readonly Row[], column: string): number {
  return rows.reduce((total, row) => total + Number(row[column]), 0);
}
