/** The job queues that the outbox is compared with. They are no dependencies, so their latest releases go into `.cache`. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { npm, root } from '../build/prepare.js';

const FOLDER = '.cache/bench-peers';
const PACKAGES = ['pg-boss', 'graphile-worker'];

/**
 * Stores `count` messages, whose domain is the SQL expression `domain` of their number `n`, or null if they need no
 * order. The returned function delivers them all, and resolves once the database has recorded that.
 * @typedef {(count: number, domain: string | null) => Promise<() => Promise<unknown>>} Queue
 */

export function installPeers() {
  mkdirSync(join(root, FOLDER), { recursive: true });
  const latest = PACKAGES.map((name) => `${name}@latest`);
  execFileSync(...npm(['install', '--prefix', FOLDER, '--no-audit', '--no-fund', '--loglevel=error', ...latest]), {
    cwd: root,
    stdio: 'inherit',
  });
}

/** @param {string} name */
async function load(name) {
  const entry = createRequire(join(root, FOLDER, 'package.json')).resolve(name);
  const { version } = JSON.parse(readFileSync(join(root, FOLDER, 'node_modules', name, 'package.json'), 'utf8'));
  return { title: `${name} ${version}`, module: await import(pathToFileURL(entry).href) };
}

/**
 * Returns a receiver that responds at once, and calls `done` at its last message.
 * @param {number} count
 * @param {() => void} done
 */
export function receiverOf(count, done) {
  let left = count;
  return () => {
    if (--left === 0) done();
    return Promise.resolve();
  };
}

/**
 * pg-boss fetches and completes batches in a loop without pauses, which is faster than its own polling workers.
 * @param {any} pool
 */
export async function openPgBoss(pool) {
  const { title, module } = await load('pg-boss');
  const db = { executeSql: (/** @type {string} */ text, /** @type {unknown[]} */ values) => pool.query(text, values) };
  const boss = await new module.PgBoss({ db, supervise: false, schedule: false }).start();
  let queues = 0;
  /** @type {(batchSize: number) => Queue} */
  const queue = (batchSize) => async (count) => {
    const name = `pay${queues++}`;
    await boss.createQueue(name);
    await boss.insert(
      name,
      Array.from({ length: count }, () => ({ data: {} })),
    );
    await pool.query('analyze');
    return async () => {
      for (;;) {
        /** @type {{ id: string }[]} */
        const jobs = await boss.fetch(name, { batchSize });
        if (jobs.length === 0) return;
        const ids = jobs.map(({ id }) => id);
        await boss.complete(name, ids);
      }
    };
  };
  return { title, queue, close: () => boss.stop({ graceful: false }) };
}

/** @param {any} pgPool */
export async function openGraphile(pgPool) {
  const { title, module } = await load('graphile-worker');
  const logger = new module.Logger(() => () => undefined);
  // graphile-worker warns of a pool whose connections have no listener.
  pgPool.on('connect', (/** @type {any} */ client) => client.on('error', () => undefined));
  await module.runMigrations({ pgPool, logger });
  /** @type {(concurrency: number, batchSize?: number) => Queue} */
  const queue = (concurrency, batchSize) => async (count, domain) => {
    await pgPool.query(`select count(*) from graphile_worker.add_jobs(array(
      select ('pay', '{}', ${domain}, null, null, null, null, null)::graphile_worker.job_spec
      from generate_series(1, ${count}) n)); analyze`);
    const batches = { localQueue: { size: batchSize }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
    const preset = { worker: batchSize === undefined ? {} : batches };
    return async () => {
      const { promise: delivered, resolve } = Promise.withResolvers();
      const taskList = { pay: receiverOf(count, () => resolve(undefined)) };
      const options = { pgPool, logger, concurrency, taskList, preset, noHandleSignals: true, crontab: '' };
      const runner = await module.run(options);
      await delivered;
      while ((await pgPool.query('select from graphile_worker._private_jobs limit 1')).rowCount > 0) await sleep(1);
      await runner.stop();
    };
  };
  return { title, queue };
}
