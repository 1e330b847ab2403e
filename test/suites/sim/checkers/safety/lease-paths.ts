/** Coverage counters for waiters, cool-downs, semaphores, shares and limits, taken from the reference model. */
import type { Command } from '../../../../../src/core/lease/commands.js';
import type { Result, StateLimits } from '../../../../../src/core/lease/types.js';
import { inOrder } from '../../../../core/lease/kit.js';
import { LeaseModel } from '../../../../core/lease/model.js';
import type { Coverage } from '../../coverage.js';

/** Counts an applied `command`, given its `result` and the resulting `state`. `first` holds the initial limits. */
export function countLeasePaths(
  command: Command,
  result: Result,
  state: LeaseModel,
  first: StateLimits,
  coverage: Coverage,
): void {
  countWaiting(command, state, coverage);
  countReaders(command, state, coverage);
  if (command.type === 'changeSemaphore' && result.type === 'semaphoreChanged')
    coverage.count(`semaphore ${command.action}: ${result.outcome}`);
  if (state.replaced !== undefined) coverage.count('semaphore forgotten');
  if (command.type === 'limits') {
    coverage.count('limits changed');
    const over = state.waiters.some(({ domain }) => state.queue(domain).length > state.limits.queue);
    if (over) coverage.count('queue longer than a lowered limit');
  }
  if (state.limits === first || !exceedsLimit(result)) return;
  // A rejected command leaves the state unchanged, so it can be retried on a copy under the initial limits.
  const copy = Object.assign(new LeaseModel(state), inOrder(state), { limits: first });
  if (!exceedsLimit(copy.apply(0, command))) coverage.count('refused by a changed limit');
}

function exceedsLimit(result: Result): boolean {
  return result.type === 'overQuota' || (result.type === 'notGranted' && result.reason === 'queue_full');
}

function countReaders({ type }: Command, state: LeaseModel, coverage: Coverage): void {
  const { granted, left, queued, endedShares } = state;
  const shares = granted.filter(({ shared }) => shared);
  if (shares.some(({ token, sharedToken }) => token !== sharedToken))
    coverage.count(type === 'acquire' && left.length > 0 ? 'waiting reader joined by its own call' : 'reader joined');
  if (shares.length > 1) coverage.count('readers granted together');
  if (queued?.shared && state.shares(queued.domain).length > 0) coverage.count('reader queued behind a writer');
  if (endedShares.length === 0) return;
  if (granted.length > shares.length) coverage.count('handoff from readers to a writer');
  if (type === 'expire') coverage.count('share expired');
}

function countWaiting(command: Command, state: LeaseModel, coverage: Coverage): void {
  const { granted, left, waiters, queued, ended, revision } = state;
  for (const { requestId, domain, shared } of granted) {
    if (domain.includes('#') && !shared) coverage.count('slot granted');
    const waiter = left.find((each) => each.requestId === requestId);
    if (waiter === undefined) continue;
    coverage.count(command.type === 'acquire' ? 'free domain granted to a waiter' : `handed over by ${command.type}`);
    const passed = waiters.some((each) => each.domain === waiter.domain && each.queuedAt < waiter.queuedAt);
    if (passed) coverage.count('waiter passed over');
  }
  if (granted.length > 1) coverage.count('many grants in one entry');
  if (queued !== undefined) {
    coverage.count('waiter queued');
    if (state.queue(queued.domain).length > 2) coverage.count('queue of three');
  }
  for (const { reason, token } of ended) {
    if (reason !== 'left_queue') continue;
    coverage.count(token === undefined ? 'wait ended' : 'wait ended behind a grant');
  }
  for (const { since } of state.coolDowns) if (since === revision) coverage.count('domain closed');
  if (command.type === 'endCoolDown') coverage.count('domain opened', command.domains.length);
}
