/** Implements `fencepost fence` for the `fencing` schema of a PostgreSQL database. */
import { fault } from '../../admin/findings.js';
import { ResourceError } from '../../admin/resource-error.js';
import { compatibleVersionNote, fenceOf, versionFinding } from '../../admin/schema.js';
import type {
  Diagnosis,
  FenceStore,
  Finding,
  IssuerRequest,
  Observation,
  Protection,
  Pruned,
  PruneRequest,
  ResetRequest,
  SchemaKind,
  StoredFence,
} from '../../admin/store.js';
import { diagnoseRecord } from './check-record.js';
import { diagnoseRoles } from './check-roles.js';
import { diagnoseServer } from './check-server.js';
import { diagnoseTables } from './check-tables.js';
import { isLibpqAddress } from './libpq/address.js';
import { asUrl } from './client.js';
import type { PostgresConnection } from './connection.js';
import { connectTo } from './libpq/connector.js';
import { grantStatement, installedVersion, migrate, printedMigration, protectStatement } from './migrate.js';
import { diagnoseOutbox } from './outbox.js';

/** The number of fences read per query. */
const PAGE = 1_000;
const SELECT = `select f.domain, f.token::text as token, f.issuer, f.incarnation, ${iso('f.raised_at')} as raised_at from fencing.fence f`;

/** PostgreSQL as a resource for `fencepost fence`. It connects through the `pg` package. */
export const postgres: SchemaKind = {
  schemes: ['postgres', 'postgresql'],
  addressFormat: 'postgres://USER@HOST:PORT/DATABASE',
  migration: printedMigration,
  grant: grantStatement,
  protect: protectStatement,
  addressError(address) {
    if (URL.canParse(asUrl(address))) return undefined;
    return isLibpqAddress(address)
      ? 'must name exactly one host, that of the primary'
      : 'is not a URL; write special characters as %XX';
  },
  async open(address, options) {
    const { connection, version } = await connectTo(address, options);
    return new PostgresStore(connection, version);
  },
};

/** Returns an SQL expression that formats a timestamp column as ISO 8601 in UTC. */
function iso(column: string): string {
  return `to_char(${column} at time zone 'utc', 'YYYY-MM-DD"T"HH24:MI:SS.MS"Z"')`;
}

class PostgresStore implements FenceStore {
  readonly name: string;
  readonly #connection: PostgresConnection;

  constructor(connection: PostgresConnection, version: string) {
    this.#connection = connection;
    this.name = `PostgreSQL ${version}, ${connection.displayAddress}`;
  }

  async migrate(grantee?: string, protections: readonly Protection[] = []) {
    return await migrate(this.#connection, grantee, protections);
  }

  async *fences(): AsyncGenerator<StoredFence> {
    await this.#requireSchema();
    let after: string | null = null;
    for (;;) {
      const sql = `${SELECT} where $1::text is null or f.domain > $1 order by f.domain limit ${PAGE}`;
      const page: readonly StoredFence[] = (await this.#connection.query(sql, [after])).map(fenceOf);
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

  async observed(domain: string | undefined): Promise<readonly Observation[]> {
    // `protect.sql` is optional.
    if (!(await this.#connection.has('fencing.observed'))) return [];
    // A row that counts several domains names none, and may include this one.
    const rows = await this.#connection.query(
      `select relation, operation, code, domain, role, application, count::text as count, ${iso('first_at')} as first_at,
        ${iso('last_at')} as last_at from fencing.observed where $1::text is null or domain = $1
        or jsonb_exists(last_detail::jsonb, 'other_domains') order by 1, 2, 3, 4, 5, 6`,
      [domain ?? null],
    );
    return rows.map(({ count, first_at: firstAt, last_at: lastAt, ...texts }) => ({
      ...(texts as unknown as Observation),
      count: BigInt(String(count)),
      firstAt: String(firstAt),
      lastAt: String(lastAt),
    }));
  }

  async reset({ domain, token, note, incarnation }: ResetRequest) {
    await this.#requireSchema();
    return await this.#connection.transaction(async () => {
      const before = await this.#read(domain);
      if (before === undefined) return undefined;
      const [row] = await this.#connection.query('select fencing.reset($1, $2, $3, null, $4)::text as token', [
        domain,
        String(token),
        note,
        incarnation ?? before.incarnation ?? null,
      ]);
      // `before` was read without a lock. If the fence has been raised since, throwing rolls the reset back.
      if (row?.['token'] !== String(before.token))
        throw new ResourceError(
          'REFUSED',
          `the fence of ${domain} was raised during the reset: check its new value, then try again`,
        );
      return before;
    });
  }

  async prune({ prefix, olderThanMs, note }: PruneRequest): Promise<Pruned> {
    await this.#connection.requireFunction('fencing.prune');
    const sql = 'select pruned::text, floor::text, resume from fencing.prune($1, $2, $3, $4)';
    let pruned = 0;
    for (let after: unknown = null; ;) {
      const values = [prefix, `${olderThanMs / 1_000} seconds`, note, after];
      const [row = {}] = await this.#connection.transaction(() => this.#connection.query(sql, values));
      pruned += Number(row['pruned']);
      after = row['resume'];
      if (after === null) return { pruned, floor: typeof row['floor'] === 'string' ? BigInt(row['floor']) : undefined };
    }
  }

  async allowIssuer({ prefix, issuer, note }: IssuerRequest): Promise<number> {
    await this.#connection.requireFunction('fencing.allow_issuer_under');
    const sql = 'select fencing.allow_issuer_under($1, $2, $3)::text as changed';
    const [row] = await this.#connection.transaction(() => this.#connection.query(sql, [prefix, issuer, note]));
    return Number(row?.['changed']);
  }

  async diagnose(): Promise<Diagnosis> {
    const installed = await installedVersion(this.#connection);
    const { version: shipped } = postgres.migration();
    if (installed === undefined) return { findings: [NOT_MIGRATED], readable: false };
    const findings: Finding[] = installed === shipped ? [] : [await this.#versionFinding(installed, shipped)];
    findings.push(...(await diagnoseRecord(this.#connection)));
    findings.push(...(await diagnoseTables(this.#connection)));
    findings.push(...(await diagnoseRoles(this.#connection)));
    findings.push(...(await diagnoseServer(this.#connection)));
    findings.push(...(await diagnoseOutbox(this.#connection)));
    return { findings, readable: true };
  }

  async close() {
    await this.#connection.close();
  }

  async #read(domain: string): Promise<StoredFence | undefined> {
    const [row] = await this.#connection.query(`${SELECT} where f.domain = $1`, [domain]);
    return row === undefined ? undefined : fenceOf(row);
  }

  async #versionFinding(installed: number, shipped: number): Promise<Finding> {
    if (installed > shipped) {
      const sql = 'select fencing.compatible_from($1) <= $2 as compatible';
      const [row] = await this.#connection.query(sql, [installed, shipped]);
      if (row?.['compatible'] === true) return compatibleVersionNote('fencing', installed, shipped);
    }
    return versionFinding('fencing', installed, shipped);
  }

  async #requireSchema(): Promise<void> {
    if ((await installedVersion(this.#connection)) === undefined)
      throw new ResourceError('NOT_MIGRATED', `${this.#connection.displayAddress}: ${NOT_MIGRATED.message}`);
  }
}

const NOT_MIGRATED = fault(
  'not-migrated',
  'fencing',
  'this database has no fencing schema: run fencepost fence migrate',
);
