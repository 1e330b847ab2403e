/** The drivers of `fenced` for a `pg` pool and for another library. */
import { codesOf, mentions } from '../../base/error-codes.js';
import { ABANDONABLE, type TransactionAdapter } from '../core/adapter.js';
import type { FencedCall } from '../core/fenced.js';
import { checkAwaited, type Driver, type Report } from '../core/fenced-sql.js';
import { GuardError } from '../core/guard-error.js';
import { showsReadOnly, showsStandby } from '../core/read-only.js';
import { withHandle } from '../core/revocable.js';
import type { Isolation } from '../core/sql.js';
import { borrow, watchUntilGivenBack } from './borrow.js';
import type { Statements } from './statements.js';
import {
  CONTENTION,
  type FencedTransaction,
  finishCall,
  finishError,
  LOCK_TIMEOUT,
  MultiStatementError,
  type PostgresConnection,
  type PostgresPool,
  type PostgresResult,
  startCall,
  TransactionHandle,
  withSetupAdvice,
} from './transaction.js';

/** The SQLSTATEs of contention, and the code by which Prisma's models report it. */
const RETRYABLE = [...CONTENTION, 'P2034'];

export function reportOf(result: PostgresResult | undefined): Report {
  return JSON.parse(String(result?.rows[0]?.['report'])) as Report;
}

/** A pooler hides a crash after the rollback, so the flush also checks that the raise still exists. */
const FLUSH = 'select fencing.flush() where fencing.highest($1) >= $2';

/** Makes an early raise durable after failed work, and returns whether it did. */
export async function flush(connection: PostgresConnection, { leases: [lease] }: FencedCall): Promise<boolean> {
  const result = await connection.query(FLUSH, [lease?.domain, String(lease?.token)]).catch(() => undefined);
  return result?.rows.length === 1;
}

function isContention(error: unknown, worked: Report | undefined): boolean {
  const codes = codesOf(error);
  return RETRYABLE.some((code) => codes.has(code)) || (worked === undefined && codes.has(LOCK_TIMEOUT));
}

export function poolDriver(pool: PostgresPool, isolation: Isolation): Driver<FencedTransaction> {
  return {
    source: pool,
    mayRepeat: (error, worked) => !(error instanceof MultiStatementError) && isContention(error, worked),
    async transaction(body, call) {
      const connection = await borrow(pool);
      const handle = new TransactionHandle(connection);
      const lost = (error: Error): void => {
        handle.failure ??= error;
      };
      const giveBack = watchUntilGivenBack(connection, lost);
      const state = { reusable: true, mustFlush: false, started: false };
      try {
        await body({
          handle,
          async start(limitMs, leases, raise) {
            const leaseLists = raise === undefined ? [leases] : [raise, leases];
            const starts = leaseLists.map((json) => `select ${startCall(limitMs, json)} as report`);
            const sql = `begin isolation level ${isolation}; ${starts.join('; commit and chain; ')}`;
            // The driver returns an array of results for a multi-statement query.
            const results = (await withSetupAdvice(connection.query(sql))) as unknown as readonly PostgresResult[];
            const report = reportOf(results.at(-1));
            state.started = true;
            if (raise === undefined) return report;
            state.mustFlush = report.status === 'ready';
            return { ...report, earlier: reportOf(results[1]).earlier ?? report.earlier };
          },
          async finish(report) {
            if (handle.fatal !== undefined) throw handle.fatal;
            checkAwaited(handle.pending);
            await connection.query(`select ${finishCall(report)}; commit`).catch((error: unknown) => {
              throw finishError(error, handle.failure);
            });
            return true;
          },
          cancel() {
            // A statement may still be running, and a rollback would queue behind it.
            state.reusable = false;
            return true;
          },
        });
      } catch (error) {
        if (state.reusable) await connection.query('rollback').catch(() => (state.reusable = false));
        if (state.reusable && state.mustFlush && (await flush(connection, call))) call.remember();
        // Under a shared lease, the guard itself has made the work read-only.
        const workFoundReadOnly = call.readOnly !== true && showsReadOnly(error, handle.failure);
        if (state.started ? workFoundReadOnly : showsStandby(error)) state.reusable = false;
        throw error;
      } finally {
        giveBack(state);
      }
    },
  };
}

/** Whether `pg` has given up on a statement at its `query_timeout`. A statement that was still queued is never sent. */
function isDriverTimeout(error: unknown): boolean {
  return mentions(error, 'Query read timeout');
}

/**
 * Aborts a failed transaction, and waits up to `limitMs` until its connection responds. The library's rollback would
 * time out behind a running statement, and the pool would then lend the connection with its transaction open.
 */
async function abort<Tx>(statements: Statements<Tx>, tx: Tx, limitMs: number): Promise<void> {
  const deadline = performance.now() + limitMs;
  let isBusy = true;
  while (isBusy && performance.now() < deadline) isBusy = await statements.fail(tx).then(() => false, isDriverTimeout);
}

export function adapterDriver<Tx>(
  adapter: TransactionAdapter<Tx>,
  statements: Statements<Tx>,
  { source, isolation }: { readonly source: object; readonly isolation: Isolation | undefined },
): Driver<Tx> {
  async function hasAborted(report: Report): Promise<boolean> {
    let status: unknown;
    try {
      await adapter.transaction(async (tx) => {
        status = await statements.statusOf(tx, report);
      });
    } catch {
      // The same hook may fail again, after the status has been read.
    }
    return status === 'aborted';
  }

  return {
    source,
    // The work or a hook of the library may have failed after a commit.
    mayRepeat: async (error, worked) => isContention(error, worked) && (!worked || (await hasAborted(worked))),
    transaction: (body) =>
      withHandle(adapter, async (tx, handle) => {
        let waitMs = 0;
        await body({
          handle,
          async start(limitMs, leases) {
            waitMs = limitMs;
            if (isolation !== undefined) await adapter.execute(tx, `set transaction isolation level ${isolation}`);
            return statements.start(tx, limitMs, leases).catch((error: unknown) => {
              // The guard has rejected the transaction itself. It may be the caller's, which must keep its locks.
              if (error instanceof GuardError) waitMs = 0;
              throw error;
            });
          },
          async finish(report) {
            checkAwaited(await handle.lateUsesAfter(() => statements.finish(tx, report)));
            return false;
          },
          // Another library may keep a way to send a statement past the handle. The server ends the transaction.
          cancel: () => ABANDONABLE.has(adapter),
        }).catch(async (error: unknown) => {
          await abort(statements, tx, waitMs);
          throw error;
        });
      }),
  };
}
