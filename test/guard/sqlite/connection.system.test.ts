/** Tests what the SQLite guard requires of a connection, and what it changes there. */
import { statfsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type SqliteDatabase, sqliteFence } from '../../../src/guard/sqlite/index.js';
import { SQLITE, type SqliteConnection, type SqliteOptions } from '../../support/third-party/sqlite.js';
import { outcomeOfSync } from '../outcomes.js';

vi.mock('node:fs', { spy: true });

const LEASE = { domain: 'orders/eu', token: 9_007_199_254_740_993n, cluster: 'prod', incarnation: 'a' };
const EXTRA = 3;

describe.each(SQLITE)('$name', ({ open }) => {
  async function connect(options?: SqliteOptions): Promise<SqliteConnection> {
    if (open === undefined) throw new Error('no driver');
    const directory = await mkdtemp(join(tmpdir(), 'fencepost-sqlite-'));
    const db = open(join(directory, 'orders.db'), options);
    onTestFinished(async () => {
      db.close();
      await rm(directory, { recursive: true });
    });
    return db;
  }

  describe.skipIf(open === undefined)('sqliteFence', () => {
    it('accepts the default settings, and makes SQLite sync the removal of the journal', async () => {
      const db = await connect();
      expect(outcomeOfSync(() => sqliteFence(db).fenced(LEASE, () => null)).status).toBe('applied');
      expect(db.prepare('pragma journal_mode').get()).toEqual({ journal_mode: 'delete' });
      expect(db.prepare('pragma synchronous').get()).toEqual({ synchronous: EXTRA });
    });

    it('stays durable when the connection later leaves WAL mode', async () => {
      const db = await connect();
      db.exec('pragma journal_mode = wal; pragma synchronous = full');
      sqliteFence(db);
      db.exec('pragma journal_mode = delete');
      expect(db.prepare('pragma synchronous').get()).toEqual({ synchronous: EXTRA });
    });

    it('rejects a file on NFS', async () => {
      const db = await connect();
      vi.mocked(statfsSync).mockReturnValueOnce(Object.assign(statfsSync('.'), { type: 0x6969 }));
      expect(() => sqliteFence(db)).toThrow('network file system');
    });

    it('guards a connection that returns rows as arrays', async () => {
      const db = await connect({ returnArrays: true });
      expect(db.prepare('select 1, 2').get()).toEqual([1, 2]);
      const fence = sqliteFence(db);
      expect(outcomeOfSync(() => fence.fenced(LEASE, () => null)).status).toBe('applied');
      expect(outcomeOfSync(() => fence.fenced({ ...LEASE, token: LEASE.token - 1n }, () => null))).toEqual({
        status: 'stale',
        fence: LEASE.token,
      });
      expect(fence.fence(LEASE.domain)).toEqual({ token: LEASE.token, issuer: 'fencepost:prod', incarnation: 'a' });
      db.exec('pragma journal_mode = memory');
      expect(() => sqliteFence(db)).toThrow(/durably: a crash could leave/);
    });
  });
});

describe('sqliteFence', () => {
  /** As in the sqlite3 package, `get` returns its statement and passes the row to a callback. */
  const statement = { get: (): unknown => statement };
  it.each<[string, unknown]>([
    ['nothing', undefined],
    ['a file name', 'orders.db'],
    ['an ORM', { select: () => undefined, run: () => undefined }],
    ['a driver with callbacks', { exec: () => undefined, prepare: () => statement }],
    ['a driver with promises', { exec: () => Promise.resolve(), prepare: () => Promise.resolve(statement) }],
  ])('rejects %s at once, and says what to pass', (_, db) => {
    const create = () => sqliteFence(db as SqliteDatabase);
    expect(create).toThrow(TypeError);
    expect(create).toThrow('Pass new Database(file) from better-sqlite3 or new DatabaseSync(file) from node:sqlite');
  });
});
