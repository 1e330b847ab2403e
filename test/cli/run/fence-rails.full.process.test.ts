/** Runs what the guide says about Rails, with Active Record. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryFolder } from '../../support/cleanup.js';
import { execute } from '../../support/processes/child.js';
import { blocksIn } from '../../support/snippets.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FenceStage } from './fence-stage.js';

const [FENCED = ''] = blocksIn(readFileSync('docs/guides/run.md', 'utf8'), 'ruby');
const hasActiveRecord = spawnSync('ruby', ['-rpg', '-ractive_record', '-e', '']).status === 0;

const ruby = (url: string, code: string) => [
  '-ractive_record',
  '-e',
  `ActiveRecord::Base.establish_connection('${url}')
   class Stock < ActiveRecord::Base; self.table_name = 'stock'; self.primary_key = 'id'; end
   ${code}`,
];

// Active Record calls the `pg_dump` of the path, which belongs to Debian's server.
describe.each(POSTGRES.slice(0, 1))('$name', (kind) => {
  describe.skipIf(!hasActiveRecord || kind.bin === undefined)('with ruby-activerecord', () => {
    const stage = new FenceStage(kind);

    it.each([
      ["the guide's method sees", FENCED, 51],
      ['a cached transaction loses', FENCED.replace('uncached', 'cache'), 1],
    ])('%s the update of the previous holder', async (_, method, updates) => {
      const previous = `select fencing.advance('${stage.domain}', 5, 'prod', 'a'); update stock set qty = qty + 50`;
      const job = `${method}
        ActiveRecord::Base.connection.enable_query_cache!
        Stock.find(1)
        PG.connect('${stage.url}').exec("${previous}")
        fenced('${stage.domain}', '6', 'prod', 'a') { stock = Stock.find(1); stock.update!(qty: stock.qty + 1) }`;
      await execute('ruby', ruby(stage.url, job));
      expect(await stage.updates()).toBe(updates);
    });

    it.each([
      { format: 'ruby', isProtected: false },
      { format: 'sql', isProtected: true },
    ])('migrate completes a schema in the format $format', async ({ format, isProtected }) => {
      const owner = stage.url.replace('app@', 'postgres@');
      const copy = owner.replace(/postgres$/, `copy_${format}`);
      const file = join(temporaryFolder(), 'schema');
      const task = (name: string) =>
        `ENV['SCHEMA'] = '${file}'
         ActiveRecord::Tasks::DatabaseTasks.db_dir = File.dirname(ENV['SCHEMA'])
         ActiveRecord::Tasks::DatabaseTasks.${name}(ActiveRecord::Base.connection_db_config, :${format})`;
      await stage.db.pool.query(`create database copy_${format}`);
      await execute('ruby', ruby(owner, task('dump_schema')));
      await execute('ruby', ruby(copy, task('load_schema')));
      const insert = (id: number) => ruby(copy, `Stock.create!(id: ${id}, qty: 1)`);
      const isRejected = (id: number) =>
        spawnSync('ruby', insert(id), { encoding: 'utf8' }).stderr.includes('is protected');
      expect(isRejected(1)).toBe(isProtected);

      await stage.start(['fence', 'migrate', '--protect', `stock=${stage.domain}`, '--at', copy]).success();
      expect(isRejected(2)).toBe(true);
      for (const id of [3, 4]) {
        const { stderr } = await stage.run(['ruby', ...insert(id)], { url: copy }).success();
        expect(stderr).toBe('');
      }
    });
  });
});
