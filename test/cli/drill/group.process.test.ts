/** Drills five copies of a group's worker, with and without its guard. */
import { symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { FULL_TAG } from '../../support/gate.js';
import { UserProject } from '../../support/snippets.js';
import { fencepost } from '../../support/processes/package.js';
import { scratchDatabase } from './database.js';

const TABLE = `create table accounts as select 'account-' || n as id, 0 as balance, 0 as payments,
  'billing/shards#' || get_byte(sha256(convert_to('account-' || n, 'UTF8')), 3) % 64 as domain -- shardOf(id, 64)
from generate_series(1, 500) n;`;
/** Each payment also logs its token, which shows a stale write even if it loses no update. */
const GUARDED = `import { setTimeout as sleep } from 'node:timers/promises';
import { connect, shardOf } from 'fencepost';
import { postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';

const SHARDS = 64;
const client = connect();
const pool = new pg.Pool();
const fence = postgresFence(pool);
const { rows: accounts } = await pool.query('select id from accounts');
const quit = new AbortController();
process.once('SIGTERM', () => quit.abort());

await client.group('billing', { shards: SHARDS, ttlMs: 3_000, signal: quit.signal }, async (shard, lease, stop) => {
  const own = accounts.filter(({ id }) => shardOf(id, SHARDS) === shard);
  for (let turn = 0; own.length > 0 && !stop.aborted; turn++) {
    const { id } = own[turn % own.length];
    const { rows } = await fence.fenced(lease, (tx) => tx.query('select balance from accounts where id = $1', [id]));
    await sleep(500); // the work
    const pay = 'with paid as (update accounts set balance = $2, payments = payments + 1 where id = $1) insert into writes (shard, token) values ($3, $4)';
    await fence.fenced(lease, (tx) => tx.query(pay, [id, rows[0].balance + 10, shard, lease.token]));
  }
});
await Promise.all([client.close(), pool.end()]);`;
const UNGUARDED = GUARDED.replace(/fence\.fenced.* tx(\.query.*)\);/g, 'pool$1;');
const FINDINGS = `create table writes (at serial, shard int, token bigint);
create view findings as select
  exists (select from accounts where balance <> 10 * payments) as lost,
  bool_or(token < previous) as stale,
  count(distinct shard)::int as shards
from (select *, lag(token) over (partition by shard order by at) as previous from writes) ordered`;
const CHECK = 'test "$(psql -Atc "select lost or stale from findings")" = f';

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(postgres === undefined)('a drill of five workers on 64 shards', { tags: [FULL_TAG] }, () => {
  it.each([
    { title: 'finds no lost or stale update with a guard', worker: GUARDED, duration: '45s', fails: false },
    { title: 'finds both without a guard', worker: UNGUARDED, duration: '15s', fails: true },
  ])('$title', async ({ worker, duration, fails }) => {
    if (postgres === undefined) return;
    await using server = await PostgresServer.start(postgres);
    await using project = await UserProject.create();
    symlinkSync(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
    const { pool, env } = await scratchDatabase(server, TABLE + FINDINGS);
    if (!fails) await pool.query("select fencing.protect('accounts', domain_column => 'domain', mode => 'enforce')");
    const options = { cwd: project.home, root: join(project.home, 'node_modules/fencepost'), env };

    const flags = ['--check', CHECK, '--seed', '1', '--workers', '5', '--duration', duration];
    const command = [process.execPath, '--input-type=module', '--eval', worker];
    await using drill = fencepost(['drill', ...flags, '--', ...command], options);
    expect(await drill.exited, drill.output).toBe(fails ? 1 : 0);
    const { rows } = await pool.query('select * from findings');
    expect(rows, drill.output).toEqual([{ lost: fails, stale: fails, shards: 64 }]);
  });
});
