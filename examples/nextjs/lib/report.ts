import { sql } from 'drizzle-orm';
import cron from 'node-cron';
import { report } from './db';
import { client, guard } from './fencepost';

/** It must divide 60. */
const REPORT_SECONDS = Number(process.env.REPORT_SECONDS ?? 10);

export async function writeReport(): Promise<void> {
  await using lease = await client.tryAcquire('jobs/report', { minHoldMs: 900 * REPORT_SECONDS });
  if (lease === undefined) return; // Another replica has this run.
  await guard.fenced(lease, (tx) => tx.insert(report).values({ total: sql`(select sum(balance) from account)` }));
}

export function scheduleReports(): void {
  const task = cron.schedule(`*/${REPORT_SECONDS} * * * * *`, writeReport);
  // Next.js exits when its requests have finished. Closing the client here would release their leases too early.
  process.once('SIGTERM', () => {
    Promise.resolve(task.stop()).catch(console.error);
  });
}
