/** What the seeded application needs of a database product, and the tables that it has in each. */
import type { FencedLease } from '../../../../src/guard/core/types.js';
import type { Build } from '../build.js';

/** Runs a statement whose parameters are written `?`. */
export type Query = (sql: string, values?: unknown[]) => Promise<Result>;

export interface Result {
  readonly rows: readonly Readonly<Record<string, unknown>>[];
  readonly rowCount: number | null;
}

/** The guard of one release, on the application's connections. */
export interface Guard {
  fenced<T>(leases: FencedLease[], work: (query: Query) => Promise<T>, isolation?: 'serializable'): Promise<T>;
}

export interface Database extends AsyncDisposable {
  /** The owner's address, for `fencepost fence`. */
  readonly address: string;
  /** Runs a statement as the application, without a guard. */
  readonly query: Query;
  /** Runs a statement as the owner. */
  readonly asOwner: Query;
  /** Lends one of the application's connections. The work must end its transactions, unless it throws. */
  session<T>(work: (query: Query) => Promise<T>): Promise<T>;
  guardOf(build: Build): Guard;
  /** Whether a `fencepost fence` command is connected. */
  hasCommand(): Promise<boolean>;
}

/** A primary server and its read-only replica. */
export interface Product extends AsyncDisposable {
  /** The tables in observe mode, which only PostgreSQL has. */
  readonly observed: readonly string[];
  /** Whether a transaction without a guard may read a table and then write it, while the table's triggers change. */
  readonly toleratesUnguardedReads: boolean;
  /** The ways to dump a database, by the argument of {@link load}. */
  readonly dumps: readonly string[];
  /** Returns the clause that makes an insert update these columns of an existing row. */
  upsert(assignments: string): string;
  /** Creates an empty database. */
  create(name: string): Promise<Database>;
  /** Returns the statements that create a table. */
  definitionOf(table: string): string[];
  /** Loads a dump of one database into another, empty one. `migrate` installs the guard's schema there. */
  load(dump: string, from: string, to: string, migrate: () => Promise<unknown>): Promise<void>;
  /** Waits until the replica has caught up, and connects to its copy of a database. */
  replicaOf(name: string): Promise<Database>;
}

/** The domain of the tables in {@link SHARED}. All workers write to them under one lease. */
export const SHOP = 'shop';
export const SHARED = ['stock', 'ledger'];
/** Each row of these tables names its domain. */
export const BY_COLUMN = ['account', 'invoice'];
/** Like {@link BY_COLUMN}, but only a change of `balance` needs a lease. */
export const NARROW = ['customer', 'supplier'];
export const PROTECTED = [...SHARED, ...BY_COLUMN, ...NARROW];

/** The flags with which every deploy runs `fence migrate`. */
export const DEPLOY_FLAGS = [
  ...['--grant', 'app'],
  ...SHARED.flatMap((table) => ['--protect', `${table}=${SHOP}`]),
  ...[...BY_COLUMN, ...NARROW].flatMap((table) => ['--protect-column', `${table}=domain`]),
  ...NARROW.flatMap((table) => ['--only-columns', `${table}=balance`]),
];
