/** The steps of `advance`, as "Joining a transaction" in `docs/internals/fenced.md` specifies them. */
import type { FencedCall, FencedCalls } from './fenced.js';
import { checkFences, leasesJson, rejectionIn, type Report } from './fenced-sql.js';
import { GuardError } from './guard-error.js';
import { checkNoHazard, isSavepoint, savepointError } from './hazards.js';
import { observerOf } from './observer.js';
import { FenceError } from './sql-errors.js';
import { limitOf, type SqlOptions } from './sql.js';
import type { LeaseInput } from './types.js';

/** The part of `advance` that depends on the server. */
export interface Joiner<Tx> {
  /** The limit of a joined transaction without the option `limitMs`. Default: that of `fenced`. */
  readonly limitMs?: number;
  /** Calls `advance_all`. Throws a TypeError if `tx` is not in a transaction. */
  join(tx: Tx, limitMs: number, leases: string): Promise<Report>;
  /** Makes sure that nothing of the transaction can commit. */
  abandon(tx: Tx): Promise<unknown>;
  /** Whether `advance_all` itself abandons a transaction that it rejects. */
  readonly abandonsRejected?: true;
}

/** The transactions that have raised a fence. Their own further calls find that raise before it is committed. */
const raisers = new WeakSet();

/** Returns a guard's `advance`. The guard has validated the options. */
export function advanceSql<Tx>(
  joiner: Joiner<Tx>,
  options: SqlOptions,
  calls: FencedCalls,
): (tx: Tx, given: LeaseInput | readonly LeaseInput[]) => Promise<void> {
  const observe = observerOf(options);

  function accept(tx: object, call: FencedCall, report: Report): void {
    if (report.status === 'unsafe') throw new GuardError('UNSAFE_USE', report.message);
    const rejection = rejectionIn(report);
    if (rejection !== undefined) throw new FenceError(observe(call.leases, rejection));
    checkFences(call, report);
    observe(call.leases, { status: 'applied', value: undefined, earlierIncarnation: report.earlier ?? undefined });
    // A raise is lost if the caller rolls back, and no hook tells the guard whether it does.
    if (report.status === 'raised') raisers.add(tx);
    else if (!raisers.has(tx)) call.remember();
  }

  return async (tx, given) => {
    let call: FencedCall | undefined;
    let isAbandoned = false;
    try {
      call = calls.begin(given);
      checkNoHazard(tx);
      // MySQL and MariaDB cannot tell that themselves.
      if (isSavepoint(tx)) throw savepointError();
      const limitMs = options.limitMs ?? joiner.limitMs ?? limitOf(options, call);
      const report = await joiner.join(tx, limitMs, leasesJson(call.leases));
      isAbandoned = joiner.abandonsRejected === true && !['ready', 'raised'].includes(report.status);
      accept(Object(tx) as object, call, report);
    } catch (error) {
      // A caller that catches the error must not be able to write. Outside a transaction, there is nothing to abandon.
      const isOutside = call !== undefined && error instanceof TypeError;
      if (!isOutside && !isAbandoned) await joiner.abandon(tx).catch(() => undefined);
      throw error;
    }
  };
}
