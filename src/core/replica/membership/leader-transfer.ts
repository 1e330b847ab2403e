/** Leadership transfer, requested by an operator or started by a leader that is stopping. */
import { failure } from '../../../base/errors.js';
import type { NodeId } from '../../../base/ids.js';
import { step } from '../../raft/raft.js';
import type { Member } from '../../raft/types.js';
import { followers, leaderOf } from '../../raft/view.js';
import { checkpointBefore } from '../expiry/before-transfer.js';
import { isStopping } from '../health/state.js';
import { complete } from '../leader/respond.js';
import { countRequests, type LeaderRequest } from '../leader/state.js';
import { type Context, failed, type Leadership, log } from '../state.js';
import type { CallResult } from '../types.js';
import { currentConfiguration } from './current.js';
import type { TransferWaiter } from './state.js';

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
    complete(context, request, failed(failure('UNKNOWN_MEMBER', `no member is named ${to}`)));
    return;
  }
  if (to === options.self.node) {
    complete(context, request, transferredTo(context, options.self.node));
    return;
  }
  // The checkpoints take at most one election timeout, and the transfer and the election two more.
  context.membership.transfers.push({
    request,
    term: raft.hard.term,
    until: context.time.nowMs + 3 * options.electionMaxMs,
  });
  checkpointBefore(context, leadership, () => {
    if (!request.done) startTransfer(context, request, target);
  });
}

function startTransfer(context: Context, request: LeaderRequest, target: Member | undefined): void {
  const [effect] = step(context.raft, { type: 'transfer', to: target });
  if (effect?.type !== 'rejected') return;
  const notVoter = effect.reason === 'notVoter';
  const message = `leadership was not transferred: ${notVoter ? 'the target is not a voter, or there is no other voter' : effect.reason}`;
  const result = failed(failure(notVoter ? 'NOT_A_VOTER' : 'TRANSFER_FAILED', message, { outcome: 'not-done' }));
  endTransfers(context, (waiter) => waiter.request === request, result);
}

/** Completes the transfers that started before `term`, of which an entry was just applied. */
export function newLeaderApplied(context: Context, term: number): void {
  if (context.membership.transfers.length === 0) return;
  const leader = leaderOf(context.raft);
  if (leader === undefined) return;
  endTransfers(context, (waiter) => term > waiter.term, transferredTo(context, leader.node));
}

/** Fails the transfers of the current term after the Raft core aborted them. */
export function transferAborted(context: Context): void {
  // When a whole cluster stops, no member can take over. Members that keep running elect a leader without the transfer.
  const level = isStopping(context.health) ? 'info' : 'warn';
  log(context, level, 'leadership was not transferred within an election timeout');
  timeOutTransfers(context, (waiter) => waiter.term === context.raft.hard.term);
}

/** Fails the transfers that `ends` selects. */
export function timeOutTransfers(context: Context, ends: (waiter: TransferWaiter) => boolean): void {
  const message = 'the transfer timed out before an entry of a new leader was applied';
  endTransfers(context, ends, failed(failure('TRANSFER_FAILED', message)));
}

/** Starts a transfer to the most up-to-date voter, unless one is in progress. Calls `giveUp` if none is possible. */
export function transferBeforeStop(context: Context, leadership: Leadership, giveUp: () => void): void {
  checkpointBefore(context, leadership, () => {
    const [effect] = step(context.raft, { type: 'transfer', to: undefined });
    if (effect?.type !== 'rejected' || effect.reason === 'transferring') return;
    // The only voter of a cluster has no successor, and a node that has just lost leadership needs none.
    log(context, 'info', 'stopping without transferring leadership', { reason: effect.reason });
    giveUp();
  });
}

/**
 * Transfers leadership while a large fleet leaves this node. The voter with the fewest open calls has the most time to
 * lead, and has usually been restarted already. If the transfer fails, the shutdown makes another.
 */
export function resign(context: Context): void {
  const { leadership, raft } = context;
  if (leadership === undefined) return;
  checkpointBefore(context, leadership, () => {
    const able = followers(raft).filter(({ voter, active, diskLow }) => voter && active && !diskLow);
    const callsOf = ({ node }: Member): number => countRequests(leadership, node);
    const [to] = able.map(({ member }) => member).sort((a, b) => callsOf(a) - callsOf(b));
    step(raft, { type: 'transfer', to });
  });
}

function endTransfers(context: Context, ends: (waiter: TransferWaiter) => boolean, result: CallResult): void {
  const ended = context.membership.transfers.filter(ends);
  if (ended.length === 0) return;
  context.membership.transfers = context.membership.transfers.filter((waiter) => !ended.includes(waiter));
  for (const { request } of ended) complete(context, request, result);
}

function transferredTo(context: Context, leader: NodeId): CallResult {
  const revision = context.lease.revision;
  return { type: 'answer', answer: { type: 'transferLeadership', leader }, revision };
}
