/** Drills the ledger worker of the manual, with and without its guard. */
import { readFileSync, symlinkSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { blocksIn, UserProject } from '../../support/snippets.js';
import { fencepost } from '../../support/processes/package.js';
import { scratchDatabase } from './database.js';

const PAGE = readFileSync('docs/start/typescript.md', 'utf8');
const TABLE = /psql -c '(create .*)'/.exec(PAGE)?.[1] ?? '';
const TYPESCRIPT = blocksIn(PAGE, 'js').join('').replace('turn < 10', '');
const CHECK = /--check '(.*)'/.exec(PAGE)?.[1]?.replace(' -d drill', '') ?? '';
const NODE = [process.execPath, '--input-type=module', '--eval'];

/** A check of the lease takes the place of the guard. Only a forced release shows that it protects nothing. */
function withoutGuard(code: string): string {
  return code
    .replace(/guard\.fenced.* tx(\.query.*)\);/g, 'pool$1;')
    .replace('await pool.query(pay', 'if (lease.isHeld()) $&');
}

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);

describe.skipIf(postgres === undefined)('a drill fails the ledger without a guard, and passes it with one', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    if (postgres !== undefined) server = await PostgresServer.start(postgres);
  });
  afterAll(() => server[Symbol.asyncDispose]());

  async function expectDrill({ home }: UserProject, words: readonly string[], code: 0 | 1): Promise<void> {
    const { pool, env } = await scratchDatabase(server, TABLE);
    if (code === 0) await pool.query("select fencing.protect('ledger', 'books', mode => 'enforce')");
    const options = { cwd: home, root: join(home, 'node_modules/fencepost'), env };
    await using drill = fencepost(['drill', '--check', CHECK, ...words], options);
    expect(await drill.exited, drill.output).toBe(code);
    const { rows } = await pool.query('select balance < 10 * payments as lost from ledger');
    expect(rows, drill.output).toEqual([{ lost: code === 1 }]);
  }

  async function expectBoth(project: UserProject, words: readonly string[]): Promise<void> {
    await Promise.all([
      expectDrill(project, [...words, withoutGuard(TYPESCRIPT)], 1),
      expectDrill(project, [...words, TYPESCRIPT], 0),
    ]);
  }

  it('in a short run', async () => {
    await using project = await UserProject.create();
    symlinkSync(resolve('node_modules/pg'), join(project.home, 'node_modules/pg'));
    await expectBoth(project, ['--seed', '1', '--duration', '10s', '--workers', '2', '--', ...NODE]);
  });

  it('from the installed package, with the default flags', async () => {
    await using project = await UserProject.installed();
    await expectBoth(project, ['--seed', '2', '--', ...NODE]);
  });
});
