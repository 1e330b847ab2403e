/** Runs the TypeORM recipe of examples/typeorm/README.md with TypeORM's own command. */
import { readFileSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { execute } from '../../support/processes/child.js';
import { ENVIRONMENT, executableIn, ROOT } from '../../support/processes/package.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { blocksIn, UserProject } from '../../support/snippets.js';

const TYPEORM = join(ROOT, 'test/support/third-party/node_modules/typeorm');
const RECIPE = readFileSync('examples/typeorm/README.md', 'utf8');
const GUARD = blocksIn(readFileSync('docs/guards/orms.md', 'utf8'), 'ts').find((code) => code.includes('DataSource'));

const DATA_SOURCE = `// source.ts
import { DataSource } from 'typeorm';
import { Account } from './account.js';
const url = String(process.env.OWNER_URL);
export default new DataSource({ type: 'postgres', url, entities: [Account], migrations: ['dist/migrations/*.js'] });`;

const APPLICATION = `// application.ts
import type { EntityManager } from 'typeorm';
import { Account } from './account.js';
${GUARD?.replace("type: 'postgres',", '$& entities: [Account],')}
async function deposit(manager: EntityManager, id: number) {
  const account = await manager.findOneByOrFail(Account, { id });
  account.balance += 10;
  await manager.save(account);
}
const report = (call: Promise<unknown>) => call.then(() => 'applied', (error) => error.code).then(console.log);
const lease = (token: bigint) => ({ domain: 'account/7', token, cluster: 'test', incarnation: 'a', ttlMs: 600_000 });
await report(db.manager.save(Account, { id: 8, balance: 0 }));
await report(guard.fenced(lease(6n), (tx) => deposit(tx, 7)));
await report(guard.fenced(lease(5n), (tx) => deposit(tx, 7)));
await report(guard.fenced(lease(6n), (tx) => deposit(tx, 8)));
await report(deposit(db.manager, 7));
await db.destroy();`;

const compilerOptions = {
  module: 'nodenext',
  strict: true,
  experimentalDecorators: true,
  skipLibCheck: true,
  types: ['node'],
  outDir: 'dist',
};

/** Saves each block under the name in its first line, prints the SQL and compiles. */
async function build({ home }: UserProject): Promise<void> {
  await symlink(TYPEORM, join(home, 'node_modules/typeorm'));
  await mkdir(join(home, 'migrations'));
  await writeFile(join(home, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  for (const code of [...blocksIn(RECIPE, 'ts'), DATA_SOURCE, APPLICATION])
    await writeFile(join(home, code.slice('// '.length, code.indexOf('\n'))), code);
  const env = { ...ENVIRONMENT, PATH: `${dirname(await executableIn(home))}:${process.env['PATH']}` };
  await execute('sh', ['-ec', blocksIn(RECIPE, 'sh').join('')], { cwd: home, env });
  await execute(join(ROOT, 'node_modules/typescript/bin/tsc'), [], { cwd: home });
}

it(
  'the TypeORM recipe protects a table, leaves nothing to generate, and reverts',
  { timeout: 600_000 },
  async (context) => {
    const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('needs PostgreSQL');
    await using project = await UserProject.create();
    await build(project);
    await using server = await PostgresServer.start(kind);
    const pool = server.pool();
    await pool.query(`create role app login; create role keeper login; alter database postgres owner to keeper;
    create table account (id integer primary key, balance integer not null); insert into account values (7, 1);
    alter table account owner to keeper; grant select, insert, update, delete on account to app`);
    const { host, port, database } = server.connection;
    const url = (user: string): string => `postgres://${user}@${host}:${port}/${database}`;
    const options = { cwd: project.home, env: { ...ENVIRONMENT, OWNER_URL: url('keeper'), DATABASE_URL: url('app') } };
    const node = async (...words: string[]) => (await execute(process.execPath, words, options)).stdout;
    const typeorm = (...words: string[]) => node(join(TYPEORM, 'cli.js'), ...words, '--dataSource=dist/source.js');
    const account = async (): Promise<unknown> => (await pool.query('select * from account where id = 7')).rows[0];

    await typeorm('migration:run');
    expect(await typeorm('migration:generate', 'Next', '--check')).toContain('No changes');
    expect(await node('dist/application.js')).toBe('applied\napplied\nFT001\nFT002\nFT002\n');
    expect(await account()).toEqual({ id: 7, balance: 111, domain: 'account/7' });

    // The guide warns of a record that TypeORM cannot find.
    await pool.query("update typeorm_metadata set database = 'original'");
    expect(await typeorm('migration:generate', 'Next', '--dryrun')).toContain('DROP COLUMN "domain"');
    await pool.query('update typeorm_metadata set database = current_database()');

    await typeorm('migration:revert');
    await typeorm('migration:revert');
    await pool.query('update account set balance = balance + 1');
    expect(await account()).toEqual({ id: 7, balance: 12 });
  },
);
