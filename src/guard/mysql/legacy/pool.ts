/** The deprecated `run` and `open` for a pool of `mysql2`. */
import type { TransactionFence, TransactionTenure, TransactionWork } from '../../core/adapter.js';
import { leasesOf } from '../../core/fence.js';
import { openHandle, RUN } from '../../core/legacy/open.js';
import type { Reached } from '../../core/moved-back.js';
import type { Observe } from '../../core/observer.js';
import { showsReadOnly } from '../../core/read-only.js';
import { type Attempt, withRetries } from '../../core/retry.js';
import { NoRowMatchedError, runWork } from '../../core/sql.js';
import { WorkTimeoutError } from '../../core/timeout.js';
import type { FencedLease, LeaseInput, Outcome } from '../../core/types.js';
import { checkFound, type EnterResult, leasesLiteral, rejectionOutcome } from '../enter.js';
import { borrow } from '../open-transaction.js';
import {
  decodeHex,
  DOES_NOT_EXIST,
  errnoOf,
  type FencedTransaction,
  isRetryable,
  isTimeout,
  mayBeTimeLimit,
  type MysqlPool,
  rowsOf,
  TransactionHandle,
} from '../transaction.js';

export function legacyCalls(
  pool: MysqlPool,
  { limitMs, isolation }: { readonly limitMs: number; readonly isolation: string },
  observe: Observe,
): Pick<TransactionFence<FencedTransaction>, 'run' | 'open'> {
  const run = async <T>(
    given: LeaseInput | readonly LeaseInput[],
    work: TransactionWork<FencedTransaction, T>,
    { reached } = RUN,
  ): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    // A single call locks the fences and sets the time limits, so a client that pauses cannot hold a fence without a
    // limit. It waits for the fence up to `limitMs`, the time that an earlier holder may need.
    const begin = `call fencing_enter(${limitMs}, '${isolation}', ${leasesLiteral(leases)})`;
    return observe(leases, await withRetries(() => runAttempt(pool, leases, begin, work, limitMs, reached)));
  };

  return {
    run: (lease, work) => run(lease, work),
    open: (lease) =>
      openHandle<TransactionTenure<FencedTransaction>['run']>(
        lease,
        (opened, rules) => (work) => run(opened, work, rules),
      ),
  };
}

async function runAttempt<T>(
  pool: MysqlPool,
  leases: readonly FencedLease[],
  begin: string,
  work: TransactionWork<FencedTransaction, T>,
  limitMs: number,
  reached: Reached,
): Promise<Attempt<T>> {
  const connection = await borrow(pool);
  const handle = new TransactionHandle(connection);
  const leave = (commit: boolean) => rowsOf(connection, `call fencing_leave(${commit})`);
  // Unless the connection is known to be clean, it is destroyed. That rolls back whatever it is doing.
  let reusable = false;
  let begun = false;
  try {
    const timer = { notBefore: performance.now(), explains: mayBeTimeLimit, ping: () => rowsOf(connection, 'do 0') };
    const [row] = await rowsOf(connection, begin);
    begun = true;
    const entered = row as unknown as EnterResult & { readonly work_ms: number | string };
    if (entered.status !== 'applied') {
      // This throws for a result that it cannot read, and the transaction may then be open.
      const rejection = rejectionOutcome(entered, leases);
      reusable = true;
      return rejection;
    }
    checkFound(entered, leases, reached);
    const workMs = Number(entered.work_ms);
    const value = await runWork(work, handle.tx, workMs, limitMs, timer).finally(() => {
      handle.close();
    });
    if (handle.failure !== undefined) throw handle.failure;
    await leave(true).catch((error: unknown) => {
      if (errnoOf(error) !== DOES_NOT_EXIST) throw error;
      const message =
        'a statement in the guarded work ended the transaction: earlier writes were committed under the fence, and later ' +
        'writes were rolled back';
      throw new Error(message, { cause: error });
    });
    reusable = true;
    return { status: 'applied', value, earlierIncarnation: decodeHex(entered.earlier) ?? undefined };
  } catch (error) {
    // After a timeout a statement may still be running, and a rollback would queue behind it.
    if (!reusable && !(error instanceof WorkTimeoutError)) {
      reusable = await leave(false).then(
        () => true,
        () => false,
      );
    }
    if (showsReadOnly(error)) reusable = false;
    if (handle.failure instanceof NoRowMatchedError) return { status: 'missing' };
    // The wait for a single fence used the whole limit, so it is not retried. With several fences the waits are
    // shorter, because the limit of those already locked is running.
    if (!begun && isTimeout(error)) return { status: 'again', cause: error, last: leases.length === 1 };
    const cause = [error, handle.failure].find(isRetryable);
    if (cause !== undefined) return { status: 'again', cause, last: false };
    throw error;
  } finally {
    handle.close();
    if (reusable) connection.release();
    else connection.destroy();
  }
}
