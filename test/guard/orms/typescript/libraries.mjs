/**
 * For each library: how an application opens it, begins a transaction, loads and stores a balance, and runs SQL. `load`
 * gets the main object in place of a transaction outside a guard.
 */
import { postgresOrm, postgresTransactions } from 'fencepost/guard/postgres';
import pg from 'pg';

/** Only the project into which the test copies this file has the packages. */
const loadPackage = (name) => import(name);
const TABLES = ['plain', 'versioned'];
const byTable = (make) => Object.fromEntries(TABLES.map((table) => [table, make(table)]));
const template = (text) => Object.assign([text], { raw: [text] });

function poolOf(connection) {
  // Without a guard on this pool, nobody else would listen.
  const pool = new pg.Pool(connection).on('error', () => undefined);
  return pool.on('connect', (client) => client.on('error', () => undefined));
}

async function drizzleLibrary({ connection, hasCache }) {
  const { eq } = await loadPackage('drizzle-orm');
  const { Cache } = await loadPackage('drizzle-orm/cache/core');
  const { drizzle } = await loadPackage('drizzle-orm/node-postgres');
  const { integer, pgTable } = await loadPackage('drizzle-orm/pg-core');
  class MemoryCache extends Cache {
    #results = new Map();
    strategy = () => 'all';
    get = async (key) => this.#results.get(key);
    put = async (key, result) => void this.#results.set(key, result);
    onMutate = async () => undefined;
  }
  const tables = byTable((name) => pgTable(name, { id: integer(), balance: integer() }));
  const db = drizzle({ client: poolOf(connection), ...(hasCache && { cache: new MemoryCache() }) });
  return {
    db,
    begin: (work, isolationLevel) => db.transaction(work, { isolationLevel }),
    async load(tx, name, id, locks) {
      const query = tx.select().from(tables[name]).where(eq(tables[name].id, id));
      return (await (locks ? query.for('update') : query))[0];
    },
    store: (tx, name, { id }, balance) => tx.update(tables[name]).set({ balance }).where(eq(tables[name].id, id)),
    raw: (tx, text) => tx.execute(text),
  };
}

