/** The adapter of the TypeScript guards. */
import { Buffer } from 'node:buffer';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fencepost';
import { fencingHeaders, leasesFromHeaders } from 'fencepost/guard/http';
import { mysqlFence, mysqlTransactions } from 'fencepost/guard/mysql';
import { enqueue, enqueueStatement } from 'fencepost/guard/outbox';
import { FenceError, FenceMovedBackError, postgresFence, postgresTransactions } from 'fencepost/guard/postgres';
import { fencedScript, redisFence } from 'fencepost/guard/redis';

const { GUARD_LIBRARY, GUARD_URL: url } = process.env;
const [folder = join(import.meta.dirname, '../../support/third-party')] = process.argv.slice(2);
const load = createRequire(join(folder, 'package.json'));
const isMysql = url.startsWith('mysql');
const max = 32;
const write = (message) => process.stdout.write(`${JSON.stringify(message)}\n`);
const firstRow = (result) => (result.rows ?? result).flat()[0];
const ignore = () => undefined;

function newPool() {
  if (isMysql) return load('mysql2').createPool({ uri: url, connectionLimit: max });
  const pool = new (load('pg').Pool)({ connectionString: url, max });
  return pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));
}

function plain(create, db) {
  async function nested(body, options) {
    const tx = await (isMysql ? db.getConnection() : db.connect());
    const query = (...words) => tx.query(...words);
    const lend = async () => ({ query, release: ignore, destroy: ignore, on: ignore, removeListener: ignore });
    await query('begin');
    await body(tx, create({ query, connect: lend, getConnection: lend }, options)).finally(async () => {
      await query('rollback');
      tx.release();
    });
  }
  return { db, guard: (options) => create(db, options), execute: (tx, text) => tx.query(text), nested, enqueue };
}

/** `bound` runs a statement with values. */
function orm(db, transaction, execute, bound) {
  const create = isMysql ? mysqlTransactions : postgresTransactions;
  const guard = ({ limitMs, isolation }) =>
    create({ transaction: (work) => transaction(work, isolation), execute }, { limitMs });
  const nested = (body, options) =>
    transaction((tx) => body(tx, create({ transaction: (work) => work(tx), execute }, options)));
  return {
    db,
    guard,
    execute,
    nested,
    enqueue: async (tx, entry) => firstRow(await bound(tx, enqueueStatement(entry))).id,
  };
}

const LIBRARIES = {
  pg: () => plain(postgresFence, newPool()),
  mysql2: () => plain(mysqlFence, newPool().promise()),
  ioredis: () => redisFence(new (load('ioredis').Redis)(url, { maxRetriesPerRequest: 0 })),
  redis: async () => redisFence(await load('redis').createClient({ url }).connect()),
  kysely() {
    const { CompiledQuery, Kysely, MysqlDialect, PostgresDialect, sql } = load('kysely');
    const db = new Kysely({ dialect: new (isMysql ? MysqlDialect : PostgresDialect)({ pool: newPool() }) });
    const begin = (level) => (level ? db.transaction().setIsolationLevel(level) : db.transaction());
    return orm(
      db,
      (work, level) => begin(level).execute(work),
      (tx, text) => sql.raw(text).execute(tx),
      (tx, { text, values }) => tx.executeQuery(CompiledQuery.raw(text, values)),
    );
  },
  drizzle() {
    const db = load(`drizzle-orm/${isMysql ? 'mysql2' : 'node-postgres'}`).drizzle(newPool());
    return orm(
      db,
      (work, isolationLevel) => db.transaction(work, isolationLevel && { isolationLevel }),
      (tx, text) => tx.execute(load('drizzle-orm').sql.raw(text)),
      (tx, { text, values }) => tx.execute(load('drizzle-orm').sql(text.split(/\$\d/), ...values)),
    );
  },
  knex() {
    const log = { warn: ignore, error: ignore };
    const db = load('knex')({ client: isMysql ? 'mysql2' : 'pg', connection: url, pool: { max }, log });
    return orm(
      db,
      (work, isolationLevel) => db.transaction(work, { isolationLevel }),
      (tx, text) => tx.raw(text),
      (tx, { text, values }) => tx.raw(text.replace(/\$\d/g, '?'), values),
    );
  },
  async typeorm() {
    const { DataSource } = load('typeorm');
    const db = await new DataSource({ type: isMysql ? 'mysql' : 'postgres', url, poolSize: max }).initialize();
    return orm(
      db,
      (work, level) => (level ? db.transaction(level.toUpperCase(), work) : db.transaction(work)),
      (tx, text) => tx.query(text),
      (tx, { text, values }) => tx.query(text, values),
    );
  },
  sequelize() {
    const db = new (load('sequelize').Sequelize)(url, { logging: false, pool: { max } });
    return orm(
      undefined,
      (work, level) => db.transaction({ isolationLevel: level?.toUpperCase() }, work),
      (transaction, text) => db.query(text, { transaction, type: 'RAW' }),
      (transaction, { text, values }) => db.query(text, { transaction, bind: values }),
    );
  },
};

const library = await LIBRARIES[GUARD_LIBRARY]();
const client = connect();
const guards = new Map();
const held = new Map();
const resumes = new Map();
const OWN_ERROR = new Error('the work failed');

