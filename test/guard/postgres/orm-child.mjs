/** A holder that uses one recipe of `docs/guards/orms.md`. The test names a step, and the holder reports its result. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { isStale, postgresFence, postgresOrm, postgresTransactions } from 'fencepost/guard/postgres';

const { recipe } = JSON.parse(process.argv[2]);
const { begin, db, guard, raw, write } = await import(recipe);
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

let working = false;

const steps = {
  fenced: (lease, qty) => guard.fenced(lease, async (tx) => void (await write(tx, qty))),
  advance: (lease, qty) =>
    begin(async (tx) => {
      await guard.advance(tx, lease);
      await write(tx, qty);
    }),
  async write(lease, qty) {
    const text = `update stock set qty = $1 where sku = $2 and '{"a": 1}'::jsonb ? $3`;
    const results = await guard.write(lease, [
      { text, values: [qty, 'a', 'a'] },
      { text, values: [0, "?'$1", 'a'] },
    ]);
    assert.deepEqual(results, [{ rowCount: 1 }, { rowCount: 0 }]);
  },
  callSql: (lease) => begin((tx) => raw(tx, `select fencing.advance('${lease.domain}', ${lease.token})::text`)),
  pauseInside: (lease, qty) =>
    guard.fenced(lease, async (tx) => {
      working = true;
      try {
        await write(tx, qty);
        await new Promise((resume) => {
          process.once('SIGCONT', resume);
          process.send({ type: 'inside' });
        });
        // Other transactions make the library replace the closed connection. `tx` must not write through the new one.
        await begin((other) => raw(other, 'select 1')).catch(() => undefined);
        await begin((other) => raw(other, 'select 1'));
        await write(tx, qty);
      } finally {
        working = false;
      }
    }),
  waitInside: (lease, qty) =>
    guard.fenced({ ...lease, ttlMs: 60_000 }, async (tx) => {
      await new Promise((resume) => {
        process.once('SIGCONT', resume);
        process.send({ type: 'inside' });
      });
      await write(tx, qty);
    }),
  slowWork: (lease, qty) =>
    guard.fenced({ ...lease, ttlMs: 60_000 }, async (tx) => {
      await sleep(5_500);
      await write(tx, qty);
    }),
  // A library may reject the transaction while its work is still running.
  settled: () => ({ status: working ? 'working' : 'settled' }),
  forgetAwait: (lease, qty) =>
    guard.fenced(lease, (tx) => {
      const both = async () => {
        await write(tx, qty);
        await write(tx, qty + 1);
      };
      both().catch(() => undefined);
    }),
  async writeLate(lease, qty) {
    let kept;
    const failing = guard.fenced(lease, (tx) => {
      kept = tx;
      throw new Error('a sibling of the write has failed');
    });
    await failing.catch(() => undefined);
    await write(kept ?? db, qty);
  },
  // Each work holds a connection, and waits for another one from the same pool.
  async exhaustPool(lease) {
    const calls = Array.from({ length: 10 }, (_, at) =>
      guard.fenced({ ...lease, domain: `pool/${at}`, ttlMs: 2_000 }, async () => {
        await sleep(1_000);
        await raw(db, 'select 1');
      }),
    );
    await Promise.allSettled(calls);
  },
  conflictOnce(lease, qty) {
    let attempts = 0;
    return guard.fenced(lease, (tx) => (++attempts === 1 ? raw(tx, 'select conflict()') : write(tx, qty)));
  },
  swallowError: (lease, qty) =>
    guard.fenced(lease, async (tx) => {
      await write(tx, qty);
      await Promise.resolve(raw(tx, 'select 1 / 0')).catch(() => undefined);
    }),
  forgetExecute: (lease, qty) => guard.fenced(lease, (tx) => tx.updateTable('stock').set({ qty })),
  nested: (lease, qty) => guard.fenced(lease, () => postgresOrm(db).fenced(lease, (tx) => write(tx, qty))),
  misusePool: () => postgresFence(db),
  misuseAdapter: () => postgresTransactions(db),
  misuseTransaction: () => begin(async (tx) => void postgresOrm(tx)),
};

async function perform({ step, token, qty }) {
  try {
    const outcome = await steps[step](
      { domain: 'orders/eu', token: BigInt(token), cluster: 'prod', incarnation: 'a' },
      qty,
    );
    return { status: outcome?.status ?? 'returned' };
  } catch (error) {
    return { status: 'threw', stale: isStale(error), message: error.message };
  }
}

process.on('message', (task) => {
  void perform(task).then((result) => process.send({ type: 'done', ...result }));
});
process.send({ type: 'ready' });
