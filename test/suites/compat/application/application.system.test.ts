/** An application of the last release keeps working through an upgrade of its database, and through the way back. */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createRandom, nextInt } from '../../../../src/base/random.js';
import { doctor } from '../../../cli/fence/support.js';
import { lease } from '../../../guard/lease.js';
import { describeEach } from '../../../support/matrix.js';
import { MARIADB, MYSQL } from '../../../support/third-party/mariadb.js';
import { POSTGRES } from '../../../support/third-party/postgres.js';
import { until } from '../../../support/until.js';
import { type Build, CURRENT } from '../build.js';
import { buildRelease } from '../history.js';
import { withRunAsFenced } from '../released-run.js';
import { LAST_RELEASE } from '../releases.js';
import { Application, migrate } from './application.js';
import { type Database, type Product, PROTECTED } from './database.js';
import { startMysql } from './mysql.js';
import { startPostgres } from './postgres.js';
import { PASSED, SHOP_LEASE } from './worker.js';

const [FIRST = 1, LAST = FIRST] = (process.env['FENCEPOST_APPLICATION_SEEDS'] ?? '1').split('-').map(Number);
const SEEDS = Array.from({ length: LAST - FIRST + 1 }, (_, at) => FIRST + at);
const PRODUCTS = [
  ...POSTGRES.map((kind) => ({ ...kind, isMissing: kind.bin === undefined, start: () => startPostgres(kind) })),
  ...[...MARIADB, MYSQL].map((kind) => ({ ...kind, isMissing: !kind.program, start: () => startMysql(kind) })),
];
/** In these stages the schema is today's, so the faults of the earlier release excuse no failure. */
const UPGRADED = ['mixed', 'upgraded', 'upgraded again'];
/** This conflict depends on what other workers do at that moment, so the oracle need not repeat it. */
const UNSTEADY_FAULT = 'read/write dependencies';

/** Repeats the deploy's migration while a busy table keeps its older triggers. */
async function upgrade(database: Database): Promise<void> {
  await until('current triggers on every table', async () => {
    await migrate(CURRENT, database).success();
    const { faults, notes } = await doctor(database.address);
    return ![...faults, ...notes].some((finding) => /^(trigger|version)-/.test(finding));
  });
}

/** Lists the guard's functions on PostgreSQL with their languages. An open transaction keeps the language that it has seen. */
async function languagesOf(database: Database): Promise<Map<unknown, unknown>> {
  if (!database.address.startsWith('postgres')) return new Map();
  const { rows } = await database.asOwner(
    "select oid::regprocedure::text as name, prolang from pg_proc where pronamespace = 'fencing'::regnamespace",
  );
  return new Map(rows.map(({ name, prolang }) => [name, prolang]));
}

async function interruptUpgrade(database: Database, afterMs: number): Promise<void> {
  await using command = migrate(CURRENT, database);
  await until('the migration to begin', async () => !command.running || (await database.hasCommand()));
  await sleep(afterMs);
}

/** The copy must reject unfenced writes after a plain `migrate`, and accept the tokens of two holders. */
async function checkCopy(product: Product, from: string, dump: string): Promise<void> {
  await using copy = await product.create(`${from}_copy`);
  const repair = () => migrate(CURRENT, copy, ['--grant', 'app']).success();
  await product.load(dump, from, `${from}_copy`, repair);
  await repair();
  for (const [at, table] of PROTECTED.entries()) {
    await copy.asOwner(`grant insert on ${table} to app`);
    const insert = `insert into ${table} (id, domain) values (-2, 'copy')`;
    await expect(copy.query(insert), `${table} from a dump of ${dump}`).rejects.toThrow('protected');
    await copy.guardOf(CURRENT).fenced([SHOP_LEASE, lease(at + 1, { domain: 'copy' })], (query) => query(insert));
  }
}

/** A call reaches the replica, as in a switchover. A fence that it left there would stop the replication. */
async function checkReplica(product: Product, name: string, primary: Database, build: Build, domain: string) {
  const call = (database: Database) =>
    database
      .guardOf(build)
      .fenced([lease(5, { domain })], (query) => query(`insert into account (id, domain) values (-1, '${domain}')`));
  await using replica = await product.replicaOf(name);
  await expect(call(replica)).rejects.toThrow();
  const fences = replica.address.startsWith('postgres') ? 'fencing.fence' : 'fencing_fence';
  expect((await replica.asOwner(`select token from ${fences} where domain = '${domain}'`)).rows).toEqual([]);
  await call(primary);
  await (await product.replicaOf(name))[Symbol.asyncDispose]();
}

describeEach(PRODUCTS)('$name', ({ isMissing, start }) => {
  describe.skipIf(isMissing)('an application', () => {
    let product: Product;
    beforeAll(async () => {
      product = await start();
    });
    afterAll(() => product[Symbol.asyncDispose]());

    it.for(SEEDS)(
      `of ${LAST_RELEASE.version} survives the upgrade, with seed %i`,
      { timeout: 600_000 },
      async (seed, context) => {
        const old = await buildRelease(LAST_RELEASE, context);
        const oldRun = withRunAsFenced(old);
        const name = `shop_${seed}`;
        await using application = await Application.install(product, name, old, seed);
        const { database } = application;

        const oldLanguages = await languagesOf(database);
        application.start();
        await application.enter('before', [old, oldRun]);
        await interruptUpgrade(database, nextInt(createRandom(seed), 0, 400));
        await upgrade(database);
        const inAnotherLanguage = [...(await languagesOf(database))].filter(
          ([name, language]) => (oldLanguages.get(name) ?? language) !== language,
        );
        expect(inAnotherLanguage).toEqual([]);
        await application.enter('mixed', [old, oldRun, CURRENT]);
        await checkReplica(product, name, database, seed % 2 === 0 ? old : CURRENT, 'switchover');
        await checkCopy(product, name, product.dumps[(seed - 1) % product.dumps.length] ?? '');
        await application.enter('upgraded', [CURRENT]);
        await application.enter('rolling back', [old]);
        await migrate(old, database).success();
        await application.enter('rolled back', [old]);
        await upgrade(database);
        await application.enter('upgraded again', [CURRENT]);
        await application.stop();

        await using oracle = await Application.install(product, `${name}_oracle`, old, seed);
        await oracle.repeat(application);
        const harmed = application.steps.flatMap((steps, worker) =>
          steps.filter(({ outcome, stage }, at) => {
            const isOldFault = oracle.steps[worker]?.[at]?.outcome !== PASSED || outcome.includes(UNSTEADY_FAULT);
            const failsAnyway = isOldFault && !UPGRADED.includes(stage);
            return outcome !== PASSED && !failsAnyway;
          }),
        );
        const kindsOfHarm = new Set(
          harmed.map(({ stage, operation, outcome }) => `${stage}, ${operation}: ${outcome}`),
        );
        expect([...kindsOfHarm], [...kindsOfHarm].join('; ')).toEqual([]);
        const { stored, expected } = await application.totals();
        expect(stored).toEqual(expected);
      },
    );
  });
});
