/** The leader's inputs to the Raft core: client commands, internal commands and ReadIndex rounds. */
import type { AcquireCall } from '../../../base/api.js';
import { assert, violation } from '../../../base/assert.js';
import type { Domain } from '../../../base/ids.js';
import { ACQUIRE_FRACTION } from '../../../base/limits.js';
import { withOptions } from '../../../base/lease-options.js';
import type { AcquireCommand } from '../../lease/acquire.js';
import type { Command } from '../../lease/commands.js';
import { requestFootprint } from '../../lease/footprint.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect, Entry } from '../../raft/types.js';
import { uncommittedBytes } from '../../raft/view.js';
import { uncontradictedUnixMs } from '../revisions/clocks.js';
import { grantsBlocked } from '../revisions/state.js';
import type { Context, Leadership } from '../state.js';
import { countFreeing, freedBy } from '../waiters/skip.js';
import type { LeaderRequest, PendingEntry } from './state.js';

/** The commands that may precede a leader's first Advance. None of them can grant a lease. */
const BEFORE_ADVANCE: ReadonlySet<Command['type']> = new Set([
  'raiseVersion',
  'advance',
  'clearCheckpoint',
  'adoptAccess',
]);

/** The Raft core's `proposed` or `rejected` effect, or a rejection because the leader's first Advance is still missing. */
type Proposal = RaftEffect | { readonly type: 'rejected'; readonly reason: 'grantsBlocked' };

/** Proposes the command of `request`. */
export function tryPropose(
  context: Context,
  leadership: Leadership,
  command: Command,
  request: LeaderRequest,
): Proposal {
  if (grantsBlocked(leadership.revisions)) return { type: 'rejected', reason: 'grantsBlocked' };
  const payload = context.codec.encode(command);
  const uncommitted = uncommittedBytes(context.raft);
  if (command.type === 'acquire' && uncommitted > 0 && uncommitted + payload.length > acquireBytes(context)) {
    return { type: 'rejected', reason: 'uncommittedLimit' };
  }
  const effects = step(context.raft, { type: 'propose', payload, onlyInTerm: leadership.term });
  const [effect] = effects;
  assert(effects.length === 1 && effect !== undefined, 'a proposal has one immediate effect');
  if (effect.type === 'proposed') {
    request.proposed = request.awaitsEntry = true;
    const footprint = command.type === 'acquire' ? requestFootprint(command) : 0;
    const frees = freedBy(command);
    const at = context.time.nowMs;
    const { index, term } = effect;
    addPending(context, leadership, index, { term, command, at, request, resume: undefined, frees, footprint });
  }
  return effect;
}

/** The limit of uncommitted bytes for acquires. The remainder is reserved for commands that keep or end leases. */
export function acquireBytes({ options }: Context): number {
  return Math.ceil(options.maxUncommittedBytes * ACQUIRE_FRACTION);
}

/** Proposes the Acquire of a waiter's long poll. Returns false if the proposal was rejected. */
export function proposeAcquire(context: Context, leadership: Leadership, request: LeaderRequest): boolean {
  assert(request.call.type === 'acquire', () => `expected an acquire, got ${request.call.type}`);
  const command = acquireCommand(context, leadership, request, request.call);
  return tryPropose(context, leadership, command, request).type === 'proposed';
}

/** Builds the command for an acquire call, with the leader's current wall clock. */
export function acquireCommand(
  context: Context,
  leadership: Leadership,
  request: LeaderRequest,
  call: AcquireCall,
): AcquireCommand {
  const { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots, seenRevision } = call;
  const { principal } = request;
  return withOptions(
    {
      type: 'acquire',
      domain,
      requestId,
      holder,
      ttlMs,
      waitMs,
      metadata,
      coolDownMs,
      slots,
      seenRevision,
      // A new schedule begins after this time.
      atUnixMs: call.schedule === undefined ? context.time.unixMs : uncontradictedUnixMs(context, leadership),
      owner: ownerOf(request),
      principal: principal.name,
    },
    call,
  );
}

/** Returns the subject that the request's id is bound to, or '' if the client is not authenticated. */
export function ownerOf({ principal }: LeaderRequest): string {
  return principal.authenticated ? principal.name : '';
}

/**
 * Proposes an internal command and returns its index, or undefined if it was rejected. The command is appended only in
 * this leader's term and is never forwarded, so a deposed leader's decision cannot enter a later term.
 *
 * Load limits apply only if `exempt` is false. Rejecting a ClearCheckpoint under overload would stop renewals. `resume`
 * runs after the entry is applied. `frees` has one name for each domain or slot that it may free; see
 * `waiters/skip.ts`.
 */
export function proposeInternal(
  context: Context,
  leadership: Leadership,
  command: Command,
  more: { readonly resume?: () => void; readonly exempt?: boolean; readonly frees?: readonly Domain[] } = {},
): number | undefined {
  const { resume, exempt = true, frees = [] } = more;
  if (grantsBlocked(leadership.revisions) && !BEFORE_ADVANCE.has(command.type)) return undefined;
  const payload = context.codec.encode(command);
  const [effect] = step(context.raft, { type: 'propose', payload, onlyInTerm: leadership.term, exempt });
  if (effect?.type !== 'proposed') return undefined;
  const at = context.time.nowMs;
  const entry: PendingEntry = { term: effect.term, command, at, request: undefined, resume, frees, footprint: 0 };
  addPending(context, leadership, effect.index, entry);
  return effect.index;
}

function addPending(context: Context, leadership: Leadership, index: number, entry: PendingEntry): void {
  leadership.pending.set(index, entry);
  leadership.proposedFootprint += entry.footprint;
  context.meter?.proposed();
  countFreeing(leadership, entry.frees, 1);
}

/** Removes and returns the record of a committed entry, if this leader proposed it. */
export function takePending(leadership: Leadership | undefined, entry: Entry): PendingEntry | undefined {
  const pending = leadership?.pending.get(entry.index);
  if (leadership === undefined || pending === undefined) return undefined;
  if (pending.term !== entry.term)
    throw violation`entry ${entry.index} of term ${entry.term} was proposed in term ${pending.term}`;
  leadership.pending.delete(entry.index);
  leadership.proposedFootprint -= pending.footprint;
  if (pending.request !== undefined) pending.request.awaitsEntry = false;
  return pending;
}

/** Runs `resume` once a ReadIndex round sent after now is confirmed. It never runs if this node steps down first. */
export function afterRound(context: Context, leadership: Leadership, resume: () => void): void {
  const [effect] = step(context.raft, { type: 'confirm' });
  assert(
    effect?.type === 'pendingRound',
    () => `a ready leader asked for a ReadIndex round and got ${effect?.type ?? 'nothing'}`,
  );
  leadership.rounds.push({ round: effect.round, resume });
}

/** Resumes all callbacks that wait for the confirmed round or an earlier one. */
export function roundConfirmed(leadership: Leadership, round: number): void {
  let ready = 0;
  while ((leadership.rounds[ready]?.round ?? Infinity) <= round) ready++;
  for (const waiter of leadership.rounds.splice(0, ready)) waiter.resume();
}
