/** Runs one attempt of a guarded transaction on a `pg` pool. Unlike `fenced`, it works with every version of the schema. */
import type { TransactionWork } from '../core/adapter.js';
import type { Reached } from '../core/moved-back.js';
import { showsReadOnly } from '../core/read-only.js';
import type { Attempt } from '../core/retry.js';
import { NoRowMatchedError, runWork, workTimeout } from '../core/sql.js';
import { WorkTimeoutError } from '../core/timeout.js';
import type { FencedLease } from '../core/types.js';
import { borrow, watchUntilGivenBack } from './borrow.js';
import { checkFound, earlierIncarnationOf, enterCall, type EnterResult, LOCK_TIMEOUT, rejectionOf } from './enter.js';
import {
  codeOf,
  type FencedTransaction,
  isRetryable,
  MultiStatementError,
  type PostgresPool,
  type PostgresResult,
  TransactionHandle,
  withSetupAdvice,
  workContinuedError,
} from './transaction.js';

/** The SQLSTATE of `statement_timeout`. */
const STATEMENT_TIMEOUT = '57014';
/** The SQLSTATEs of `idle_in_transaction_session_timeout` and `transaction_timeout`, which close the connection. */
const TRANSACTION_TIMEOUTS = ['25P03', '25P04'];

interface Request {
  readonly leases: readonly FencedLease[];
  readonly limitMs: number;
  readonly isolation: string;
  readonly reached: Reached;
}

/** Builds the queries that begin the transaction and lock the fences. */
function beginQueries({ leases, limitMs, isolation }: Request): readonly string[] {
  const enter = `select ${leases.map((lease, at) => `${enterCall(lease, limitMs)}::text as e${at}`).join(', ')}`;
  const raise = `begin isolation level read committed; ${enter}`;
  // At stricter levels the snapshot is taken before the wait for the fence, and would miss commits of earlier holders
  // during that wait. So the raise is committed first. No earlier holder can commit after it.
  return isolation === 'read committed' ? [raise] : [raise, `commit; begin isolation level ${isolation}; ${enter}`];
}

/** Locks the fences, runs `work`, and commits. */
export async function runAttempt<T>(
  pool: PostgresPool,
  request: Request,
  work: TransactionWork<FencedTransaction, T>,
): Promise<Attempt<T>> {
  const { leases, limitMs, reached } = request;
  const begin = beginQueries(request);
  const connection = await borrow(pool);
  const handle = new TransactionHandle(connection);
  let loss: Error | undefined;
  const lost = (error: Error): void => {
    loss ??= error;
    handle.failure ??= error;
  };
  // The driver reports the server's reason only once. Later statements fail without a code.
  const timedOut = (error: unknown): boolean =>
    [error, loss, handle.failure].some((each) => TRANSACTION_TIMEOUTS.includes(codeOf(each) ?? ''));
  const giveBack = watchUntilGivenBack(connection, lost);
  // Unless the connection is known to be clean, it is destroyed.
  let reusable = false;
  let begun = false;
  let workMs = limitMs;
  try {
    const notBefore = performance.now();
    let earlier: string | undefined;
    for (const statements of begin) {
      // The driver returns an array of results for a multi-statement query.
      const results = (await withSetupAdvice(connection.query(statements))) as unknown as readonly PostgresResult[];
      const entered = Object.values(results.at(-1)?.rows[0] ?? {}).map(
        (json) => JSON.parse(String(json)) as EnterResult,
      );
      const rejection = rejectionOf(entered);
      if (rejection !== undefined) {
        await connection.query('rollback');
        reusable = true;
        return rejection;
      }
      checkFound(leases, entered, reached);
      earlier ??= earlierIncarnationOf(entered);
      workMs = Math.min(...entered.map(({ work_ms: ms }) => ms));
    }
    begun = true;
    const value = await runWork(work, handle.tx, workMs, limitMs, {
      notBefore,
      explains: (error) => codeOf(error) === STATEMENT_TIMEOUT || timedOut(error),
      ping: () => connection.query('select'),
    });
    handle.close();
    if (handle.fatal !== undefined) throw handle.fatal;
    const { command } = await connection.query('commit');
    reusable = true;
    if (command === 'ROLLBACK') throw workContinuedError(handle.failure);
    return { status: 'applied', value, earlierIncarnation: earlier };
  } catch (error) {
    handle.close();
    // After a timeout a statement may still be running, and a rollback would queue behind it.
    if (!reusable && !(error instanceof WorkTimeoutError)) {
      reusable = await connection.query('rollback').then(
        () => true,
        () => false,
      );
    }
    if (showsReadOnly(error, handle.failure)) reusable = false;
    // Part of the work may be committed, so neither a retry nor an outcome that means "nothing was changed" is right.
    if (handle.fatal instanceof MultiStatementError) throw handle.fatal;
    if (error instanceof NoRowMatchedError) return { status: 'missing' };
    const cause = [error, handle.failure].find(isRetryable);
    if (cause !== undefined) return { status: 'again', cause, last: false };
    // The wait for a single fence used the whole limit, so it is not retried. With several fences the waits are
    // shorter, because the limit of those already locked is running.
    if (!begun && codeOf(error) === LOCK_TIMEOUT) return { status: 'again', cause: error, last: leases.length === 1 };
    // At the stricter levels, the limit can also expire between the two transactions.
    if (!begun && begin.length > 1 && timedOut(error)) throw workTimeout(workMs, limitMs, { cause: error });
    throw error;
  } finally {
    handle.close();
    giveBack({ reusable });
  }
}
