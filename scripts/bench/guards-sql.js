/** The SQL subjects of `guards.js`. Every commit is synced to disk. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runnerImport } from 'vite';
import { mysqlFence, mysqlRows } from '../../dist/guard/mysql/index.js';
import { postgresFence, postgresRows, postgresTransactions } from '../../dist/guard/postgres/index.js';
import { sqliteFence } from '../../dist/guard/sqlite/index.js';
import { delayed, ROUND_TRIP_MS } from './network.js';

/** @typedef {import('../../dist/guard/postgres/index.js').FencedLease} FencedLease */
/** @typedef {import('./guards.js').Opened} Opened */

const SET = 'balance = balance + 1';
const WRITERS = 16;
const BASES = { 'cost against plain': 'plain update', 'against begin … commit': 'plain update in begin … commit' };

/**
 * With `prefersNewer`, starts the server in `FENCEPOST_POSTGRES_BIN` if that is set.
 * @returns {Promise<{ kind: any, server: any }>}
 */
export async function startPostgres({ prefersNewer = false } = {}) {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/postgres.ts');
  const kind = found([...(prefersNewer ? [module.NEWER_POSTGRES] : []), ...module.POSTGRES], 'bin');
  return { kind, server: await module.PostgresServer.start(kind, ['autovacuum=off']) };
}

/**
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export function openDistantPostgres(lease) {
  return openPostgres(lease, true);
}

/**
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export async function openPostgres(lease, isDistant = false) {
  /** @type {{ module: any }} */
  const adapters = await runnerImport('./test/guard/postgres/pg-adapter.ts');
  const { kind, server } = await startPostgres();
  const close = () => server[Symbol.asyncDispose]();
  let { port } = server.connection;
  try {
    if (isDistant) port = await delayed(port);
  } catch (error) {
    await close();
    throw error;
  }
  const pool = server.pool({ max: WRITERS, port });
  await pool.query(await readFile('sql/postgres/fencing.sql', 'utf8'));
  await pool.query(`
    create table account (id int primary key, balance bigint, fence_token bigint not null default 0, fence_issuer text)
      with (fillfactor = 50);
    insert into account select id, 0 from generate_series(1, ${WRITERS}) id`);
  const fence = postgresFence(pool, { limitMs: 60_000 });
  const rows = postgresRows(pool, { table: 'account', key: 'id' });
  const update = `update account set ${SET} where id = $1`;
  const takeOut = () => pool.connect();
  const adapted = postgresTransactions(adapters.module.pgAdapter(pool), { limitMs: 60_000 });
  const ways = {
    ...variantsOf({ pool, takeOut, fence, rows, update, lease }),
    'fenced through an adapter': (/** @type {number} */ id) =>
      adapted.fenced(lease, (/** @type {any} */ tx) => tx.query(update, [id]).then(() => undefined)),
    'batched write': (/** @type {number} */ id) => fence.write(lease, [{ text: update, values: [id] }]),
    'round trip of an empty query': () => pool.query(';'),
  };
  const name = isDistant ? `${kind.name}, ${ROUND_TRIP_MS} ms away` : kind.name;
  // The aims of the row layout and the adapter apply to a local server.
  const chosen = Object.entries(ways).filter(([way]) => !isDistant || !/layout|adapter/.test(way));
  return { subjects: [{ name, ways: Object.fromEntries(chosen), bases: BASES }], close };
}

/**
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export async function openMariadb(lease) {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/mariadb.ts');
  const kind = found(module.MARIADB, 'program');
  const server = await module.MariadbServer.start(kind, []);
  const pool = server.pool({ connectionLimit: WRITERS });
  server.apply(await readFile('sql/mysql/fencing.sql', 'utf8'));
  server.apply(`
    create table account (id int primary key, balance bigint not null default 0, fence_token bigint not null default 0,
      fence_issuer varbinary(512), fence_writes bigint unsigned not null default 0);
    insert into account (id) select seq from seq_1_to_${WRITERS}`);
  const fence = mysqlFence(pool, { limitMs: 60_000 });
  const rows = mysqlRows(pool, { table: 'account', key: 'id' });
  const update = `update account set ${SET} where id = ?`;
  const takeOut = () => pool.getConnection();
  const ways = variantsOf({ pool, takeOut, fence, rows, update, lease });
  return { subjects: [{ name: kind.name, ways, bases: BASES }], close: () => server[Symbol.asyncDispose]() };
}

/**
 * Uses one connection. The driver is synchronous, so writers never overlap and 16 of them perform like one.
 * @param {FencedLease} lease
 * @returns {Promise<Opened>}
 */
export async function openSqlite(lease) {
  /** @type {{ module: any }} */
  const { module } = await runnerImport('./test/support/third-party/sqlite.ts');
  const driver = found(module.SQLITE, 'open');
  const folder = await mkdtemp(join(tmpdir(), 'fencepost-bench-'));
  const db = driver.open(join(folder, 'data.db'));
  db.exec(`pragma journal_mode = wal; pragma synchronous = full;
    create table account (id integer primary key, balance integer not null)`);
  for (let id = 1; id <= WRITERS; id++) db.exec(`insert into account values (${id}, 0)`);
  const fence = sqliteFence(db);
  const update = db.prepare(`update account set ${SET} where id = ?`);
  /** @type {import('./guards.js').Ways} */
  const ways = {
    'plain update': (id) => update.run(String(id)),
    'plain update in begin … commit': (id) => {
      db.exec('begin immediate');
      update.run(String(id));
      db.exec('commit');
    },
    'fenced update': (id) => fence.fenced(lease, () => update.run(String(id))),
  };
  return {
    subjects: [{ name: `SQLite through ${driver.name}`, ways, bases: BASES }],
    async close() {
      db.close();
      await rm(folder, { recursive: true });
    },
  };
}

/**
 * Returns the variants that PostgreSQL and MariaDB share. `takeOut` takes a connection from the pool.
 * @param {{ readonly pool: any, readonly takeOut: () => Promise<any>, readonly fence: any, readonly rows: any,
 *   readonly update: string, readonly lease: FencedLease }} parts
 * @returns {import('./guards.js').Ways}
 */
function variantsOf({ pool, takeOut, fence, rows, update, lease }) {
  return {
    'plain update': (id) => pool.query(update, [id]),
    'row layout': (id) => rows.change(lease, id, { set: SET }),
    'plain update in begin … commit': async (id) => {
      const connection = await takeOut();
      await connection.query('begin');
      await connection.query(update, [id]);
      await connection.query('commit');
      connection.release();
    },
    fenced: (id) => fence.fenced(lease, (/** @type {any} */ tx) => tx.query(update, [id]).then(() => undefined)),
  };
}

/**
 * @param {readonly any[]} kinds
 * @param {string} program
 */
function found(kinds, program) {
  const kind = kinds.find((each) => each[program] !== undefined);
  if (kind === undefined) throw new Error(kinds.map(({ name }) => name).join('; '));
  return kind;
}
