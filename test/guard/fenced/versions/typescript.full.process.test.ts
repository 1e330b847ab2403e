/** Runs the suite on drivers that OpenTelemetry has instrumented. */
import { readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type pg from 'pg';
import { beforeAll, describe, expect, it } from 'vitest';
import { postgresFence } from '../../../../src/guard/postgres/index.js';
import { lease } from '../../lease.js';
import { execute } from '../../../support/processes/child.js';
import { ROOT } from '../../../support/processes/package.js';
import { FIRST_SERVERS } from '../database.js';
import { guardSuite } from '../suite.js';

const { packages } = JSON.parse(readFileSync(join(ROOT, 'test/support/third-party/package-lock.json'), 'utf8')) as {
  packages: Record<string, { version: string }>;
};
const INSTRUMENTED = {
  ...Object.fromEntries(
    ['pg', 'mysql2', 'ioredis', 'redis'].map((name) => [name, packages[`node_modules/${name}`]?.version]),
  ),
  '@opentelemetry/api': '1.10.0',
  '@opentelemetry/instrumentation-pg': '0.80.0',
  '@opentelemetry/instrumentation-mysql2': '0.73.0',
  '@opentelemetry/instrumentation-ioredis': '0.75.0',
  '@opentelemetry/instrumentation-redis': '0.75.0',
  '@opentelemetry/context-async-hooks': '3.2.0',
  '@opentelemetry/sdk-trace': '3.2.0',
};
const INSTRUMENT = `const { context, trace } = require('@opentelemetry/api');
trace.setGlobalTracerProvider(new (require('@opentelemetry/sdk-trace').TracerProvider)());
context.setGlobalContextManager(new (require('@opentelemetry/context-async-hooks').AsyncLocalStorageContextManager)());
const options = { addSqlCommenterCommentToQueries: true, requireParentSpan: false };
new (require('@opentelemetry/instrumentation-pg').PgInstrumentation)(options);
new (require('@opentelemetry/instrumentation-mysql2').MySQL2Instrumentation)(options);
new (require('@opentelemetry/instrumentation-ioredis').IORedisInstrumentation)(options);
new (require('@opentelemetry/instrumentation-redis').RedisInstrumentation)(options);`;

describe('the instrumented libraries', () => {
  const cwd = join(ROOT, '.cache', 'npm-instrumented');
  const adapter = join(import.meta.dirname, '../typescript-adapter.mjs');

  beforeAll(async () => {
    await mkdir(cwd, { recursive: true });
    await writeFile(join(cwd, 'package.json'), JSON.stringify({ dependencies: INSTRUMENTED }));
    await writeFile(join(cwd, 'setup.cjs'), INSTRUMENT);
    await execute('npm', ['install', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'], { cwd });
  });

  guardSuite(
    {
      build: () => Promise.resolve({ command: [process.execPath, '--require', join(cwd, 'setup.cjs'), adapter, cwd] }),
      libraries: { postgres: ['pg'], mysql: ['mysql2'], redis: ['ioredis', 'redis'] },
      roundTrips: {
        pg: { fenced: 3, write: 1, raisesEarly: true },
      },
    },
    FIRST_SERVERS,
  );

  it("write uses the pool's type parsers", async (context) => {
    const server = FIRST_SERVERS.find(({ dialect, missing }) => dialect === 'postgres' && !missing);
    await using database = await (server ?? context.skip('apt-get install postgresql')).start();
    const { Pool } = createRequire(join(cwd, 'package.json'))('pg') as typeof pg;
    const pool = new Pool({ connectionString: database.url('app'), types: { getTypeParser: () => String } });
    const guard = postgresFence(pool, { limitMs: 600_000 });
    await guard.write(lease(1), []);
    const results = await guard.write(lease(1), [{ text: 'select 1 as n' }]).finally(() => pool.end());
    expect(results).toMatchObject([{ rows: [{ n: '1' }] }]);
  });
});
