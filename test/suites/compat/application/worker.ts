/** A worker of the seeded application. It has its own domain and rows, so only its seed decides what it does. */
import { createRandom, nextInt, type Random } from '../../../../src/base/random.js';
import type { FencedLease } from '../../../../src/guard/core/types.js';
import { lease } from '../../../guard/lease.js';
import { pick, pickSome } from '../../chaos/fault.js';
import { BY_COLUMN, type Database, type Guard, NARROW, type Product, PROTECTED, type Query, SHOP } from './database.js';

export const SHOP_LEASE = lease(100, { domain: SHOP });
/** The outcome of an operation that did what a correct guard lets it do. */
export const PASSED = 'passed';

const IDS_PER_WORKER = 100_000_000;
const BULK_ROWS = 20;
const NAMES = ['Ann', "O'Neil", 'Zoë', 'Ann \u{1F642}'];
const PHOTOS = [Buffer.from('GIF89a'), Buffer.from([0xff, 0xd8, 0x00, 0xe0])];

/** What a worker's rows in one table must add up to. */
export interface Totals {
  rows: number;
  balance: number;
}

export class Worker {
  readonly domain: string;
  /** The id of the row that the worker has in every table. */
  readonly id: number;
  /** The totals of the operations that have committed, by table. */
  readonly expected = new Map<string, Totals>();
  readonly #database: Database;
  readonly #product: Product;
  readonly #random: Random;
  #token = 100;
  #lastId: number;

  constructor(product: Product, database: Database, seed: number, index: number) {
    this.#product = product;
    this.#database = database;
    this.#random = createRandom(seed * 100 + index);
    this.domain = `worker/${index}`;
    this.id = this.#lastId = index * IDS_PER_WORKER;
    for (const table of [...PROTECTED, ...product.observed]) this.expected.set(table, { rows: 1, balance: 0 });
  }

  /** Runs the next operation. Returns its name, and {@link PASSED} or the error. It draws before it waits. */
  async step(guard: Guard): Promise<{ operation: string; outcome: string }> {
    const operations: Record<string, () => Promise<void>> = {
      'locked update': () => this.#lockedUpdate(guard),
      upsert: () => this.#upsert(guard),
      'free upsert': () => this.#freeUpsert(),
      'bulk write': () => this.#bulkWrite(guard),
      'version column': () => this.#versionedUpdate(guard),
      handoff: () => this.#handOff(guard),
      'unfenced write': () => this.#unfencedWrite(),
      ...(this.#product.toleratesUnguardedReads && { 'free update': () => this.#freeUpdate() }),
      ...(this.#product.observed.length > 0 && { 'observed writes': () => this.#observedWrites() }),
    };
    const [operation, run] = pick(this.#random, Object.entries(operations));
    return { operation, outcome: await run().then(() => PASSED, String) };
  }

  #leases(token = this.#token): FencedLease[] {
    return [SHOP_LEASE, lease(token, { domain: this.domain })];
  }

  #count(table: string, { rows = 0, balance = 0 }: Partial<Totals>): void {
    const before = this.expected.get(table) ?? { rows: 0, balance: 0 };
    this.expected.set(table, { rows: before.rows + rows, balance: before.balance + balance });
  }

  /** The manual's transaction, across several tables in any order. */
  async #lockedUpdate(guard: Guard): Promise<void> {
    const tables = pickSome(this.#random, [...this.expected.keys()], 3);
    await guard.fenced(this.#leases(), async (query) => {
      for (const table of tables) {
        const { rows } = await query(`select balance from ${table} where id = ? for update`, [this.id]);
        await query(`update ${table} set balance = ? where id = ?`, [Number(rows[0]?.['balance']) + 1, this.id]);
      }
    });
    for (const table of tables) this.#count(table, { balance: 1 });
  }

