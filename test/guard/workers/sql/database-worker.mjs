/**
 * Shared code of the workers of `database-guards.ts`. A worker acquires the lease on `stock`, decrements the quantity,
 * and reports each step to the test. It never checks whether it still holds the lease, because that is the
 * guard's job. After reporting `pause`, it waits for a message, so that the test can stop it there.
 */
import { once } from 'node:events';
import process from 'node:process';
import { connect } from '../../../../dist/client/index.js';
import { outcomeOf } from '../../../../dist/guard/http/index.js';

export const read = 'select qty from stock where id = 1';

/** The options that the test passed. */
export const order = JSON.parse(process.argv[2] ?? '');

const say = (/** @type {object} */ update) => process.send?.(update);

/**
 * Waits for the test if `at` is the requested pause point.
 * @param {string} at
 */
export async function pause(at) {
  if (at !== order.pauseAt) return;
  const told = once(process, 'message');
  say({ type: 'pause' });
  await told;
}

/**
 * Acquires the lease, runs the requested variant of the work, reports the result and exits.
 * @param {Readonly<Record<string, (lease: any, by: string) => Promise<{ status: string }>>>} guards The variants. Each
 *   opens the guard, reads the quantity, and writes a value computed from it.
 * @param {{ end(): Promise<unknown> }} pool
 */
export async function work(guards, pool) {
  const client = connect({ endpoints: order.endpoints });
  const lease = await client.acquire('stock', { ttlMs: 3_000, waitMs: 60_000 });
  say({ type: 'held', token: lease.token.toString() });
  try {
    const { status } = await guards[order.guard](lease, lease.token.toString());
    say({ type: 'done', status });
  } catch (error) {
    say({ type: 'done', status: 'thrown', code: error.code, message: error.message });
  }
  await pool.end();
  await client.close();
  process.exit();
}

/**
 * Decrements through `fenced`, with one call for the read and one for the write.
 * @param {any} guard
 * @param {any} lease
 * @param {string} write A statement with two parameters: the new quantity and the token.
 */
export async function inFenced(guard, lease, write) {
  const { rows } = await guard.fenced(lease, (/** @type {any} */ tx) => tx.query(read));
  await pause('read');
  const written = guard.fenced(lease, async (/** @type {any} */ tx) => {
    await tx.change(write, [rows[0].qty - 1, lease.token.toString()]);
    await pause('inside');
  });
  return outcomeOf(written);
}

/**
 * Decrements through the guard that keeps the fence in the row.
 * @param {any} rows
 * @param {any} lease
 * @param {string} set A SET clause with two parameters: the new quantity and the token.
 */
export async function inRows(rows, lease, set) {
  const opened = await rows.open(lease, 1);
  await pause('read');
  return outcomeOf(opened.value.change({ set, values: [opened.value.row.qty - 1, lease.token.toString()] }));
}
