/** The statements with which the PostgreSQL guard enters, checks and abandons another library's transaction. */
import { codesOf } from '../../base/error-codes.js';
import { RECIPES, REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import type { Joiner } from '../core/advance.js';
import { rejectionIn, type Report } from '../core/fenced-sql.js';
import { GuardError } from '../core/guard-error.js';
import { isSavepoint, savepointError } from '../core/hazards.js';
import { DEFAULT_LIMIT_MS } from '../core/sql.js';
import {
  finishCall,
  finishError,
  LEFT_TRANSACTION,
  literal,
  openTransactionError,
  startCall,
  withSetupAdvice,
} from './transaction.js';

const TRANSACTION_ID = 'to_json(pg_current_xact_id()::text)';
/** The export fails in any savepoint. `advance_all` cannot use it, because it also forbids a prepared transaction. */
const TOP_LEVEL_ID = `(select ${TRANSACTION_ID} from pg_export_snapshot())`;
const ACTIVE_TRANSACTION = '25001';

/** Runs the guard's statements through an adapter's `execute`. */
export class Statements<Tx> implements Joiner<Tx> {
  readonly limitMs = DEFAULT_LIMIT_MS;
  readonly #adapter: Pick<TransactionAdapter<Tx>, 'execute'>;
  /** Whether the adapter has been seen to keep two statements in one transaction. */
  #verified = false;

  constructor(adapter: Pick<TransactionAdapter<Tx>, 'execute'>) {
    this.#adapter = adapter;
  }

  async start(tx: Tx, limitMs: number, leases: string): Promise<Report> {
    const outside = `the adapter's execute must run in the transaction: see ${RECIPES}`;
    // A transaction with an id has written, so the library has begun it inside another one, or has left that one open.
    const call = startCall(limitMs, leases);
    const ifNew = `case when pg_current_xact_id_if_assigned() is null then ${call} else 'null' end`;
    // The end of a savepoint commits nothing, so a test may run the guard inside its own transaction.
    const report = (await withSetupAdvice(this.#select(tx, isSavepoint(tx) ? call : ifNew)).catch((cause: unknown) => {
      throw codesOf(cause).has(LEFT_TRANSACTION) ? new TypeError(outside, { cause }) : cause;
    })) as Report | null;
    if (report === null) throw openTransactionError();
    if (!this.#verified) await this.#checkInside(tx, report, outside);
    this.#verified = true;
    return report;
  }

  async finish(tx: Tx, report: Report): Promise<void> {
    await this.#select(tx, finishCall(report)).catch((error: unknown) => {
      throw finishError(error);
    });
  }

  async join(tx: Tx, limitMs: number, leases: string): Promise<Report> {
    const call = `fencing.advance_all(${limitMs}, ${literal(leases)})`;
    const report = (await withSetupAdvice(this.#select(tx, call))) as Report;
    if (rejectionIn(report) !== undefined) return report;
    const outside = `advance needs the handle of an open transaction: see ${RECIPES}`;
    await this.#checkInside(tx, report, outside, TOP_LEVEL_ID).catch((cause: unknown) => {
      if (!codesOf(cause).has(ACTIVE_TRANSACTION)) throw cause;
      throw savepointError({ cause });
    });
    return report;
  }

  /** A failure alone would not do, because a rollback to a savepoint undoes it. */
  async abandon(tx: Tx): Promise<unknown> {
    await Promise.allSettled([this.#adapter.execute(tx, 'rollback and chain')]);
    return await this.fail(tx);
  }

  /** The statement fails, which aborts the transaction. */
  fail(tx: Tx): Promise<unknown> {
    return this.#select(tx, 'fencing.finish(null)');
  }

  /** Returns `committed` or `aborted` for a transaction that has ended, and another value if that is unknown. */
  statusOf(tx: Tx, { transaction }: Report): Promise<unknown> {
    return this.#select(tx, `to_json(pg_xact_status(${literal(transaction)}::xid8))`);
  }

  async #checkInside(tx: Tx, { transaction }: Report, problem: string, id = TRANSACTION_ID): Promise<void> {
    const found = await this.#select(tx, id);
    if (found !== transaction) throw new TypeError(problem);
  }

  /** Returns the value of an SQL expression whose text is JSON. */
  async #select(tx: Tx, json: string): Promise<unknown> {
    const result = await this.#adapter.execute(tx, `select '${REPORT_PREFIX}' || ${json}::text as report`);
    checkDriver(result);
    return reportIn(result);
  }
}

/**
 * Rejects postgres.js before version 4. After the server has ended a transaction, that driver sends the transaction's
 * next statement over a new connection. It commits there unfenced, or joins another transaction and passes its triggers.
 *
 * The driver does not tell its version. Its result does, even under Drizzle: version 4 made these properties accessors
 * of the class.
 */
function checkDriver(result: unknown): void {
  if (Array.isArray(result) && ['state', 'statement', 'columns'].every((name) => Object.hasOwn(result, name)))
    throw new GuardError(
      'UNSAFE_SETUP',
      'postgres.js 3 can send a statement outside its transaction, past the fence: run npm install postgres@4',
    );
}
