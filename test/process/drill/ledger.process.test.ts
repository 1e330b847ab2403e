/** Drills the ledger worker of the manual, with and without its guard. */
import { randomUUID } from 'node:crypto';
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { FULL_TAG } from '../../support/gate.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { fencepost } from '../harness/package.js';
import { installedWheel, pythonMissing } from '../python/environment.js';

const [, SECTION = ''] = readFileSync('docs/test-your-application.md', 'utf8').split('\n## Drill\n');
const [TABLE = '', TYPESCRIPT = ''] = blocksIn(SECTION, 'sql', 'js');
const CHECK = /--check '(.*)'/.exec(SECTION)?.[1] ?? '';
const PYTHON = `import time, fencepost, psycopg
client, db = fencepost.Client(), psycopg.connect(autocommit=True)
while True:
    with client.lease("ledger", ttl=3, wait=60) as lease:
        with db.transaction():
            fencepost.fence(db, lease)
            (balance,) = db.execute("select balance from ledger").fetchone()
        time.sleep(0.5)
        with db.transaction():
            fencepost.fence(db, lease)
            db.execute("update ledger set balance = %s, payments = payments + 1", [balance + 10])`;
const NODE = [process.execPath, '--input-type=module', '--eval'];

function withoutGuard(code: string): string {
  return code.replace(/postgresFence.* tx(\.query.*)\);/, 'pool$1;').replace(/^.*(postgresFence|\.fence\().*\n/gm, '');
}

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(postgres === undefined)('a drill fails the ledger without a guard, and passes it with one', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    if (postgres !== undefined) server = await PostgresServer.start(postgres);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  async function expectDrill({ home }: UserProject, words: readonly string[], code: 0 | 1): Promise<void> {
    const database = randomUUID();
    await server.pool().query(`create database "${database}"`);
    const pool = server.pool({ database });
    await pool.query(TABLE);
    const { host, port, user } = server.connection;
    const env = { PGHOST: host, PGPORT: String(port), PGUSER: user, PGDATABASE: database };
    const options = { cwd: home, root: join(home, 'node_modules/fencepost'), env };
    await fencepost(['fence', 'migrate', '--at', 'postgres://'], options).success();
    await using drill = fencepost(['drill', '--check', CHECK, ...words], options);
    expect(await drill.exited, drill.output).toBe(code);
    const { rows } = await pool.query('select balance < 10 * payments as lost from ledger');
    expect(rows, drill.output).toEqual([{ lost: code === 1 }]);
  }

  async function expectBoth(project: UserProject, words: readonly string[], worker: string): Promise<void> {
    await Promise.all([
      expectDrill(project, [...words, withoutGuard(worker)], 1),
      expectDrill(project, [...words, worker], 0),
    ]);
  }

  it('in a short run', async () => {
    await using project = await UserProject.create();
    symlinkSync(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
    await expectBoth(project, ['--seed', '1', '--duration', '10s', '--workers', '2', '--', ...NODE], TYPESCRIPT);
  });

  describe.skipIf(pythonMissing)('from the installed packages', { tags: [FULL_TAG] }, () => {
    let project: UserProject;
    let wheel: Awaited<ReturnType<typeof installedWheel>>;
    beforeAll(async () => {
      [project, wheel] = await Promise.all([UserProject.installed(), installedWheel()]);
      return () => Promise.all([project[Symbol.asyncDispose](), wheel[Symbol.asyncDispose]()]);
    });

    it.each(['1', '2', '3', '4', '5'])('in TypeScript and Python, with seed %s', async (seed) => {
      const flags = ['--seed', seed, '--duration', '30s', '--'];
      await Promise.all([
        expectBoth(project, [...flags, ...NODE], TYPESCRIPT),
        expectBoth(project, [...flags, wheel.python, '-c'], PYTHON),
      ]);
    });
  });
});
