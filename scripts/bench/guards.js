/** Measures the cost of a fenced update relative to a plain one, as the median ratio over interleaved rounds. */
import { benchBulk } from './guards-bulk.js';
import { benchMysqlCpu, benchPostgresCpu } from './guards-cpu.js';
import { benchMysqlBulk } from './guards-mysql-bulk.js';
import { benchOutbox } from './guards-outbox.js';
import { benchOutboxPeers } from './guards-outbox-peers.js';
import { openRedis } from './guards-redis.js';
import { openDistantPostgres, openMariadb, openPostgres, openSqlite } from './guards-sql.js';
import { openDynamo, openS3 } from './guards-stores.js';
import { median } from './stats.js';

const ROUNDS = 9;
const ROUND_MS = 700;
const LEASE = { domain: 'bench', token: 1_796_000_000_000_041n, cluster: 'bench', incarnation: 'a'.repeat(32) };

/**
 * The variants of an update, by name. Each increments the row `id`, and every writer has its own row.
 * @typedef {Readonly<Record<string, (id: number) => unknown>>} Ways
 */

/**
 * A resource to measure. `bases` maps the title of each ratio column to the variant that is its baseline.
 * @typedef {{ readonly name: string, readonly ways: Ways, readonly bases: Readonly<Record<string, string>> }} Subject
 */

/** @typedef {{ readonly subjects: readonly Subject[], readonly close: () => Promise<unknown> }} Opened */

const RESOURCES = new Map([
  ['postgres', () => measure(openPostgres)],
  ['postgres-distant', () => measure(openDistantPostgres)],
  ['postgres-bulk', benchBulk],
  ['postgres-cpu', benchPostgresCpu],
  ['postgres-outbox', benchOutbox],
  ['postgres-outbox-peers', benchOutboxPeers],
  ['redis', () => measure(openRedis)],
  ['mariadb', () => measure(openMariadb)],
  ['mysql-bulk', benchMysqlBulk],
  ['mysql-cpu', benchMysqlCpu],
  ['sqlite', () => measure(openSqlite)],
  ['dynamodb', () => measure(openDynamo)],
  ['s3', () => measure(openS3)],
]);

/**
 * Measures every resource, or those that the variable `BENCH_GUARDS` lists with commas.
 * @returns {Promise<object[]>}
 */
export async function benchGuards() {
  const known = [...RESOURCES.keys()];
  const chosen = (process.env['BENCH_GUARDS']?.split(',') ?? known).map((name) => {
    const run = RESOURCES.get(name);
    if (run === undefined) throw new Error(`BENCH_GUARDS lists "${name}": choose from ${known.join(', ')}`);
    return run;
  });
  const table = [];
  for (const run of chosen) table.push(...(await run()));
  return table;
}

/**
 * @param {(lease: typeof LEASE) => Promise<Opened>} open
 * @returns {Promise<object[]>}
 */
async function measure(open) {
  const { subjects, close } = await open(LEASE);
  try {
    const table = [];
    for (const subject of subjects) table.push(...(await compared(subject)));
    return table;
  } finally {
    await close();
  }
}

/**
 * @param {Subject} subject
 * @returns {Promise<object[]>}
 */
async function compared({ name, ways, bases }) {
  const table = [];
  for (const writers of [1, 16]) {
    /** @type {Record<string, number>[]} */
    const rounds = [];
    for (let round = -1; round < ROUNDS; round++) {
      /** @type {Record<string, number>} */
      const rates = {};
      for (const [way, update] of Object.entries(ways)) rates[way] = await rateOf(writers, update);
      // The first round is a warm-up.
      if (round >= 0) rounds.push(rates);
    }
    for (const way of Object.keys(ways)) {
      const of = (/** @type {string} */ base) => median(rounds.map((rates) => (rates[base] ?? 0) / (rates[way] ?? 0)));
      table.push({
        resource: name,
        writers,
        variant: way,
        'updates/s': Math.round(median(rounds.map((rates) => rates[way] ?? 0))),
        'ms each': median(rounds.map((rates) => (writers * 1_000) / (rates[way] ?? 0))).toFixed(2),
        ...Object.fromEntries(Object.entries(bases).map(([column, base]) => [column, of(base).toFixed(2)])),
      });
    }
  }
  return table;
}

/**
 * @param {number} writers the number of concurrent writers, each with its own row
 * @param {(id: number) => unknown} update
 * @returns {Promise<number>} updates per second
 */
async function rateOf(writers, update) {
  let done = 0;
  const start = performance.now();
  const write = async (/** @type {number} */ id) => {
    while (performance.now() < start + ROUND_MS) {
      const outcome = /** @type {{ status?: string } | undefined} */ (await update(id));
      // A rejected update would distort the rate.
      if ((outcome?.status ?? 'applied') !== 'applied') throw new Error(`an update returned ${outcome?.status}`);
      done++;
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, at) => write(at + 1)));
  return (done / (performance.now() - start)) * 1_000;
}
