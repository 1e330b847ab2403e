/** Checks seeded histories on real servers, and shows with mutants of the SQL that the checker can fail. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { mysql } from '../../../src/guard/mysql/admin/store.js';
import { postgres } from '../../../src/guard/postgres/admin/store.js';
import { MARIADB_AND_MYSQL, MariadbServer } from '../../servers/mariadb.js';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { FULL_TAG, IN_GATE } from '../../support/gate.js';
import { violationsOf } from './checker.js';
import { runHistory } from './history.js';
import { type Mutants, mutated, MYSQL_MUTANTS, POSTGRES_MUTANTS } from './mutants.js';
import { onMysql, onPostgres, type Subject } from './subjects.js';

const [FIRST = 1, LAST = FIRST] = (process.env['FENCEPOST_HISTORY_SEEDS'] ?? (IN_GATE ? '1-5' : '1-30'))
  .split('-')
  .map(Number);
/** The timing varies, so no single seed is sure to kill a mutant. Most die in the first. */
const MUTANT_SEEDS = 100;

function describeHistories<Server extends AsyncDisposable>(
  start: () => Promise<Server>,
  open: (server: Server, schema: string) => Promise<Subject>,
  schema: string,
  mutants: Mutants,
): void {
  let server: Server;
  beforeAll(async () => {
    server = await start();
  }, 120_000);
  afterAll(() => server[Symbol.asyncDispose]());

  it('keeps every promise', { timeout: 60_000 * (LAST - FIRST + 1) }, async () => {
    await using subject = await open(server, schema);
    for (let seed = FIRST; seed <= LAST; seed++) {
      const history = await runHistory(subject, seed);
      expect(violationsOf(history), `seed ${seed}`).toEqual([]);
      expect(history.ledger).not.toEqual([]);
    }
  });

  for (const [name, changes] of Object.entries(mutants)) {
    const sql = mutated(schema, changes);
    it(`kills the mutant: ${name}`, { timeout: 1_200_000, tags: [FULL_TAG] }, async () => {
      await using subject = await open(server, sql);
      let harm: string | undefined;
      // A mere error is no proof of harm.
      for (let seed = 1; seed <= MUTANT_SEEDS && harm === undefined; seed++)
        harm = violationsOf(await runHistory(subject, seed)).find((each) => !each.startsWith('progress'));
      expect(harm).toBeDefined();
    });
  }
}

for (const kind of POSTGRES)
  describe.skipIf(kind.bin === undefined)(kind.name, () => {
    describeHistories(() => PostgresServer.start(kind), onPostgres, postgres.migration().sql, POSTGRES_MUTANTS);
  });

for (const kind of MARIADB_AND_MYSQL)
  describe.skipIf(kind.program === undefined)(kind.name, () => {
    describeHistories(() => MariadbServer.start(kind), onMysql, mysql.migration().sql, MYSQL_MUTANTS);
  });
