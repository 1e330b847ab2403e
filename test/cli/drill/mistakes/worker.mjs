/** Workers of `table.ts`. The arguments are the mistake, and `wrong` or `twin`. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'fencepost';
import { outcomeOf } from 'fencepost/guard/http';
import { postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';

const [mistake, variant] = process.argv.slice(2);
const wrong = variant === 'wrong';
const client = connect();
const pool = new pg.Pool();
const fence = postgresFence(pool);

const read = async () => (await pool.query('select balance from ledger where id = 0')).rows[0].balance;
const pay = (db, old) => db.query('update ledger set balance = $1, payments = payments + 1 where id = 0', [old + 10]);
const guarded = (lease, work) => outcomeOf(fence.fenced(lease, work));
const raises = async (lease) => (await guarded(lease, () => undefined)).status === 'applied';

const JOBS = {
  async 'lease-check'(lease) {
    if (!wrong && !(await raises(lease))) return;
    const old = await read();
    await sleep(500);
    if (lease.isHeld()) await (wrong ? pay(pool, old) : guarded(lease, (tx) => pay(tx, old)));
  },
  async 'early-read'(lease) {
    const early = await read();
    if (!(await raises(lease))) return;
    const old = wrong ? early : await read();
    await sleep(500);
    await guarded(lease, (tx) => pay(tx, old));
  },
  async 'ignored-rejection'(lease) {
    if (!(await raises(lease))) return;
    const old = await read();
    await sleep(500);
    const { status } = await guarded(lease, (tx) => pay(tx, old));
    if (wrong || status === 'applied') await pool.query('update ledger set receipts = receipts + 1 where id = 0');
  },
};

const survive = (error) => {
  if (error.code !== 'LEASE_LOST') throw error;
};
for (;;) await client.withLease('ledger', { ttlMs: 3_000, waitMs: 60_000 }, JOBS[mistake]).catch(survive);
