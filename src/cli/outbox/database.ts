/** What `outbox run` asks its database, apart from the dispatcher's transactions. */
import { type QueueStatus, type Stall, stallsOf, statusOf } from '../admin/postgres/outbox.js';
import { takeConnection, watchUntilGivenBack } from '../../guard/postgres/borrow.js';
import { REQUIRE_SCHEMA } from '../../guard/postgres/outbox/exchange.js';
import { withSetupAdvice } from '../../guard/postgres/transaction.js';
import type { Pool } from './pool.js';

export interface QueueReading {
  readonly status: QueueStatus | undefined;
  readonly stalls: readonly Stall[];
}

/** Throws if the role cannot use the outbox, or if its schema is too old. */
export async function checkSchema(pool: Pool): Promise<void> {
  await withSetupAdvice(pool.query(`select fencing.outbox_failures('', 0), ${REQUIRE_SCHEMA}`));
}

export async function readQueue(pool: Pool, queue: string): Promise<QueueReading> {
  const connection = await takeConnection(pool);
  const giveBack = watchUntilGivenBack(connection);
  const reader = { query: async (sql: string, values?: unknown[]) => (await connection.query(sql, values)).rows };
  let reusable = false;
  try {
    const [status] = await statusOf(reader, queue);
    const stalls = (await stallsOf(reader, queue)) ?? [];
    // Reads succeed on a standby, so frequent scrapes would keep this connection after a switchover.
    reusable = !stalls.some(({ cause }) => cause === 'read_only');
    return { status, stalls };
  } finally {
    giveBack({ reusable });
  }
}

/** Leaves a reason for `outbox status`. Callers ignore its errors, because the database itself may be that reason. */
export async function leaveNote(pool: Pool, queue: string, note: string): Promise<void> {
  await pool.query('select fencing.outbox_note($1, $2)', [queue, note]);
}
