/** The drivers of `fenced` for a `mysql2` pool and for another library. */
import { ABANDONABLE, type TransactionAdapter } from '../core/adapter.js';
import type { FencedCall } from '../core/fenced.js';
import { checkAwaited, type Driver, type Report } from '../core/fenced-sql.js';
import { showsReadOnly } from '../core/read-only.js';
import { withHandle } from '../core/revocable.js';
import type { Isolation } from '../core/sql.js';
import { commitError, hasCode, reportThrough, RETRYABLE } from './enter.js';
import { borrow, checkUnused } from './open-transaction.js';
import {
  type FencedTransaction,
  literal,
  type MysqlPool,
  rowsOf,
  TIMEOUTS,
  TransactionHandle,
  withSetupAdvice,
} from './transaction.js';

const ignore = (): undefined => undefined;

/** A pool may hand out a connection that an earlier call has closed, before it notices that. */
const CLOSED = ['PROTOCOL_CONNECTION_LOST', 'ECONNRESET', 'EPIPE', 1927];
const READ_ONLY_TRANSACTION = 1792;

/** The work never runs twice, because these servers cannot tell whether it has committed before a deadlock. */
function mayRepeat(error: unknown, worked: Report | undefined): boolean {
  if (worked !== undefined) return false;
  return hasCode(error, [...TIMEOUTS, ...RETRYABLE, ...CLOSED]) || String(error).includes('is in closed state');
}

/** Under a shared lease, the guard itself makes the transaction read-only, which is no reason to leave the connection. */
function mustDisconnect(error: unknown, call: FencedCall): boolean {
  const isOwnRule = call.readOnly === true && hasCode(error, [READ_ONLY_TRANSACTION]);
  return showsReadOnly(error) && !isOwnRule;
}

export function poolDriver(pool: MysqlPool, isolation: Isolation): Driver<FencedTransaction> {
  return {
    source: pool,
    mayRepeat,
    async transaction(body, call) {
      const connection = await borrow(pool);
      const handle = new TransactionHandle(connection);
      const state = { reusable: true };
      try {
        await body({
          handle,
          async start(limitMs, leases, raise) {
            const [row] = await rowsOf(
              connection,
              `call fencing_start(${limitMs}, ${literal(raise ?? leases)}, '${isolation}', false)`,
            );
            return JSON.parse(String(row?.['report'])) as Report;
          },
          async finish() {
            if (handle.failure !== undefined) throw handle.failure;
            checkAwaited(handle.pending);
            await rowsOf(connection, 'call fencing_leave(true)').catch(commitError);
            return true;
          },
          cancel({ cancel }) {
            state.reusable = false;
            // The server would finish a running write even without its client.
            rowsOf(pool, cancel).catch(ignore);
            return true;
          },
        });
      } catch (error) {
        if (state.reusable) await rowsOf(connection, 'call fencing_leave(false)').catch(() => (state.reusable = false));
        if (mustDisconnect(error, call)) state.reusable = false;
        throw error;
      } finally {
        if (state.reusable) connection.release();
        else connection.destroy();
      }
    },
  };
}

/** `mayBeNested` is false if the adapter is known to begin a top-level transaction. */
export function adapterDriver<Tx>(
  adapter: TransactionAdapter<Tx>,
  { isolation, mayBeNested }: { readonly isolation: Isolation | undefined; readonly mayBeNested: boolean },
): Driver<Tx> {
  const level = isolation === undefined ? 'null' : `'${isolation}'`;
  const execute = async (tx: Tx, sql: string): Promise<void> => {
    await adapter.execute(tx, sql);
  };
  const separately = async (sql: string): Promise<unknown> => adapter.transaction((tx) => execute(tx, sql));
  return {
    source: adapter,
    mayRepeat,
    transaction: (body, call) =>
      withHandle(adapter, async (tx, handle) => {
        if (mayBeNested) await checkUnused(adapter, tx);
        await body({
          handle,
          start: (limitMs, leases, raise) =>
            reportThrough(adapter, tx, `call fencing_start(${limitMs}, ${literal(raise ?? leases)}, ${level}, true)`),
          async finish({ status }) {
            if (status === 'ready') checkAwaited(await handle.lateUsesAfter(() => execute(tx, 'do 0')));
            // If the library committed later, a holder that paused in between would lock the fence without a limit.
            await withSetupAdvice(execute(tx, 'call fencing_seal(true)')).catch(commitError);
            return true;
          },
          cancel({ cancel }) {
            // This connection may be in a long write, and the pool may have no other.
            execute(tx, cancel).catch(ignore);
            separately(cancel).catch(ignore);
            return ABANDONABLE.has(adapter);
          },
        }).catch(async (error: unknown) => {
          // If this fails, the connection is lost or the library's rollback closes it.
          await execute(tx, 'call fencing_leave(false)').catch(ignore);
          // An adapter cannot close its connection, so the server does that, as it does at the limit.
          if (mustDisconnect(error, call)) await execute(tx, 'kill connection_id()').catch(ignore);
          throw error;
        });
      }),
  };
}