  /** Draws an upsert of the worker's row, with text and bytes. */
  #drawUpsert(table: string, moreAssignments = ''): (query: Query) => Promise<void> {
    const data = [pick(this.#random, NAMES), pick(this.#random, PHOTOS)];
    const update = this.#product.upsert(`name = ?, photo = ?${moreAssignments}`);
    const sql = `insert into ${table} (id, domain, name, photo) values (?, ?, ?, ?) ${update}`;
    return async (query) => {
      await query(sql, [this.id, this.domain, ...data, ...data]);
      const { rowCount } = await query(`select 1 from ${table} where id = ? and name = ? and photo = ?`, [
        this.id,
        ...data,
      ]);
      if (rowCount !== 1) throw new Error('the upsert was lost');
    };
  }

  async #upsert(guard: Guard): Promise<void> {
    const table = pick(this.#random, PROTECTED);
    await guard.fenced(this.#leases(), this.#drawUpsert(table, `, balance = ${table}.balance + 1`));
    this.#count(table, { balance: 1 });
  }

  async #freeUpsert(): Promise<void> {
    await this.#drawUpsert(pick(this.#random, NARROW))(this.#database.query);
  }

  async #freeUpdate(): Promise<void> {
    const tables = pickSome(this.#random, NARROW, 2);
    await this.#database.session(async (query) => {
      await query('begin');
      for (const table of tables) await query(`select name from ${table} where id = ?`, [this.id]);
      for (const table of tables) await query(`update ${table} set name = 'Bo' where id = ?`, [this.id]);
      await query('commit');
    });
  }

  #bulkInsert(table: string): string {
    const rows = Array.from({ length: BULK_ROWS }, () => `(${++this.#lastId}, '${this.domain}')`);
    return `insert into ${table} (id, domain) values ${rows.join(', ')}`;
  }

  async #bulkWrite(guard: Guard): Promise<void> {
    const table = pick(this.#random, PROTECTED);
    const insert = this.#bulkInsert(table);
    // Only one worker reads at this level, so no two transactions depend on each other.
    const isolation = nextInt(this.#random, 0, 1) === 0 && this.id === 0 ? 'serializable' : undefined;
    await guard.fenced(this.#leases(), (query) => query(insert), isolation);
    this.#count(table, { rows: BULK_ROWS });
  }

  /** Two serializable transactions overlap, and insert unrelated rows without a lease. */
  async #observedWrites(): Promise<void> {
    const table = pick(this.#random, this.#product.observed);
    const inserts = [this.#bulkInsert(table), this.#bulkInsert(table)];
    const overlap = async ([insert, ...later]: string[]): Promise<void> => {
      if (insert === undefined) return;
      await this.#database.session(async (query) => {
        await query('begin isolation level serializable');
        await query(insert);
        await overlap(later);
        await query('commit');
        this.#count(table, { rows: BULK_ROWS });
      });
    };
    await overlap(inserts);
  }

  /** Reads in one call and writes in another. A second writer under the same lease may come in between. */
  async #versionedUpdate(guard: Guard): Promise<void> {
    const table = pick(this.#random, PROTECTED);
    const hasRival = nextInt(this.#random, 0, 1) === 0;
    const fenced = (sql: string, values: unknown[]) => guard.fenced(this.#leases(), (query) => query(sql, values));
    const [row] = (await fenced(`select balance, version from ${table} where id = ?`, [this.id])).rows;
    const update = `update ${table} set balance = ?, version = version + 1 where id = ? and version = ?`;
    for (const amount of hasRival ? [500, 10] : [10]) {
      const { rowCount } = await fenced(update, [Number(row?.['balance']) + amount, this.id, row?.['version']]);
      if (rowCount === 1) this.#count(table, { balance: amount });
    }
  }

  /** A successor takes over, and the earlier holder wakes up. */
  async #handOff(guard: Guard): Promise<void> {
    const table = pick(this.#random, [...BY_COLUMN, ...NARROW]);
    const write = (query: Query) => query(`update ${table} set balance = balance + 1 where id = ?`, [this.id]);
    await guard.fenced(this.#leases(++this.#token), write);
    this.#count(table, { balance: 1 });
    await expectRejection(guard.fenced(this.#leases(this.#token - 1), write), /stale/);
  }

  async #unfencedWrite(): Promise<void> {
    const table = pick(this.#random, PROTECTED);
    const sql = pick(this.#random, [
      `update ${table} set balance = balance + 1 where id = ${this.id}`,
      `delete from ${table} where id = ${this.id}`,
      this.#bulkInsert(table),
    ]);
    await expectRejection(this.#database.query(sql), /protected/);
  }
}

async function expectRejection(write: Promise<unknown>, reason: RegExp): Promise<void> {
  try {
    await write;
  } catch (error) {
    if (reason.test(String(error))) return;
    throw error;
  }
  throw new Error('a write without a valid lease has passed');
}
