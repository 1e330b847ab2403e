/** Runs unchanged programs of six drivers under `fencepost run --fence`, directly and behind PgBouncer. */
import { spawnSync } from 'node:child_process';
import { beforeAll, describe, expect, it } from 'vitest';
import { buildPgxProgram, goMissing } from '../../suites/clients/go/toolchain.js';
import { pythonMissing, pythonWith } from '../../suites/clients/python/environment.js';
import { endWithTest } from '../../support/cleanup.js';
import { commandOf } from '../../support/processes/package.js';
import { PGBOUNCER, PgBouncer } from '../../support/third-party/pgbouncer.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { FenceStage, psql, UPDATE } from './fence-stage.js';

const PROGRAMS: Record<string, () => string[] | Promise<string[]>> = {
  psql: () => psql(UPDATE),
  'node-postgres': () => [
    process.execPath,
    '-e',
    `new (require('pg').Pool)({ allowExitOnIdle: true }).query('${UPDATE}')`,
  ],
  psycopg: async () => [
    await pythonWith(),
    '-c',
    `import psycopg\nwith psycopg.connect() as db: db.execute('${UPDATE}')`,
  ],
  pgx: async () => [endWithTest(await buildPgxProgram()).path, UPDATE],
  ruby: () => ['ruby', '-rpg', '-e', `PG.connect.exec('${UPDATE}')`],
  php: () => ['php', '-r', `(new PDO('pgsql:'))->exec('${UPDATE}');`],
};
const hasScripting = spawnSync('sh', ['-c', 'ruby -rpg -e "" && php --ri pdo_pgsql']).status === 0;
const isMissing = (goMissing ?? pythonMissing) !== undefined || !PGBOUNCER.isHere || !hasScripting;

describe.each(POSTGRES.slice(-1))('$name', (kind) => {
  describe.skipIf(isMissing || kind.bin === undefined)('with Go, Python, pgbouncer, ruby-pg and php-pgsql', () => {
    const stage = new FenceStage(kind);
    let rejecting: PgBouncer;
    let dropping: PgBouncer;
    beforeAll(async () => {
      rejecting = await PgBouncer.start(stage.db.server);
      dropping = await PgBouncer.start(stage.db.server, 1, 'ignore_startup_parameters = options');
      return () => Promise.all([rejecting, dropping].map((each) => each[Symbol.asyncDispose]()));
    });

    async function failureOf(command: string[], url = stage.url): Promise<string> {
      const { code, stdout, stderr } = await stage.run(command, { url }).result();
      expect(code).not.toBe(0);
      return stdout + stderr;
    }

    it.each(Object.entries(PROGRAMS))('%s writes only with the current lease', async (_, build) => {
      const program = await build();
      const earlier = (await stage.run(['sh', '-c', '"$@" && printenv PGOPTIONS', 'sh', ...program]).success()).stdout;
      expect(await failureOf(['env', `PGOPTIONS=${earlier.trim()}`, ...program])).toContain('is stale');
      expect(await failureOf(['env', `PGPORT=${rejecting.port}`, ...program])).toContain(
        'unsupported startup parameter',
      );
      expect(await failureOf(['env', `PGPORT=${dropping.port}`, ...program])).toContain('is protected');
      expect(await stage.updates()).toBe(1);
    });

    it('asyncpg cannot write until it passes the variable on', async () => {
      const python = await pythonWith();
      const program = (settings: string) => [
        python,
        '-c',
        `import asyncio, asyncpg, os
async def main(): await (await asyncpg.connect(server_settings=${settings})).execute('${UPDATE}')
asyncio.run(main())`,
      ];
      expect(await failureOf(program('{}'))).toContain('is protected');
      await stage.run(program("{'options': os.environ['PGOPTIONS']}")).success();
      expect(await stage.updates()).toBe(1);
    });

    it('does not start the command if --fence names a pooler', async () => {
      expect(await failureOf(['true'], rejecting.url('app'))).toContain('rejects the connection option');
      expect(await failureOf(['true'], dropping.url('app'))).toContain('drops the connection option');
    });

    it('passes the drill with an autocommit program', async () => {
      await stage.db.pool.query('alter table stock add payments int default 10');
      const pay = `old=$(psql -XAtc 'select qty from stock where id = 1'); sleep 0.3
        psql -Xqc "update stock set qty = $old + 1, payments = payments + 1 where id = 1"`;
      const check = `test "$(psql -XAtc 'select qty = payments from stock where id = 1')" = t`;
      // The harmless signal lets an overtaken program reach its write.
      const flags = ['--wait', '1m', '--ttl', '6s', '--signal', 'SIGCONT', '--fence', stage.url];
      const worker = [process.execPath, commandOf(), 'run', stage.domain, ...flags, '--', 'sh', '-ec', pay];
      const { stdout, stderr } = await stage
        .start(['drill', '--seed', '1', '--check', check, '--', ...worker])
        .success();
      expect(stdout + stderr).toMatch(/ERROR: +token \d+ of \S+ is stale/);
      expect(await stage.updates()).toBeGreaterThan(0);
    });
  });
});
