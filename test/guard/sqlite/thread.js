/** A worker thread with one SQLite connection. The driver is synchronous, so concurrent writers each need a thread. */
import { createRequire } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';

const { guard, driver, file } = workerData;
const { FenceError, NotAppliedError, sqliteFence } = await import(guard);
const loaded = createRequire(import.meta.url)(driver);
const db = new (loaded.DatabaseSync ?? loaded)(file);
db.exec('pragma busy_timeout = 60000');
db.exec('pragma synchronous = full');
/** @type {unknown} */
let observed;
const fence = sqliteFence(db, { observer: (/** @type {any} */ { outcome }) => (observed = outcome) });
// Return `retry` at once and let the conformance kit retry. SQLite's own busy handler sleeps up to 100 ms at a time.
db.exec('pragma busy_timeout = 0');

parentPort?.on('message', (task) => {
  if (task === 'close') {
    db.close();
    parentPort?.close();
    return;
  }
  try {
    parentPort?.postMessage({ type: 'ended', outcome: outcomeOf(task) });
  } catch (error) {
    parentPort?.postMessage({ type: 'failed', error });
  }
});

/**
 * @param {any} task
 * @returns {unknown}
 */
function outcomeOf({ type, leases, item, value, gate }) {
  if (type === 'open') return fenced(leases, () => undefined);
  const work = (/** @type {any} */ tx) => {
    for (const { domain } of leases) {
      if (value === undefined) tx.prepare('delete from rows where domain = ? and item = ?').run(domain, item);
      else {
        const sql = 'insert into rows values (?, ?, ?) on conflict (domain, item) do update set value = excluded.value';
        tx.prepare(sql).run(domain, item, value);
      }
    }
    if (gate === undefined) return;
    parentPort?.postMessage({ type: 'between' });
    Atomics.wait(gate, 0, 0);
    if (gate[0] === 2) throw new Error('the work failed');
  };
  return fenced(leases, work);
}

/**
 * Returns the outcome of `fenced`. Only the observer's outcome has the earlier incarnation.
 * @param {unknown} leases
 * @param {(tx: unknown) => void} work
 * @returns {unknown}
 */
function fenced(leases, work) {
  try {
    fence.fenced(leases, work);
    return observed;
  } catch (/** @type {any} */ error) {
    if (error instanceof FenceError || error instanceof NotAppliedError) return error.outcome;
    throw error;
  }
}
