import { sql } from 'drizzle-orm';
import type { Lease, Run } from 'fencepost';
import { report } from './db';
import { client, guard } from './fencepost';

const REPORT_SECONDS = Number(process.env.REPORT_SECONDS ?? 10);

async function writeReport(lease: Lease, run: Run): Promise<void> {
  const row = { dueAt: run.dueAt, total: sql`(select sum(balance) from account)` };
  await guard.fenced(lease, (tx) => tx.insert(report).values(row).onConflictDoNothing());
}

export function scheduleReports(signal: AbortSignal): Promise<void> {
  return client.schedule('jobs/report', { everyMs: 1_000 * REPORT_SECONDS, latestOnly: true, signal }, writeReport);
}
