/**
 * Makes an adapter from the main object of a known database library. The guards load no library, so they recognise each
 * by its methods, and describe it with structural types.
 */
import { ABANDONABLE, type LibraryName, libraryOf, recipeFor, RECIPES, type TransactionAdapter } from './adapter.js';
import { drizzleKindsOf } from './drizzle.js';
import { hasMethod } from './has-method.js';
import { checkNoHazard } from './hazards.js';
import { sharedWeakMap } from './shared-state.js';

/** The main object of Drizzle, Kysely, Knex, TypeORM, Sequelize, Prisma or postgres.js, described by a few of its members. */
export type Orm =
  | Readonly<Record<'$with' | 'selectDistinct' | 'transaction', unknown>>
  | Readonly<Record<'selectFrom' | 'executeQuery' | 'transaction', unknown>>
  | Readonly<Record<'queryBuilder' | 'transactionProvider' | 'transaction', unknown>>
  | Readonly<Record<'getRepository' | 'manager' | 'transaction', unknown>>
  | Readonly<Record<'getQueryInterface' | 'getDialect' | 'transaction', unknown>>
  | Readonly<Record<'toSql' | 'contract' | 'transaction', unknown>>
  | Readonly<Record<'$transaction' | '$queryRawUnsafe' | '$connect', unknown>>
  | Readonly<Record<'unsafe' | 'begin' | 'end', unknown>>;

// The compiler infers from a method's last overload, so each pattern has the form of that overload. In order, they
// match Prisma 7, postgres.js, TypeORM, Sequelize, Kysely, and then Drizzle, Knex and Prisma 8.
/** The type of a transaction of the {@link Orm} `Db`. */
export type OrmTransaction<Db> = Db extends { $transaction(work: (tx: infer Tx) => never): unknown }
  ? Tx
  : Db extends { unsafe: unknown; begin(options: string, work: (tx: infer Tx) => never): unknown }
    ? Tx
    : Db extends { getRepository: unknown; manager: infer Tx }
      ? Tx
      : Db extends { getQueryInterface: unknown; transaction(): PromiseLike<infer Tx> }
        ? Tx
        : Db extends { selectFrom: unknown; transaction(): { execute(work: (tx: infer Tx) => never): unknown } }
          ? Tx
          : Db extends { transaction(work: (tx: infer Tx) => never): unknown }
            ? Tx
            : unknown;

type Database = 'PostgreSQL' | 'MySQL';
type Work<Tx> = (tx: Tx) => Promise<void>;
type Result = PromiseLike<unknown>;

/** What the guards know about a library whose main object is a `Db`. */
interface Library<Db> {
  /** Whether `db` belongs to a transaction. Its own transactions would be savepoints, whose release commits nothing. */
  isTransaction(db: Db): boolean;
  /** Returns the database of `db`, or undefined if the library's public interface does not tell. */
  databaseOf(db: Db): Database | 'other' | undefined;
  /** Returns the reason why the guard cannot use this version or driver of the library, if there is one. */
  obstacleOf?(db: Db): string | undefined;
  /** Returns the driver's pool or connection, if the library exposes it and leaves its error events unhandled. */
  poolOf?(db: Db): unknown;
  adapterOf(db: Db, database: Database): TransactionAdapter<never>;
}

/** Hides a library's transaction type, which only its own adapter needs. */
function adapter<Tx>(functions: Required<TransactionAdapter<Tx>>): TransactionAdapter<never> {
  return functions as unknown as TransactionAdapter<never>;
}

/** Translates a library's name for a database. */
function databaseNamed(name: string): Database | 'other' {
  if (/postgres/i.test(name)) return 'PostgreSQL';
  return /mysql|mariadb/i.test(name) ? 'MySQL' : 'other';
}

/** Returns the row count in a result of `pg`, postgres.js or `mysql2`. */
function rowCountOf(result: unknown): number {
  const { rowCount, count } = result as { readonly rowCount?: number; readonly count?: number };
  if (rowCount !== undefined || count !== undefined) return rowCount ?? count ?? 0;
  const [rowsOrHeader] = result as readonly [readonly unknown[] | { readonly affectedRows: number }];
  return 'affectedRows' in rowsOrHeader ? rowsOrHeader.affectedRows : rowsOrHeader.length;
}

/**
 * Returns the parts of a template that binds `count` values to a statement which already has `$1`, `$2` and so on. The
 * library's own placeholders end up in a comment.
 */
function bindingTemplate(text: string, count: number): string[] {
  return count === 0 ? [text] : [`${text}\n/* `, ...Array.from({ length: count - 1 }, () => ' '), ' */'];
}

