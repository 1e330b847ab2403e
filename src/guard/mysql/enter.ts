/** Calls the procedures that begin and end a guarded transaction through another library, and reads their errors. */
import { codesOf } from '../../base/error-codes.js';
import { RECIPES, REPORT_PREFIX, reportIn, type TransactionAdapter } from '../core/adapter.js';
import type { Joiner } from '../core/advance.js';
import type { Report } from '../core/fenced-sql.js';
import { GuardError } from '../core/guard-error.js';
import { CONTENTION, DOES_NOT_EXIST, literal, withSetupAdvice } from './transaction.js';

/** The lowest `limitMs`. The server counts idle time in whole seconds, and the work needs some time as well. */
export const MIN_LIMIT_MS = 2_000;

/** The error numbers of contention, and the code by which Prisma's models report a deadlock. */
export const RETRYABLE = [...CONTENTION, 'P2034'];
/** The SQLSTATE of a call outside a transaction. */
const NO_TRANSACTION = 'FT006';

const ENDED_EARLY =
  'the transaction ended during the guarded work. Either the server rolled it back and nothing was written, or a ' +
  'statement such as DDL committed some of the writes. Check the data before you retry';

type Executor<Tx> = Pick<TransactionAdapter<Tx>, 'execute'>;

/** Calls a procedure in a library's transaction, and returns the result that it has stored in `@fencing_report`. */
export async function reportThrough<Tx>(adapter: Executor<Tx>, tx: Tx, call: string): Promise<Report> {
  try {
    await withSetupAdvice(adapter.execute(tx, call));
  } catch (cause) {
    if (!hasCode(cause, [NO_TRANSACTION])) throw cause;
    const message = `the guard's statements must run on the handle of an open transaction, not on the pool: see ${RECIPES}`;
    throw new TypeError(message, { cause });
  }
  // Without the cast, the binary collation of JSON makes some drivers return bytes.
  const select = `select cast(concat('${REPORT_PREFIX}', @fencing_report) as char) as report`;
  return reportIn(await adapter.execute(tx, select)) as Report;
}

export function joinerOf<Tx>(adapter: Executor<Tx>): Joiner<Tx> {
  return {
    // These libraries can set an isolation level for one transaction, so that of the session proves nothing.
    join: (tx, limitMs, leases) =>
      reportThrough(adapter, tx, `call fencing_advance_all(${limitMs}, ${literal(leases)}, false)`),
    abandon: async (tx) => adapter.execute(tx, 'call fencing_seal(false)'),
    abandonsRejected: true,
  };
}

/** Throws the error of a commit, and explains a missing savepoint. */
export function commitError(cause: unknown): never {
  throw hasCode(cause, [DOES_NOT_EXIST]) ? new GuardError('LEFT_TRANSACTION', ENDED_EARLY, { cause }) : cause;
}

export function hasCode(error: unknown, wanted: readonly (number | string)[]): boolean {
  const codes = codesOf(error);
  return wanted.some((code) => codes.has(String(code)));
}