function received({ shape, headers }) {
  const pairs = headers?.map(({ name, base64, value = null }) => [
    name,
    base64 === undefined ? value : Buffer.from(base64, 'base64'),
  ]);
  return leasesFromHeaders(pairs && shape === 'map' ? Object.fromEntries(pairs) : pairs);
}

const leaseOf = ({ lease, leases = lease && [lease], acquire: { domain, ...options } = {} }) =>
  leases ? leases.flatMap(leasesFromHeaders) : client.acquire(domain, options);

async function read(tx, row) {
  return firstRow(await library.execute(tx, `select n from counters where id = ${row}`)).n;
}

async function wait(target) {
  if (resumes.has(target)) return;
  write({ event: 'waiting', target });
  await new Promise((resume) => resumes.set(target, resume));
}

const sql = async (tx, text) => void (await library.execute(tx, text));
const STEPS = {
  read,
  sql,
  increment: async (tx, row) => sql(tx, `update counters set n = ${(await read(tx, row)) + 1} where id = ${row}`),
  enqueue: library.enqueue,
  swallow: (tx, text) => sql(tx, text).catch(ignore),
  async busy(tx, text) {
    for (;;) await sql(tx, text).then(() => sleep(50));
  },
  commit: async (tx) => void (await (tx.commit?.() ?? sql(tx, 'commit'))),
  wait: (_tx, _value, id) => wait(id),
  fail: () => Promise.reject(OWN_ERROR),
};

function guardOf({ limitMs, isolation }) {
  const key = `${limitMs} ${isolation}`;
  if (!guards.has(key)) guards.set(key, library.guard({ limitMs, isolation }));
  return guards.get(key);
}

const OPERATIONS = {
  async write({ statements, ...source }) {
    const prepared = statements.map((each) => (each.enqueue ? enqueueStatement(each.enqueue) : each));
    const results = await guardOf(source).write(await leaseOf(source), prepared);
    return { value: results.map(({ rowCount }) => rowCount) };
  },
  async fenced({ id, steps, preload, ...source }, guard = guardOf(source)) {
    if (preload) await read(library.db, preload).then(() => wait(id));
    return guard.fenced(source.held ?? (await leaseOf(source)), async (tx) => {
      let value;
      for (const [name, argument] of steps.flatMap(Object.entries))
        value = (await STEPS[name](tx, argument, id)) ?? value;
      return { value };
    });
  },
  async nested({ before, limitMs, ...command }) {
    let result;
    const body = async (tx, guard) => {
      await sql(tx, before);
      result = OPERATIONS.fenced(command, guard);
      await result.catch(ignore);
      await wait(command.id);
      throw OWN_ERROR;
    };
    return library.nested(body, { limitMs }).catch((error) => result ?? Promise.reject(error));
  },
  block: ({ id, acquire: { domain, ttlMs }, steps, stepsAfter }) =>
    client.withLease(domain, { ttlMs }, async (held) => {
      await OPERATIONS.fenced({ id, steps, held });
      await wait(id);
      if (stepsAfter) await OPERATIONS.fenced({ id, steps: stepsAfter, held });
    }),
  resume: ({ target }) => resumes.get(target)(),
  release: async ({ target }) =>
    void (await held
      .get(target)
      .release()
      .finally(() => held.delete(target))),
  async headers(source) {
    held.set(source.id, source.shape ? received(source) : await leaseOf(source));
    const headers = Object.entries(fencingHeaders(held.get(source.id)));
    return { lease: Object.fromEntries(headers.map(([name, value]) => [name.toLowerCase(), value])) };
  },
  migrate({ url: at, grant, protect, protectColumn, onlyColumns, onlyOperations }) {
    const flags = (flag, tables) => Object.entries(tables).flatMap((pair) => [flag, pair.join('=')]);
    const words = [
      '--at',
      at,
      '--grant',
      grant,
      ...flags('--protect', protect),
      ...flags('--protect-column', protectColumn),
      ...flags('--only-columns', onlyColumns),
      ...flags('--only-operations', onlyOperations),
    ];
    execFileSync(process.execPath, [
      join(import.meta.dirname, '../../../dist/cli/main.js'),
      'fence',
      'migrate',
      ...words,
    ]);
  },
  redis: async ({ commands, script, keys, args, ...source }) => ({
    value: await library.fenced(leaseOf(source), commands ?? fencedScript(script)(keys, args)),
  }),
};

function kindOf(error) {
  if (error === OWN_ERROR) return 'work';
  if (error.code === 'LEASE_LOST') return 'lost';
  if (error instanceof FenceError) return error.outcome.status;
  if (error instanceof FenceMovedBackError) return 'moved_back';
  return error.code === 'WORK_TIMEOUT' ? 'limit' : 'failed';
}

async function perform(command) {
  try {
    for (let left = command.repeat ?? 1; left > 1; left--) await OPERATIONS[command.op](command);
    write({ id: command.id, ...(await OPERATIONS[command.op](command)) });
  } catch (error) {
    write({ id: command.id, error: kindOf(error), message: error.message, notDone: error.outcome === 'not-done' });
  }
}

write({ event: 'ready' });
for await (const line of createInterface({ input: process.stdin })) void perform(JSON.parse(line));
process.exit();