interface Drizzle {
  readonly $client?: unknown;
  /** Set by `withReplicas`, whose result is a plain object. */
  readonly $primary?: Drizzle;
  transaction(work: Work<Drizzle>): Result;
  execute(query: string | object): Result;
}

/** Returns the names of the classes of a Drizzle database, from its driver's class to its dialect's. */
function kindsOf(db: Drizzle): string[] {
  return drizzleKindsOf(db.$primary ?? db);
}

function drizzleClientOf(db: Drizzle): unknown {
  return (db.$primary ?? db).$client;
}

function isDrizzle(value: unknown): value is Drizzle {
  return hasMethod(value, '$with') && kindsOf(value as Drizzle).length > 0;
}

const drizzle: Library<Drizzle> = {
  // Drizzle can also be made from a transaction of postgres.js.
  isTransaction: (db) => hasMethod(db, 'rollback') || hasMethod(drizzleClientOf(db), 'savepoint'),
  databaseOf(db) {
    const dialect = kindsOf(db).at(-1) ?? '';
    return dialect.startsWith('Pg') ? 'PostgreSQL' : databaseNamed(dialect);
  },
  obstacleOf(db) {
    const kind = kindsOf(db).find((name) => /Http|Remote|^Prisma/.test(name));
    if (kind !== undefined) return `its driver (${kind}) has no transactions. Use a driver that keeps a connection`;
    // `$client` came in the same version as an `execute` that takes a string.
    if (drizzleClientOf(db) === undefined) return 'it has no $client. Use Drizzle 0.34 or later, or write an adapter';
    return undefined;
  },
  poolOf: drizzleClientOf,
  adapterOf: (db) =>
    adapter<Drizzle>({
      transaction: (work) => db.transaction(work),
      execute: (tx, text) => tx.execute(text),
      // The argument is an `SQLWrapper` whose query is already built.
      write: (tx, sql, params) => tx.execute({ getSQL: () => ({ toQuery: () => ({ sql, params }) }) }).then(rowCountOf),
    }),
};

interface Kysely {
  readonly isTransaction: boolean;
  withoutPlugins(): Kysely;
  deleteFrom(table: string): { where(column: string, is: '=', value: number): { compile(): { readonly sql: string } } };
  transaction(): { execute(work: Work<Kysely>): Result };
  executeQuery(query: object): PromiseLike<{ readonly rows: readonly unknown[]; readonly numAffectedRows?: bigint }>;
}

/** Returns a `CompiledQuery`, as `CompiledQuery.raw` would make it. */
function compiledQuery(sql: string, parameters: readonly unknown[]): object {
  const query = { kind: 'RawNode', sqlFragments: [sql], parameters: [] };
  return { sql, parameters, query, queryId: { queryId: 'fencepost' } };
}

const kysely: Library<Kysely> = {
  isTransaction: (db) => db.isTransaction,
  databaseOf(db) {
    // Kysely does not name its dialect, but the quotes and placeholders of a query show it. The query is never sent.
    const { sql } = db.withoutPlugins().deleteFrom('t').where('c', '=', 1).compile();
    if (sql.includes('$1')) return 'PostgreSQL';
    return sql.includes('`') ? 'MySQL' : 'other';
  },
  adapterOf: (db) =>
    adapter<Kysely>({
      transaction: (work) => db.transaction().execute(work),
      execute: (tx, sql) => tx.executeQuery(compiledQuery(sql, [])),
      async write(tx, sql, values) {
        const { rows, numAffectedRows } = await tx.executeQuery(compiledQuery(sql, values));
        return Number(numAffectedRows ?? rows.length);
      },
    }),
};

interface Knex {
  readonly isTransaction?: boolean;
  readonly client: { readonly dialect: string; readonly config?: { readonly connectionPool?: unknown } };
  transaction(work: Work<Knex>): Result;
  raw(text: string, values?: readonly unknown[]): Result;
}

const knex: Library<Knex> = {
  isTransaction: (db) => db.isTransaction === true,
  databaseOf: (db) => databaseNamed(db.client.dialect),
  poolOf: (db) => db.client.config?.connectionPool,
  adapterOf: (db, database) =>
    adapter<Knex>({
      transaction: (work) => db.transaction(work),
      execute: (tx, text) => tx.raw(text),
      write(tx, text, values) {
        // Knex takes every `?` for a placeholder, also an operator of `jsonb`.
        const forPostgres = bindingTemplate(text.replaceAll('?', String.raw`\?`), values.length).join('?');
        return tx.raw(database === 'MySQL' ? text : forPostgres, values).then(rowCountOf);
      },
    }),
};

