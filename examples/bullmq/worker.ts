/** A BullMQ worker that applies each payment once, and only one payment of an account at a time. */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { DelayedError, type Job, Worker } from 'bullmq';
import { connect, encodeDomain, type Lease } from 'fencepost';
import { postgresFence } from 'fencepost/guard/postgres';
import pg from 'pg';
import { connection, type Payment, QUEUE } from './queue.js';

const READ_BALANCE = 'select balance from entries where domain = $1 order by position desc limit 1';
const RECORD_JOB = 'insert into applied_jobs (domain, id) values ($1, $2) on conflict do nothing';
const ADD_ENTRY = 'insert into entries (domain, payment, amount, balance) values ($1, $2, $3, $4)';

const client = connect();
const pool = new pg.Pool().on('error', console.error);
const guard = postgresFence(pool);

async function pay(job: Job<Payment>, jobLock?: string): Promise<{ token: string }> {
  const domain = encodeDomain(`accounts/${job.data.account}`);
  const lease = await client.tryAcquire(domain, { ttlMs: 3_000, waitMs: 250 });
  if (lease === undefined) {
    // The account is busy. A delay makes room for other accounts, and uses none of the job's attempts.
    await job.moveToDelayed(Date.now() + randomInt(1_000, 5_000), jobLock);
    throw new DelayedError();
  }
  try {
    await apply(job.data, lease);
    return { token: String(lease.token) }; // BullMQ stores the result as JSON, which has no bigint.
  } finally {
    await lease.release();
  }
}

async function apply(payment: Payment, lease: Lease): Promise<void> {
  const { rows } = await guard.fenced(lease, (tx) => tx.query(READ_BALANCE, [lease.domain]));
  const balance = Number(rows[0]?.['balance'] ?? 0);
  await sleep(50); // Your work. It can run twice, so it must have no effect of its own.
  await guard.fenced(lease, async (tx) => {
    const recorded = await tx.query(RECORD_JOB, [lease.domain, payment.id]);
    if (recorded.rowCount === 0) return; // An earlier delivery has applied this payment.
    await tx.query(ADD_ENTRY, [lease.domain, payment.id, payment.amount, balance + payment.amount]);
  });
}

const worker = new Worker(QUEUE, pay, {
  connection,
  concurrency: 4,
  // With a lock that is shorter than the TTL, the pauses of a drill cause redeliveries. Both defaults are 30 s.
  lockDuration: 2_000,
  stalledInterval: 1_000,
  // By default, a job fails for good when it loses its worker for the second time.
  maxStalledCount: 100,
  removeOnComplete: { count: 1_000 },
});
worker.on('failed', (job, error) => {
  console.error(`an attempt at ${job?.data.id ?? 'a removed job'} failed: ${error.message}`);
});
worker.on('error', (error) => {
  console.error(error.message);
});

await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
// The running jobs need the client and the pool until they end.
await worker.close();
await Promise.all([client.close(), pool.end()]);
