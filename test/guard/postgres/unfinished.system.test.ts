/** The rules in SQL that keep a transaction from committing without the guard's consent. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { describeEach } from '../../support/matrix.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FencedDatabase } from './database.js';

const leases = (token: number, shared = false): string =>
  JSON.stringify([{ domain: 'orders/eu', token: String(token), issuer: 'fencepost:test', incarnation: 'a', shared }]);
const start = (token: number): string => `select fencing.start(5000, '${leases(token)}')::json ->> 'status'`;
const join = (token: number, shared = false): string =>
  `select fencing.advance_all(5000, '${leases(token, shared)}')::json ->> 'status'`;
const FINISH = 'select fencing.finish(pg_current_xact_id()::text)';
const WRITE = 'update stock set qty = 0 where id = 1';

describeEach(POSTGRES)('$name', (kind) => {
  let database: FencedDatabase;
  beforeAll(async () => {
    database = await FencedDatabase.start(kind);
  });
  beforeEach(() => database.clear());
  afterAll(() => database[Symbol.asyncDispose]());

  /** Runs the statements on one connection. Returns each one's value, command or SQLSTATE, and then the stored quantity. */
  async function run(...statements: string[]): Promise<string> {
    const connection = await database.pool.connect();
    const results: unknown[] = [];
    for (const text of statements) {
      const result = await connection.query<unknown[]>({ text, rowMode: 'array' }).then(
        ({ rows, command }) => rows[0]?.[0] ?? command,
        (error: unknown) => (error as { code: string }).code,
      );
      results.push(result);
    }
    connection.release(true);
    return [...results, await database.one('select qty from stock where id = 1')].join(' ');
  }

  describe('a transaction of fenced', () => {
    beforeEach(() => run(start(5)));

    it('commits only after finish', async () => {
      expect(await run('begin', start(5), WRITE, 'commit')).toBe('BEGIN ready UPDATE FT008 10');
      expect(await run('begin', start(5), WRITE, FINISH, 'commit')).toBe('BEGIN ready UPDATE true COMMIT 0');
    });

    it.for([5, 6])('is not committed by a later call with token %i', async (token) => {
      expect(await run('begin', start(5), WRITE, start(token), 'commit')).toBe('BEGIN ready UPDATE FT010 ROLLBACK 10');
    });
  });

  describe('a joined transaction', () => {
    it('raises the fence and commits at read committed, also after a read', async () => {
      expect(await run('begin', 'select 1', join(5), WRITE, 'commit')).toBe('BEGIN 1 raised UPDATE COMMIT 0');
      expect(await run(join(4))).toBe('stale 0');
    });

    it.for(['repeatable read', 'serializable'])('needs a snapshot with the raise at %s', async (level) => {
      const begin = `begin isolation level ${level}`;
      expect(await run(begin, join(5))).toBe('BEGIN unsafe 10');
      expect(await run(start(5), begin, join(5), WRITE, 'commit')).toBe('raised BEGIN ready UPDATE COMMIT 0');
    });

    it('cannot write under a shared lease, whether or not it raises the fence', async () => {
      expect(await run('begin', join(5, true), WRITE)).toBe('BEGIN raised 25006 10');
      expect(await run(start(5), 'begin', join(5, true), WRITE)).toBe('raised BEGIN ready 25006 10');
    });

    it('raises no fence in a savepoint, but after one', async () => {
      expect(await run('begin', 'savepoint a', join(5))).toBe('BEGIN SAVEPOINT unsafe 10');
      expect(await run('begin', 'savepoint a', WRITE, 'release a', join(5))).toContain('RELEASE raised');
    });
  });
});
