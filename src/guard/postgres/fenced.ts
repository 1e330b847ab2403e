/** The drivers of `fenced` for a `pg` pool and for another library. */
import { codesOf } from '../../base/error-codes.js';
import { ABANDONABLE, type TransactionAdapter } from '../core/adapter.js';
import type { FencedCall } from '../core/fenced.js';
import { checkAwaited, type Driver, type Report } from '../core/fenced-sql.js';
import { showsReadOnly, showsStandby } from '../core/read-only.js';
import { borrow, watchUntilGivenBack } from './borrow.js';
import { LOCK_TIMEOUT } from './enter.js';
import {
  CONTENTION,
  type FencedTransaction,
  IN_FAILED_TRANSACTION,
  literal,
  MultiStatementError,
  type PostgresConnection,
  type PostgresPool,
  type PostgresResult,
  TransactionHandle,
  withSetupAdvice,
  workContinuedError,
} from './transaction.js';

/** The SQLSTATEs of contention, and the code by which Prisma's models report it. */
const RETRYABLE = [...CONTENTION, 'P2034'];

const startCall = (limitMs: number, leases: string): string => `fencing.start(${limitMs}, ${literal(leases)})`;
const finishCall = ({ transaction }: Report): string => `fencing.finish(${literal(transaction)})`;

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

/** `swallowed` is the error that made the transaction fail, if it is known. */
function finishError(error: unknown, swallowed: unknown = error): unknown {
  return codesOf(error).has(IN_FAILED_TRANSACTION) ? workContinuedError(swallowed) : error;
}

export function poolDriver(pool: PostgresPool, isolation: string): Driver<FencedTransaction> {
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
          tx: handle.tx,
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
            handle.close();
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
        handle.close();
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

/** The statements that a guard runs through an adapter. */
export interface Statements<Tx> {
  /** Returns the value of an SQL expression of type `json`. */
  select(tx: Tx, json: string): Promise<unknown>;
  /** Returns `committed` or `aborted` for a transaction that has ended, and another value if that is unknown. */
  statusOf(xid: string): Promise<unknown>;
  /** Throws if the adapter does not keep its statements in the transaction `xid`. */
  verify(tx: Tx, xid: string): Promise<void>;
}

export function adapterDriver<Tx>(adapter: TransactionAdapter<Tx>, statements: Statements<Tx>): Driver<Tx> {
  return {
    source: adapter,
    // The work or a hook of the library may have failed after a commit.
    mayRepeat: async (error, worked) =>
      isContention(error, worked) && (!worked || (await statements.statusOf(worked.transaction)) === 'aborted'),
    transaction: (body) =>
      adapter.transaction((tx) =>
        body({
          tx,
          async start(limitMs, leases) {
            const report = (await withSetupAdvice(statements.select(tx, startCall(limitMs, leases)))) as Report;
            await statements.verify(tx, report.transaction);
            return report;
          },
          async finish(report) {
            await statements.select(tx, finishCall(report)).catch((error: unknown) => {
              throw finishError(error);
            });
            return false;
          },
          // If other work were abandoned, its next statement could run outside the transaction. The server ends that.
          cancel: () => ABANDONABLE.has(adapter),
        }),
      ),
  };
}