interface TypeOrm {
  readonly options: { readonly type: string };
  transaction(work: Work<TypeOrm>): Result;
  query(text: string): Result;
  readonly queryRunner: {
    query(
      text: string,
      values: readonly unknown[],
      isStructured: true,
    ): PromiseLike<{ readonly affected?: number; readonly records: readonly unknown[] }>;
  };
}

const typeOrm: Library<TypeOrm> = {
  // Only a `DataSource` has this method. An `EntityManager` may be in a transaction now or later.
  isTransaction: (db) => !hasMethod(db, 'createQueryRunner'),
  databaseOf: (db) => databaseNamed(db.options.type),
  adapterOf: (db) =>
    adapter<TypeOrm>({
      transaction: (work) => db.transaction(work),
      execute: (tx, text) => tx.query(text),
      async write(tx, text, values) {
        const { affected, records } = await tx.queryRunner.query(text, values, true);
        return affected ?? records.length;
      },
    }),
};

interface Sequelize {
  getDialect(): string;
  transaction(options: object, work: Work<unknown>): Result;
  query(text: string, options: object): Result;
}

const isSequelizeTransaction = (value: unknown): boolean => hasMethod(value, 'afterCommit');

const sequelize: Library<Sequelize> = {
  isTransaction: isSequelizeTransaction,
  databaseOf: (db) => databaseNamed(db.getDialect()),
  adapterOf: (db, database) =>
    adapter<unknown>({
      // Sequelize 7 would otherwise reuse an enclosing transaction, and commit nothing. Version 6 ignores the option.
      transaction: (work) => db.transaction({ nestMode: 'separate' }, work),
      // Without the type, Sequelize takes the first row of a `call`, and the guard's procedures return none.
      execute: (transaction, text) =>
        db.query(text, database === 'MySQL' ? { transaction, type: 'RAW' } : { transaction }),
      async write(transaction, text, values) {
        const parameters = database === 'MySQL' ? { replacements: values } : { bind: values };
        const [rows, metadata] = (await db.query(text, { transaction, type: 'RAW', ...parameters })) as unknown[];
        if (typeof metadata === 'number') return metadata;
        return rowCountOf(database === 'MySQL' ? [rows] : metadata);
      },
    }),
};

interface Prisma8 {
  readonly contract: { readonly target: string };
  readonly raw: {
    sql(
      parts: TemplateStringsArray,
      ...values: readonly unknown[]
    ): { returnsRow(codecs: object): { build(): object }; affectedCount(): { build(): object } };
  };
  transaction(work: Work<Prisma8>, options: { readonly timeout: null }): Result;
  query(plan: object): Result;
  execute(plan: object): PromiseLike<{ readonly affectedRows: number }>;
}

/** Prisma 8 takes raw SQL only as a template. */
function templateOf(parts: string[]): TemplateStringsArray {
  return Object.assign(parts, { raw: [...parts] });
}

const prisma8: Library<Prisma8> = {
  isTransaction: (db) => !hasMethod(db, 'close'),
  databaseOf: (db) => databaseNamed(db.contract.target),
  obstacleOf: (db) =>
    databaseNamed(db.contract.target) === 'PostgreSQL'
      ? undefined
      : 'the guard knows Prisma 8 only on PostgreSQL. Use Prisma 7, or write an adapter',
  adapterOf(db) {
    const made = adapter<Prisma8>({
      // Prisma's timeout would count the wait for the fence as well as the work, and the guard already limits both.
      transaction: (work) => db.transaction(work, { timeout: null }),
      // Prisma returns only the columns that it has been told of.
      execute: (tx, text) =>
        tx.query(
          tx.raw
            .sql(templateOf([text]))
            .returnsRow({ report: 'pg/text@1' })
            .build(),
        ),
      async write(tx, text, values) {
        const statement = tx.raw.sql(templateOf(bindingTemplate(text, values.length)), ...values);
        return (await tx.execute(statement.affectedCount().build())).affectedRows;
      },
    });
    ABANDONABLE.add(made);
    return made;
  },
};

interface Prisma7 {
  $transaction(work: Work<Prisma7>, options: { readonly timeout: number }): Result;
  $queryRawUnsafe(text: string): Result;
  $executeRawUnsafe(text: string, ...values: readonly unknown[]): PromiseLike<number>;
}

/**
 * The longest delay of a timer. Prisma 7's own timeout, 5 s by default, cannot be turned off. It would count the wait for
 * the fence as well as the work, and the guard already limits both.
 */
const PRISMA_TIMEOUT_MS = 2 ** 31 - 1;

