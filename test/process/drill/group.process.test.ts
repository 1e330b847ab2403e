/** Drills five copies of the worker of docs/guides/groups.md, with and without its guard. */
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { FULL_TAG } from '../../support/gate.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { fencepost } from '../harness/package.js';
import { scratchDatabase } from './database.js';

const [TABLE = '', EXAMPLE = ''] = blocksIn(readFileSync('docs/guides/groups.md', 'utf8'), 'sql', 'js');
/** Each payment also logs its token, which shows a stale write even if it loses no update. */
const GUARDED = EXAMPLE.replace(
  /'(update accounts .*)'/,
  '`with paid as ($1) insert into writes (shard, token) values (${shard}, ${lease.token})`',
);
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
