/** Drills workers that read under shared leases and write under exclusive ones. */
import { expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { FULL_TAG } from '../../support/gate.js';
import { fencepost, ROOT } from '../../support/processes/package.js';
import { scratchDatabase } from './database.js';

/** Each pair of reads is recorded twice: as the guard accepted it, and as a reader without a guard would see it. */
const WORKER = `import { setTimeout as sleep } from 'node:timers/promises';
  import { connect } from 'fencepost';
  import { outcomeOf } from 'fencepost/guard/http';
  import { postgresFence } from 'fencepost/guard/postgres';
  import pg from 'pg';
  const [client, pool] = [connect(), new pg.Pool()];
  const fence = postgresFence(pool);
  const guarded = (lease, work) => outcomeOf(fence.fenced(lease, work));
  const read = async (db) => (await db.query('select n from counter')).rows[0].n;
  const options = { ttlMs: 3000, waitMs: 60000 };
  const survive = (error) => { if (error.code !== 'LEASE_LOST') throw error; };
  for (;;) {
    await client.withLease('counter', { ...options, shared: true }, async (lease) => {
      const first = await guarded(lease, read);
      await sleep(1000);
      const second = await guarded(lease, read);
      await pool.query('insert into reads values ($1, $2, $3, $4)', [lease.token, first.value, second.value, await read(pool)]);
    }).catch(survive);
    await client.withLease('counter', options, async (lease) => {
      await sleep(150);
      await guarded(lease, (tx) => tx.query('update counter set n = n + 1'));
    }).catch(survive);
  }`;
const TABLES = `create table counter as select 0 as n;
  create table reads (token bigint, first int, second int, unguarded int)`;
const CHECK = 'test "$(psql -Atc "select bool_and(first = second) from reads")" = t';

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);

it('two accepted reads under one shared lease never differ', { tags: [FULL_TAG] }, async ({ skip }) => {
  await using server = await PostgresServer.start(postgres ?? skip());
  const { pool, env } = await scratchDatabase(server, TABLES);
  const options = { cwd: ROOT, env };
  const flags = ['--seed', '1', '--workers', '4', '--duration', '45s', '--check', CHECK];
  await using drill = fencepost(
    ['drill', ...flags, '--', process.execPath, '--input-type=module', '--eval', WORKER],
    options,
  );
  expect(await drill.exited, drill.output).toBe(0);
  const { rows } = await pool.query(`select count(*) > count(distinct token) as overlapped,
    count(distinct (token, first)) = count(distinct token) as agreed,
    bool_or(first <> unguarded) as needed from reads where first is not null`);
  expect(rows, drill.output).toEqual([{ overlapped: true, agreed: true, needed: true }]);
});