export const LIBRARIES = {
  Drizzle: drizzleLibrary,

  async 'an adapter'(settings) {
    const library = await drizzleLibrary(settings);
    const { db, raw } = library;
    const guardOf = ({ isolation, limitMs }) =>
      postgresTransactions(
        { transaction: (work) => library.begin(work, isolation), execute: raw },
        { limitMs, pool: db.$client },
      );
    return { ...library, guardOf };
  },

  async Kysely({ connection }) {
    const { Kysely, PostgresDialect, sql } = await loadPackage('kysely');
    const pool = poolOf(connection);
    const db = new Kysely({ dialect: new PostgresDialect({ pool }) });
    return {
      db,
      guardOf: (options) => postgresOrm(db.withSchema('public'), { ...options, pool }),
      begin: (work, isolation) => db.transaction().setIsolationLevel(isolation).execute(work),
      load(tx, table, id, locks) {
        const query = tx.selectFrom(table).selectAll().where('id', '=', id);
        return (locks ? query.forUpdate() : query).executeTakeFirst();
      },
      store: (tx, table, { id }, balance) => tx.updateTable(table).set({ balance }).where('id', '=', id).execute(),
      raw: (tx, text) => sql.raw(text).execute(tx),
    };
  },

  async Knex({ connection }) {
    const { default: knex } = await loadPackage('knex');
    const silent = { warn: () => undefined, error: () => undefined };
    const db = knex({ client: 'pg', connection, pool: { min: 0 }, log: silent });
    return {
      db,
      begin: (work, isolationLevel) => db.transaction(work, { isolationLevel }),
      load: (tx, table, id, locks) => (locks ? tx(table).forUpdate() : tx(table)).where({ id }).first(),
      store: (tx, table, { id }, balance) => tx(table).where({ id }).update({ balance }),
      raw: (tx, text) => tx.raw(text),
    };
  },

  async TypeORM({ connection, hasCache }) {
    const { DataSource, EntitySchema } = await loadPackage('typeorm');
    const columns = { id: { type: 'int', primary: true }, balance: { type: 'int' } };
    const entities = [
      new EntitySchema({ name: 'plain', columns }),
      new EntitySchema({ name: 'versioned', columns: { ...columns, version: { type: 'int', version: true } } }),
    ];
    const cache = hasCache && { type: 'database', alwaysEnabled: true, duration: 600_000 };
    const db = await new DataSource({ type: 'postgres', extra: connection, entities, cache }).initialize();
    await db.queryResultCache?.synchronize();
    return {
      db,
      begin: (work, isolation) => db.transaction(isolation.toUpperCase(), work),
      load: (tx, table, id, locks) =>
        tx.getRepository(table).findOne({ where: { id }, ...(locks && { lock: { mode: 'pessimistic_write' } }) }),
      store: (tx, table, entity, balance) => tx.getRepository(table).save({ ...entity, balance }),
      raw: (tx, text) => tx.query(text),
    };
  },

  async Sequelize({ connection }) {
    const { DataTypes, Sequelize } = await loadPackage('sequelize');
    const dialectOptions = { query_timeout: connection.query_timeout };
    const db = new Sequelize(connection.connectionString, { logging: false, dialectOptions });
    const columns = () => ({ id: { type: DataTypes.INTEGER, primaryKey: true }, balance: DataTypes.INTEGER });
    const models = byTable((name) =>
      db.define(name, columns(), { tableName: name, timestamps: false, version: name === 'versioned' }),
    );
    return {
      db,
      begin: (work, isolation) => db.transaction({ isolationLevel: isolation.toUpperCase() }, work),
      load: (tx, table, id, lock) => models[table].findByPk(id, tx === db ? {} : { transaction: tx, lock }),
      store: (transaction, _, entity, balance) => entity.update({ balance }, { transaction }),
      raw: (transaction, text) => db.query(text, { transaction }),
    };
  },

  async 'Prisma 7'({ connection }) {
    const { PrismaPg } = await loadPackage('@prisma/adapter-pg');
    const { PrismaClient } = await loadPackage('./generated/client.js');
    const db = new PrismaClient({ adapter: new PrismaPg(connection) });
    const levels = { 'read committed': 'ReadCommitted', 'repeatable read': 'RepeatableRead' };
    return {
      db,
      begin: (work, isolation) =>
        db.$transaction(work, { isolationLevel: levels[isolation], timeout: 600_000, maxWait: 600_000 }),
      load: (tx, table, id) => tx[table].findUnique({ where: { id } }),
      store: (tx, table, { id }, balance) => tx[table].update({ where: { id }, data: { balance } }),
      raw: (tx, text) => tx.$executeRawUnsafe(text),
    };
  },

  async 'Prisma 8'({ connection }) {
    const { defineContract, postgres18, postgresDriver } = await loadPackage('@prisma/orm-postgres/contract-builder');
    const { default: postgres } = await loadPackage('@prisma/orm-postgres/runtime');
    const requiredCapabilities = [...postgres18, ...postgresDriver];
    const contract = defineContract({ requiredCapabilities }, ({ field, model, type }) => ({
      models: byTable((table) =>
        model(table, { fields: { id: field.column(type.Int()).id(), balance: field.column(type.Int()) } }).sql({
          table,
        }),
      ),
    }));
    const db = postgres({ contract, pg: poolOf(connection) });
    const raw = (tx, text) => tx.execute(tx.raw.sql(template(text)).affectedCount().build());
    return {
      db,
      begin: (work, isolation) =>
        db.transaction((tx) => raw(tx, `set transaction isolation level ${isolation}`).then(() => work(tx)), {
          timeout: null,
        }),
      load: (tx, table, id) => tx.orm.public[table].where({ id }).first(),
      store: (tx, table, { id }, balance) => tx.orm.public[table].where({ id }).updateAll({ balance }),
      raw,
    };
  },

  async 'postgres.js'({ connection }) {
    const { default: postgres } = await loadPackage('postgres');
    const db = postgres(connection.connectionString, { onnotice: () => undefined });
    return {
      db,
      begin: (work, isolation) => db.begin(`isolation level ${isolation}`, work),
      load: async (tx, table, id, locks) =>
        (await tx`select * from ${tx(table)} where id = ${id} ${locks ? tx`for update` : tx``}`)[0],
      store: (tx, table, { id }, balance) => tx`update ${tx(table)} set balance = ${balance} where id = ${id}`,
      raw: (tx, text) => tx.unsafe(text),
    };
  },
};
