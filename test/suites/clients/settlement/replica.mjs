/** A replica of the settlement in TypeScript's client. Its argument is the period in milliseconds. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { connect } from '../../../../dist/client/index.js';
import { postgresFence } from '../../../../dist/guard/postgres/index.js';

const guard = postgresFence(new pg.Pool().on('error', () => undefined));

await connect().schedule(
  'jobs/settle',
  { everyMs: Number(process.argv[2]), ttlMs: 3_000 },
  async (lease, { dueAt }) => {
    await sleep(100);
    await guard.fenced(lease, async (tx) => {
      const { rowCount } = await tx.query('insert into settlement values ($1) on conflict do nothing', [dueAt]);
      if (rowCount === 1) await tx.query("insert into payment values ($1, 'typescript')", [dueAt]);
    });
    await sleep(50);
  },
);
