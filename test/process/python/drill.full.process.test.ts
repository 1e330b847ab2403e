import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { blocksIn } from '../../support/snippets.js';
import { fencepost } from '../harness/package.js';
import { installedWheel, output, PACKAGE, pythonMissing } from './environment.js';

const CHECK = `import psycopg
assert psycopg.connect().execute("select payments > 0 and balance = 10 * payments from account").fetchone()[0]`;

it("the README's first example passes a drill", async (context) => {
  const postgres = POSTGRES.find(({ bin }) => bin !== undefined);
  if (pythonMissing !== undefined || postgres === undefined) return context.skip(pythonMissing ?? 'needs PostgreSQL');
  const [setUp = '', worker = ''] = blocksIn(await readFile(join(PACKAGE, 'README.md'), 'utf8'), 'python');
  await using installed = await installedWheel();
  await using server = await PostgresServer.start(postgres);
  const { python } = installed;
  const { host, port, user } = server.connection;
  const env = { PGHOST: host, PGPORT: String(port), PGUSER: 'app', PGDATABASE: 'postgres' };
  await server.pool().query('create role app login');
  await output([python, '-c', setUp], PACKAGE, { ...env, PGUSER: user });

  const words = ['--seed', '1', '--check', `${python} -c '${CHECK}'`, '--', python, '-c', worker];
  await using drill = fencepost(['drill', ...words], { env });
  expect(await drill.exited, drill.output).toBe(0);
});
