/** The batch of `write`, as `docs/internals/fenced.md` specifies it. */
import type { FencedCall } from '../core/fenced.js';
import { leasesJson, limitError, raiseJson } from '../core/fenced-sql.js';
import { isInsideWork } from '../core/nesting.js';
import { showsStandby } from '../core/read-only.js';
import type { Applied } from '../core/types.js';
import { sendBatch } from './batch.js';
import { borrow, watchUntilGivenBack } from './borrow.js';
import { flush, reportOf } from './fenced.js';
import {
  codeOf,
  CONTENTION,
  LOCK_TIMEOUT,
  type PostgresPool,
  type PostgresResult,
  type PostgresStatement,
} from './transaction.js';

/** After these errors the batch has written nothing, and `fenced` can repeat it or name the reason. */
const LEFT_TO_FENCED = ['FT009', ...CONTENTION, LOCK_TIMEOUT, '3F000', '42883', '42501'];
/** The SQLSTATEs of the server's timeouts for a statement, an idle period and a transaction. */
const TIMEOUTS = ['57014', '25P03', '25P04'];

/** Whether the status `ready` alone would show that no fence has moved back. */
function mayBatch(call: FencedCall): boolean {
  if (call.readOnly === true) return false;
  return raiseJson(call) !== undefined || call.leases.every((lease) => call.reached(lease) === lease.token);
}

/** Commits the statements in one round trip. Returns undefined if nothing was written and `fenced` must run them. */
export async function writeBatch(
  pool: PostgresPool,
  call: FencedCall,
  { limitMs, isolation }: { readonly limitMs: number; readonly isolation: string },
  statements: readonly PostgresStatement[],
): Promise<Applied<PostgresResult[]> | undefined> {
  // A batch commits before its report could show that the enclosing work uses the same database.
  if (!mayBatch(call) || isInsideWork()) return undefined;
  const connection = await borrow(pool);
  // Another call may have committed a token during the wait for the connection.
  call.recall();
  if (!mayBatch(call)) {
    connection.release(false);
    return undefined;
  }
  const raise = raiseJson(call);
  const early = [
    { text: 'select fencing.start($1, $2) as report', values: [limitMs, raise] },
    { text: 'commit and chain' },
  ];
  const before = [
    { text: `begin isolation level ${isolation}` },
    ...(raise === undefined ? [] : early),
    { text: 'select fencing.start_batch($1, $2) as report', values: [limitMs, leasesJson(call.leases)] },
  ];
  const after = [{ text: 'select fencing.finish_batch()' }, { text: 'commit' }];
  const state = { reusable: true };
  const lost = (): void => {
    state.reusable = false;
  };
  const giveBack = watchUntilGivenBack(connection, lost);
  const sent = performance.now();
  try {
    const results = await sendBatch(connection, [...before, ...statements, ...after]);
    if (results === undefined) return undefined;
    const earlierIncarnation = reportOf(results[1]).earlier ?? undefined;
    return { status: 'applied', value: results.slice(before.length, -after.length), earlierIncarnation };
  } catch (cause) {
    const late = performance.now() - sent >= limitMs;
    await connection.query('rollback').catch(lost);
    const code = codeOf(cause) ?? '';
    if (LEFT_TO_FENCED.includes(code)) return undefined;
    if (raise !== undefined && state.reusable) await flush(connection, call);
    if (showsStandby(cause)) state.reusable = false;
    throw late && TIMEOUTS.includes(code) ? limitError(limitMs, { cause }) : cause;
  } finally {
    giveBack(state);
  }
}
