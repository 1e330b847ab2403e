/** The rules in SQL for a transaction that a framework owns. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { describeEach } from '../../support/matrix.js';
import { MARIADB_AND_MYSQL } from '../../support/third-party/mariadb.js';
import { FencedDatabase, states } from './database.js';

const WRITE = 'update stock set qty = 0 where id = 1';
const READ = 'select qty from stock where id = 2';
const READ_COMMITTED = 'set session transaction isolation level read committed';

interface Join {
  readonly token?: number;
  readonly shared?: boolean;
  readonly hasSessionLevel?: boolean;
  readonly idleSeconds?: number;
  readonly before?: readonly string[];
  readonly after?: readonly string[];
}

describeEach(MARIADB_AND_MYSQL)('$name', (kind) => {
  let database: FencedDatabase;
  beforeAll(async () => {
    database = await FencedDatabase.start(kind);
  });
  beforeEach(async () => {
    await database.clear();
    await database.protect('fencing_protect', ['stock', 'orders/eu']);
  });
  afterAll(() => database[Symbol.asyncDispose]());

  /** Returns the status, the SQLSTATE of each later statement, and the stored quantity. */
  async function join(given: Join): Promise<string> {
    const {
      token = 5,
      shared = false,
      hasSessionLevel = true,
      idleSeconds = 30,
      before = ['begin'],
      after = [],
    } = given;
    const lease = { domain: 'orders/eu', token: String(token), issuer: 'fencepost:test', incarnation: 'a', shared };
    const timeout = kind.product === 'MySQL' ? 'wait_timeout' : 'idle_transaction_timeout';
    const connection = await database.pool.getConnection();
    try {
      for (const sql of [`set session ${timeout} = ${idleSeconds}`, ...before]) await connection.query(sql);
      await connection.query('call fencing_advance_all(30000, ?, ?)', [JSON.stringify([lease]), hasSessionLevel]);
      const [rows] = await connection.query("select json_unquote(json_extract(@fencing_report, '$.status')) as status");
      const later = await states(connection, ...after, 'commit');
      const qty = await database.one('select qty from stock where id = 1');
      return [(rows as { status: string }[])[0]?.status, later, qty].join(' ');
    } finally {
      connection.destroy();
    }
  }

  it('a new transaction raises the fence, and writes to a protected table', async () => {
    expect(await join({ after: [WRITE] })).toBe('raised ok ok 0');
    expect(await join({ token: 4 })).toBe('stale ok 0');
  });

  it('the call may be the statement that begins the transaction', async () => {
    expect(await join({ before: [READ_COMMITTED, 'set autocommit = 0'], after: [WRITE] })).toBe('raised ok ok 0');
  });

  it('a transaction that has read needs a snapshot with the raise', async () => {
    expect(await join({ before: ['begin', READ] })).toBe('unsafe ok 10');
    await join({});
    expect(await join({ before: ['begin', READ], after: [WRITE] })).toBe('ready ok ok 0');
  });

  it('read committed has no snapshot, unless the transaction may have a level of its own', async () => {
    const before = [READ_COMMITTED, 'begin', READ];
    expect(await join({ before, hasSessionLevel: false })).toBe('unsafe ok 10');
    expect(await join({ before })).toBe('raised ok 10');
  });

  it('a shared lease, and a connection without the time limit, are rejected', async () => {
    expect([await join({ shared: true }), await join({ idleSeconds: 31 })]).toEqual(['unsafe ok 10', 'unsafe ok 10']);
  });

  it('a sealed transaction keeps no earlier write, and takes no later one', async () => {
    expect(await join({ after: [WRITE, 'call fencing_seal(false)', WRITE] })).toBe('raised ok ok 25006 ok 10');
  });

  it('a call outside a transaction fails', async () => {
    await expect(join({ before: [] })).rejects.toMatchObject({ sqlState: 'FT006' });
  });
});
