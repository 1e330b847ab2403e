/** A holder that uses one recipe of `docs/guards/orms.md`. It performs the steps that the test names. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { isStale, mysqlFence, mysqlRows, mysqlOrm } from 'fencepost/guard/mysql';

const { recipe } = JSON.parse(process.argv[2]);
const { begin, db, guard, raw, write } = await import(recipe);
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());

const steps = {
  fenced: (lease, qty) => guard.fenced(lease, async (tx) => void (await write(tx, qty))),
  advance: (lease, qty) =>
    begin(async (tx) => {
      // The limit must cover the server's `wait_timeout`.
      await guard.advance(tx, { ...lease, ttlMs: 28_800_000 });
      await write(tx, qty);
    }),
  advanceNested: (lease) =>
    begin((tx) => {
      const join = (nested) => guard.advance(nested, { ...lease, ttlMs: 28_800_000 });
      return tx.sequelize === undefined ? tx.transaction(join) : db.transaction({ transaction: tx }, join);
    }),
  async write(lease, qty) {
    const text = 'update stock set qty = ? where id <= ?';
    const results = await guard.write(lease, [
      { text, values: [qty, 2] },
      { text, values: [0, 0] },
    ]);
    assert.deepEqual(results, [{ rowCount: 2 }, { rowCount: 0 }]);
  },
  async isolate(lease) {
    const serializable = mysqlOrm(db, { isolation: 'serializable' });
    await serializable.fenced(lease, async (tx) => {
      await raw(tx, 'select qty from stock');
      // Only at this level does a plain read lock its rows.
      await assert.rejects(async () => raw(db, 'select qty from stock for update nowait'));
    });
  },
  callSql: (lease) => begin((tx) => raw(tx, `call fencing_advance('${lease.domain}', ${lease.token}, null, null)`)),
  pauseInside: (lease, qty) =>
    guard.fenced(lease, async (tx) => {
      await write(tx, qty);
      await new Promise((resume) => {
        process.once('SIGCONT', resume);
        process.send({ type: 'inside' });
      });
      await write(tx, qty);
    }),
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
  conflict: (lease) => guard.fenced(lease, (tx) => raw(tx, 'call deadlock()')),
  swallowConflict: (lease, qty) =>
    guard.fenced(lease, async (tx) => {
      await Promise.resolve(raw(tx, 'call deadlock()')).catch(() => undefined);
      await write(tx, qty);
    }),
  // Concurrent transactions visit several connections of the pool.
  checkSettings: () => Promise.all([1, 2, 3].map(() => begin((tx) => raw(tx, 'call check_settings()')))),
  misuseFence: () => mysqlFence(db),
  misuseRows: () => mysqlRows(db, { table: 'stock', key: 'id' }),
  misuseTransaction: () => begin(async (tx) => void mysqlOrm(tx)),
};

async function perform({ step, token, qty }) {
  try {
    const lease = { domain: 'orders/eu', token: BigInt(token), cluster: 'prod', incarnation: 'a' };
    await steps[step](lease, qty);
    return { status: 'returned' };
  } catch (error) {
    return { status: 'threw', stale: isStale(error), message: error.message };
  }
}

process.on('message', (task) => {
  void perform(task).then((result) => process.send({ type: 'done', ...result }));
});
process.send({ type: 'ready' });
