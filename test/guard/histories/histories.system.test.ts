/** Checks seeded histories on real servers, and shows with mutants of the SQL that the checker can fail. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mysql } from '../../../src/cli/admin/mysql/store.js';
import { postgres } from '../../../src/cli/admin/postgres/store.js';
import { MARIADB_AND_MYSQL, MariadbServer } from '../../support/third-party/mariadb.js';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { EXTENDED_TAG, FULL_TAG, runOf, sized } from '../../support/gate.js';
import { violationsOf } from './checker.js';
import { runHistory } from './history.js';
import { type Mutants, mutated } from './mutants.js';
import { MYSQL_MUTANTS } from './mysql-mutants.js';
import { onMysql } from './mysql-subject.js';
import { POSTGRES_CRASH_MUTANTS, POSTGRES_MUTANTS } from './postgres-mutants.js';
import { onPostgres } from './postgres-subject.js';
import type { Subject } from './subjects.js';

const [FIRST = 1, LAST = FIRST] = (process.env['FENCEPOST_HISTORY_SEEDS'] ?? sized('1-5', '1-30'))
  .split('-')
  .map(Number);
/** The timing varies, so no single seed is sure to kill a mutant. Most die in the first. */
const MUTANT_SEEDS = 100;
/** A recovery is slow, so only every fifth seed has crashes. */
const hasCrashes = (seed: number): boolean => seed % 5 === 0;
/** With this delay, a commit that nobody flushes stays in the server's memory, where a kill destroys it. */
const POSTGRES_SETTINGS = ['fsync=off', 'wal_writer_delay=10s'];

function describeHistories<Server extends AsyncDisposable>(
  start: () => Promise<Server>,
  open: (server: Server, schema: string) => Promise<Subject>,
  schema: string,
  mutants: Mutants,
  crashMutants: Mutants = {},
): void {
  let server: Server;
  beforeAll(async () => {
    server = await start();
  }, 120_000);
  afterAll(() => server[Symbol.asyncDispose]());

  it('keeps every promise', { timeout: 60_000 * (LAST - FIRST + 1), tags: [EXTENDED_TAG] }, async () => {
    await using subject = await open(server, schema);
    for (let seed = FIRST; seed <= LAST; seed++) {
      const history = await runHistory(subject, seed, { crashes: hasCrashes(seed) });
      expect(violationsOf(history), `seed ${seed}`).toEqual([]);
      expect(history.ledger).not.toEqual([]);
      expect(history.outages).toHaveLength(hasCrashes(seed) ? 2 : 0);
    }
  });

  for (const [name, changes] of Object.entries({ ...mutants, ...crashMutants })) {
    const options = { crashes: name in crashMutants };
    const sql = mutated(schema, changes);
    it(`kills the mutant: ${name}`, { timeout: 1_200_000, tags: [FULL_TAG] }, async () => {
      await using subject = await open(server, sql);
      let harm: string | undefined;
      // A mere error is no proof of harm.
      for (let seed = 1; seed <= MUTANT_SEEDS && harm === undefined; seed++)
        harm = violationsOf(await runHistory(subject, seed, options)).find((each) => !each.startsWith('progress'));
      expect(harm).toBeDefined();
    });
  }
}

for (const kind of POSTGRES)
  describe.skipIf(kind.bin === undefined)(kind.name, runOf(kind), () => {
    describeHistories(
      () => PostgresServer.start(kind, POSTGRES_SETTINGS),
      onPostgres,
      postgres.migration().sql,
      POSTGRES_MUTANTS,
      POSTGRES_CRASH_MUTANTS,
    );
  });

for (const kind of MARIADB_AND_MYSQL)
  describe.skipIf(kind.program === undefined)(kind.name, runOf(kind), () => {
    describeHistories(() => MariadbServer.start(kind), onMysql, mysql.migration().sql, MYSQL_MUTANTS);
  });
