/** Leadership transfer, requested by an operator or started by a leader that is stopping. */
import { assert } from '../../base/assert.js';
import { failure } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import { step } from '../../raft/raft.js';
import type { Member } from '../../raft/types.js';
import { leaderOf } from '../../raft/view.js';
import { checkpointBefore } from '../expiry/before-transfer.js';
import { type Context, failed, type Leadership, log, type LeaderRequest, type TransferWaiter } from '../state.js';
import { currentConfiguration } from './current.js';

/** Starts a transfer. {@link newLeaderApplied} responds once this node applies an entry of the new leader. */
export function transferTo(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  to: NodeId | undefined,
): void {
  const { options, raft } = context;
  const { voters, learners } = currentConfiguration(context);
  const target: Member | undefined = [...voters, ...learners].find((member) => member.node === to);
  if (to !== undefined && target === undefined) {
    finishTransfer(context, request, failed(failure('UNKNOWN_MEMBER', `no member is named ${to}`)));
    return;
  }
  if (to === options.self.node) {
    finishTransfer(context, request, transferredTo(context, options.self.node));
    return;
  }
  // The checkpoints take at most one election timeout, and the transfer and the election two more.
  context.transfers.push({ request, term: raft.hard.term, until: context.time.nowMs + 3 * options.electionMaxMs });
  checkpointBefore(context, leadership, () => {
    if (!request.done) startTransfer(context, request, target);
  });
}

function startTransfer(context: Context, request: LeaderRequest, target: Member | undefined): void {
  const [effect] = step(context.raft, { type: 'transfer', to: target });
  if (effect?.type !== 'rejected') return;
  const notVoter = effect.reason === 'notVoter';
  const message = `leadership was not transferred: ${notVoter ? 'the target is not a voter, or there is no other voter' : effect.reason}`;
  endTransfers(
    context,
    (waiter) => waiter.request === request,
    () => failed(failure(notVoter ? 'NOT_A_VOTER' : 'TRANSFER_FAILED', message, { outcome: 'not-done' })),
  );
}

/** Completes the transfers that started before `term`, of which an entry was just applied. */
export function newLeaderApplied(context: Context, term: number): void {
  if (context.transfers.length === 0) return;
  const leader = leaderOf(context.raft);
  if (leader === undefined) return;
  endTransfers(
    context,
    (waiter) => term > waiter.term,
    () => transferredTo(context, leader.node),
  );
}

/** Fails the transfers of the current term after the Raft core aborted them. */
export function transferAborted(context: Context): void {
  // When a whole cluster stops, no member can take over. Members that keep running elect a leader without the transfer.
  const level = context.stopping === undefined ? 'warn' : 'info';
  log(context, level, 'leadership was not transferred within an election timeout');
  endTransfers(context, (waiter) => waiter.term === context.raft.hard.term, timedOut);
}

/** Fails the transfers that have timed out. Called at each tick. */
export function scanTransfers(context: Context): void {
  endTransfers(context, (waiter) => waiter.until <= context.time.nowMs, timedOut);
}

/** Starts a transfer to the most up-to-date voter, unless one is in progress. The node stops without it if none is possible. */
export function transferBeforeStop(context: Context, leadership: Leadership): void {
  checkpointBefore(context, leadership, () => {
    const [effect] = step(context.raft, { type: 'transfer', to: undefined });
    if (effect?.type !== 'rejected' || effect.reason === 'transferring') return;
    // The only voter of a cluster has no successor, and a node that has just lost leadership needs none.
    log(context, 'info', 'stopping without transferring leadership', { reason: effect.reason });
    if (context.stopping !== undefined) context.stopping.transferring = false;
  });
}

function endTransfers(
  context: Context,
  ends: (waiter: TransferWaiter) => boolean,
  result: () => Parameters<typeof finishTransfer>[2],
): void {
  const ended = context.transfers.filter(ends);
  if (ended.length === 0) return;
  context.transfers = context.transfers.filter((waiter) => !ended.includes(waiter));
  for (const { request } of ended) finishTransfer(context, request, result());
}

function timedOut(): ReturnType<typeof failed> {
  return failed(failure('TRANSFER_FAILED', 'the transfer timed out before an entry of a new leader was applied'));
}

function transferredTo(context: Context, leader: NodeId): Context['completed'][number]['result'] {
  const revision = context.lease.revision;
  return { type: 'answer', answer: { type: 'transferLeadership', leader }, revision };
}

function finishTransfer(
  context: Context,
  request: LeaderRequest,
  result: Context['completed'][number]['result'],
): void {
  assert(request.call.type === 'transferLeadership', () => `expected a leadership transfer, got ${request.call.type}`);
  if (request.done) return;
  request.done = true;
  context.leadership?.requests.delete(request.origin);
  context.completed.push({ request, result });
}