const prisma7: Library<Prisma7> = {
  isTransaction: (db) => !hasMethod(db, '$connect'),
  databaseOf: () => undefined,
  adapterOf(db) {
    const made = adapter<Prisma7>({
      transaction: (work) => db.$transaction(work, { timeout: PRISMA_TIMEOUT_MS }),
      execute: (tx, text) => tx.$queryRawUnsafe(text),
      write: (tx, text, values) => tx.$executeRawUnsafe(text, ...values),
    });
    ABANDONABLE.add(made);
    return made;
  },
};

interface PostgresJs {
  begin(work: Work<PostgresJs>): Result;
  unsafe(text: string, values?: readonly unknown[]): Result;
}

const postgresJs: Library<PostgresJs> = {
  // A reserved connection lacks `end` too. Its owner may have begun a transaction on it.
  isTransaction: (db) => !hasMethod(db, 'end'),
  databaseOf: () => 'PostgreSQL',
  adapterOf: (db) =>
    adapter<PostgresJs>({
      transaction: (work) => db.begin(work),
      execute: (tx, text) => tx.unsafe(text),
      write: (tx, text, values) => tx.unsafe(text, values).then(rowCountOf),
    }),
};

const LIBRARIES: Readonly<Record<LibraryName, Library<unknown>>> = {
  Drizzle: drizzle,
  Kysely: kysely,
  Knex: knex,
  TypeORM: typeOrm,
  Sequelize: sequelize,
  'Prisma 8': prisma8,
  'Prisma 7': prisma7,
  'postgres.js': postgresJs,
};

const ORM_GUARDS: Readonly<Record<Database, string>> = { PostgreSQL: 'postgresOrm', MySQL: 'mysqlOrm' };
const POOL_GUARDS: Readonly<Record<Database, string>> = { PostgreSQL: 'postgresFence', MySQL: 'mysqlFence' };
const ADAPTER_GUARDS: Readonly<Record<Database, string>> = {
  PostgreSQL: 'postgresTransactions',
  MySQL: 'mysqlTransactions',
};

/** Throws a TypeError that names the remedy unless `value` is an adapter, whatever other methods it has. */
export function checkAdapter(database: Database, value: unknown): void {
  // The objects of these libraries have both methods, with other meanings.
  const isLookalike = isDrizzle(value) || libraryOf(value) === 'Prisma 8';
  if (hasMethod(value, 'transaction') && hasMethod(value, 'execute') && !isLookalike) return;
  throw new TypeError(
    `${ADAPTER_GUARDS[database]} takes an adapter with the functions transaction and execute. ` +
      `For an ORM, use ${ORM_GUARDS[database]}: ${recipeFor(value)}`,
  );
}

/** Returns the adapter for a library's main object. Throws a TypeError for any other value. */
export function adapterFor<Tx>(database: Database, source: Orm): TransactionAdapter<Tx> {
  const library = checkedLibraryOf(source, database);
  // All guards of one object share an adapter, by which `fenced` recognises a call inside another call's work.
  const adapters = sharedWeakMap<TransactionAdapter<never>>(`adapters.${database}`);
  const made = adapters.get(source) ?? library.adapterOf(source, database);
  adapters.set(source, made);
  return made as unknown as TransactionAdapter<Tx>;
}

/** Returns the driver's pool or connection under a library's main object, if nobody may be listening for its errors. */
export function poolOf(db: Orm): unknown {
  const name = libraryOf(db);
  return name && LIBRARIES[name].poolOf?.(db);
}

function checkedLibraryOf(db: unknown, database: Database): Library<unknown> {
  const guard = ORM_GUARDS[database];
  const name = libraryOf(db) ?? (isSequelizeTransaction(db) ? 'Sequelize' : undefined);
  if (name === undefined) {
    throw new TypeError(
      `${guard} takes the main object of ${Object.keys(LIBRARIES).join(', ')}. ` +
        `For a driver's pool, use ${POOL_GUARDS[database]}. For another library, use ${ADAPTER_GUARDS[database]}: see ${RECIPES}`,
    );
  }
  const library = LIBRARIES[name];
  if (library.isTransaction(db)) {
    throw new TypeError(
      `${guard} takes the main object of ${name}, not a transaction or an object that can be in one, because the ` +
        `guard must commit its own transaction: ${recipeFor(db, name)}`,
    );
  }
  const found = library.databaseOf(db) ?? database;
  if (found === 'other')
    throw new TypeError(`${guard} is for ${database}, but this ${name} object is for another database`);
  if (found !== database)
    throw new TypeError(
      `${guard} is for ${database}, but this ${name} object is for ${found}: use ${ORM_GUARDS[found]}`,
    );
  const obstacle = library.obstacleOf?.(db);
  if (obstacle !== undefined) throw new TypeError(`${guard} cannot use this ${name} object: ${obstacle}`);
  checkNoHazard(db);
  return library;
}
