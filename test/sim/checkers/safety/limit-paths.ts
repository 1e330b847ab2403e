/** Coverage counters for the effects of changed limits, taken from the reference model. */
import type { Command } from '../../../../src/lease/commands.js';
import type { StateLimits } from '../../../../src/lease/types.js';
import type { Coverage } from '../../coverage.js';
import type { LeaseModel, Outcome } from '../../reference/lease-model.js';

/** Counts an applied `command`, given its `outcome` and the resulting `state`. `first` holds the initial limits. */
export function countLimits(
  command: Command,
  state: LeaseModel,
  outcome: Outcome,
  first: StateLimits,
  coverage: Coverage,
): void {
  if (command.type === 'limits') {
    coverage.count('limits changed');
    const names = new Set(state.waiting.map(({ domain }) => domain));
    const over = [...names].some((name) => state.queueOf(name).length > state.limits.queue);
    if (over) coverage.count('queue longer than a lowered limit');
    return;
  }
  if (state.limits === first || !isRejected(outcome)) return;
  // A rejected command leaves the state unchanged, so it can be retried on a copy under the initial limits.
  const before = state.copy();
  before.limits = first;
  if (!isRejected(before.apply(0, command))) coverage.count('refused by a changed limit');
}

function isRejected(outcome: Outcome): boolean {
  return outcome.type === 'overQuota' || (outcome.type === 'notGranted' && outcome.reason === 'queue_full');
}
