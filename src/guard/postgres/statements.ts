/** The statements with which the PostgreSQL guard enters and checks another library's transaction. */
import { codesOf } from '../../base/error-codes.js';
import { RECIPES, REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import type { Applied, FencedLease, Rejected, Stale } from '../core/types.js';
import { earlierIncarnationOf, enterCall, type EnterResult, leaseArguments, rejectionOf } from './enter.js';
import type { Statements } from './fenced.js';
import { IN_FAILED_TRANSACTION, literal, withSetupAdvice, workContinuedError } from './transaction.js';

/** The result of the guard's first statement in a transaction. */
interface Entry {
  /** Whether the transaction's reads see every commit of earlier holders. */
  readonly current: boolean;
  /** One result for each lease. */
  readonly results: readonly EnterResult[];
  /** The transaction id. */
  readonly xid: string;
}

/** Runs the guard's statements through an adapter. */
export class Transactions<Tx> implements Statements<Tx> {
  readonly #adapter: TransactionAdapter<Tx>;
  readonly #limitMs: number;
  /** Whether the adapter has been seen to keep two statements in one transaction. */
  #verified = false;

  constructor(adapter: TransactionAdapter<Tx>, limitMs: number) {
    this.#adapter = adapter;
    this.#limitMs = limitMs;
  }

  /** Fences the caller's transaction. If a lease is not accepted, the server also aborts that transaction. */
  async advance(tx: Tx, leases: readonly FencedLease[]): Promise<Applied<undefined> | Stale | Rejected> {
    const entry = await this.#enter(tx, leases);
    const rejection = rejectionOf(entry.results);
    if (rejection !== undefined) {
      // A caller that catches the error must not be able to write. This statement fails, which aborts the transaction.
      const calls = leases.map((lease) => `fencing.advance(${leaseArguments(lease)})`);
      await this.select(tx, jsonArray(calls)).catch(() => undefined);
      return rejection;
    }
    await this.#checkInside(tx, entry, `advance needs the handle of an open transaction: see ${RECIPES}`);
    if (!entry.current) {
      throw new Error(
        "this transaction's snapshot may miss the last writes of the previous holder. At repeatable read and " +
          'serializable, call fenced with the lease and empty work before the transaction begins',
      );
    }
    return { status: 'applied', value: undefined, earlierIncarnation: earlierIncarnationOf(entry.results) };
  }

  async #enter(tx: Tx, leases: readonly FencedLease[]): Promise<Entry> {
    // At the stricter levels the snapshot is taken before the wait for the fence. It has all commits of earlier holders
    // only if it already contains the raise.
    const raised = leases.map(({ domain, token }) => `fencing.highest(${literal(domain)}) = ${token}`).join(' and ');
    const current = `current_setting('transaction_isolation') = 'read committed' or coalesce(${raised}, false)`;
    const results = jsonArray(leases.map((lease) => enterCall(lease, this.#limitMs)));
    const entry = `json_build_object('current', ${current}, 'results', ${results}, 'xid', pg_current_xact_id()::text)`;
    return (await withSetupAdvice(this.select(tx, entry))) as Entry;
  }

  async verify(tx: Tx, xid: string): Promise<void> {
    if (this.#verified) return;
    await this.#checkInside(tx, { xid }, `the adapter's execute must run in the transaction: see ${RECIPES}`);
    this.#verified = true;
  }

  async statusOf(xid: string): Promise<unknown> {
    let status: unknown;
    try {
      await this.#adapter.transaction(async (tx) => {
        status = await this.select(tx, `to_json(pg_xact_status(${literal(xid)}::xid8))`);
      });
    } catch {
      // The same hook may fail again, after the status has been read.
    }
    return status;
  }

  /** Throws unless `tx` is still in the transaction of `entry`, and that transaction can commit. */
  async #checkInside(tx: Tx, { xid }: Pick<Entry, 'xid'>, problem: string): Promise<void> {
    const found = await this.select(tx, 'to_json(pg_current_xact_id()::text)').catch((error: unknown) => {
      throw codesOf(error).has(IN_FAILED_TRANSACTION) ? workContinuedError(error) : error;
    });
    if (found !== xid) throw new TypeError(problem);
  }

  async select(tx: Tx, json: string): Promise<unknown> {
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
    throw new TypeError(
      'postgres.js 3 can send a statement outside its transaction, past the fence: run npm install postgres@4',
    );
}

/** Returns the SQL for a JSON array. `json_build_array` would not do, because a function takes at most 100 arguments. */
function jsonArray(expressions: readonly string[]): string {
  return `to_json(array[${expressions.join(', ')}])`;
}
