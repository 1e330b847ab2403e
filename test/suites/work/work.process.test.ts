/** The work of a cycle and of a guarded call must not grow unnoticed. README.md describes the counts. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { type Database, startPostgres } from '../../guard/fenced/database.js';
import { PROGRAMS } from '../../guard/fenced/programs.js';
import { ROOT } from '../../support/processes/package.js';
import { POSTGRES } from '../../support/third-party/postgres.js';
import { Adapter } from '../clients/conformance/adapter.js';
import { countClusterWork } from './cluster-work.js';
import { countFunctionCalls } from './function-calls.js';
import { judge } from './record.js';
import { countCalls, countDelivery, COUNTING_SETTINGS } from './sql-work.js';

const LIBRARIES = [
  { language: 'TypeScript', library: 'pg', program: PROGRAMS.typescript },
  { language: 'Python', library: 'psycopg', program: PROGRAMS.python },
  { language: 'Go', library: 'pgx', program: PROGRAMS.go },
  { language: 'Java', library: 'jdbc', program: PROGRAMS.java },
];
/** The calls bring their own leases, so the adapters never dial this address. */
const NO_CLUSTER = ['127.0.0.1:1'];

it('a cycle takes a node no more function calls than recorded', async () => {
  const { counts, byFunction } = await countFunctionCalls();
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  writeFileSync(join(ROOT, '.cache/function-calls.json'), JSON.stringify(byFunction, undefined, 2));
  expect(judge('One node', counts)).toEqual([]);
});

it('a cycle takes three nodes no more steps, fsyncs and messages than recorded', async () => {
  expect(judge('Each of three nodes', await countClusterWork())).toEqual([]);
});

for (const kind of POSTGRES.slice(0, 1))
  describe.skipIf(kind.bin === undefined)(kind.name, () => {
    let database: Database;
    beforeAll(async () => {
      database = await startPostgres(kind, COUNTING_SETTINGS);
      await database.one('create extension pg_stat_statements');
      return () => database[Symbol.asyncDispose]();
    });

    it.for(LIBRARIES)('$language takes no more SQL than recorded', async ({ language, library, program }, context) => {
      context.skip(program.missing !== undefined, program.missing);
      const built = await program.build();
      context.onTestFinished(() => built[Symbol.asyncDispose]?.());
      const start = (url: string) =>
        Adapter.start(built.command, NO_CLUSTER, { GUARD_LIBRARY: library, GUARD_URL: url });
      expect(judge(`${language} with ${library}`, await countCalls(database, start))).toEqual([]);
    });

    it('the delivery of a message takes no more SQL than recorded', async () => {
      expect(judge('The outbox', await countDelivery(database))).toEqual([]);
    });
  });
