/** Runs unchanged programs of eight drivers under `fencepost run --fence`, directly and behind PgBouncer. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it } from 'vitest';
import { buildPgxProgram, goMissing } from '../../suites/clients/go/toolchain.js';
import { pythonMissing, pythonWith } from '../../suites/clients/python/environment.js';
import { endWithTest } from '../../support/cleanup.js';
import { commandOf } from '../../support/processes/package.js';
import { blocksIn } from '../../support/snippets.js';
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
const GUIDE = readFileSync('docs/guides/run.md', 'utf8');
const NAMED_UPDATE = `${UPDATE} returning current_setting('application_name') as name`;
/** The drivers that ignore `PGOPTIONS`. Each program prints the name of its session. */
const WITH_GUIDE = {
  asyncpg: {
    bare: 'db = await asyncpg.connect()',
    guided: blocksIn(GUIDE, 'python').join(''),
    program: async (connect: string) => [
      await pythonWith(),
      '-c',
      `import asyncio, asyncpg, os\nasync def main():\n  ${connect}\n  print(await db.fetchval("${NAMED_UPDATE}"))\nasyncio.run(main())`,
    ],
  },
  'postgres.js': {
    bare: 'const sql = postgres();',
    guided: blocksIn(GUIDE, 'js').join(''),
    program: (connect: string) => [
      'env',
      '--chdir=test/support/third-party',
      process.execPath,
      '--input-type=module',
      '-e',
      `import postgres from 'postgres'; ${connect} console.log((await sql\`${NAMED_UPDATE}\`)[0].name); await sql.end();`,
    ],
  },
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

    it.each(Object.entries(WITH_GUIDE))(
      "%s writes only with the guide's line",
      async (_, { bare, guided, program }) => {
        expect(await failureOf(await program(bare))).toMatch(/is protected: .* if the driver ignores that variable/);
        const { stdout } = await stage.run(await program(guided)).success();
        expect([stdout, await stage.updates()]).toEqual([expect.stringMatching(/^fence:/), 1]);
      },
    );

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
