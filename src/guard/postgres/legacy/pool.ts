/** The deprecated `run` and `open` for a `pg` pool. */
import type { TransactionFence, TransactionTenure, TransactionWork } from '../../core/adapter.js';
import { leasesOf } from '../../core/fence.js';
import { openHandle, RUN } from '../../core/legacy/open.js';
import type { Observe } from '../../core/observer.js';
import { withRetries } from '../../core/retry.js';
import type { LeaseInput, Outcome } from '../../core/types.js';
import { runAttempt } from '../attempt.js';
import type { FencedTransaction, PostgresPool } from '../transaction.js';

export function legacyCalls(
  pool: PostgresPool,
  { limitMs, isolation }: { readonly limitMs: number; readonly isolation: string },
  observe: Observe,
): Pick<TransactionFence<FencedTransaction>, 'run' | 'open'> {
  const run = async <T>(
    given: LeaseInput | readonly LeaseInput[],
    work: TransactionWork<FencedTransaction, T>,
    { reached } = RUN,
  ): Promise<Outcome<T>> => {
    const leases = leasesOf(given);
    return observe(leases, await withRetries(() => runAttempt(pool, { leases, limitMs, isolation, reached }, work)));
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
