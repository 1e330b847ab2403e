/** Proposes client commands and internal commands at the leader. */
import type { AcquireCall } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import type { Domain } from '../../base/ids.js';
import { ACQUIRE_SHARE } from '../../base/limits.js';
import { withMinHold } from '../../base/min-hold.js';
import type { AcquireCommand } from '../../lease/acquire.js';
import type { Command } from '../../lease/commands.js';
import { requestFootprint } from '../../lease/footprint.js';
import { step } from '../../raft/raft.js';
import type { Effect as RaftEffect } from '../../raft/types.js';
import { uncommittedBytes } from '../../raft/view.js';
import type { Context, Leadership, PendingEntry, LeaderRequest } from '../state.js';
import { countFreeing, freedBy } from '../waiters/skip.js';

/** The commands that may precede a leader's first Advance. None of them can grant a lease. */
const BEFORE_ADVANCE: ReadonlySet<Command['type']> = new Set(['raiseVersion', 'advance', 'clearCheckpoint']);

/** The Raft core's `proposed` or `rejected` effect, or a rejection because the leader's first Advance is still missing. */
export type Proposal = RaftEffect | { readonly type: 'rejected'; readonly reason: 'grantsBlocked' };

/** Proposes the command of `request`. */
export function tryPropose(
  context: Context,
  leadership: Leadership,
  command: Command,
  request: LeaderRequest,
): Proposal {
  if (leadership.revisions.grantsBlocked) return { type: 'rejected', reason: 'grantsBlocked' };
  const payload = context.codec.encode(command);
  const uncommitted = uncommittedBytes(context.raft);
  if (command.type === 'acquire' && uncommitted > 0 && uncommitted + payload.length > acquireBytes(context)) {
    return { type: 'rejected', reason: 'uncommittedLimit' };
  }
  const effects = step(context.raft, { type: 'propose', payload, onlyInTerm: leadership.term });
  const [effect] = effects;
  assert(effects.length === 1 && effect !== undefined, 'a proposal has one immediate effect');
  if (effect.type === 'proposed') {
    request.proposed = true;
    const footprint = command.type === 'acquire' ? requestFootprint(command) : 0;
    leadership.proposedFootprint += footprint;
    const frees = freedBy(command);
    const at = context.time.nowMs;
    const { index, term } = effect;
    leadership.pending.set(index, { term, command, at, request, resume: undefined, frees, footprint });
    context.meter?.proposed();
    countFreeing(leadership, frees, 1);
  }
  return effect;
}

/** The limit of uncommitted bytes for acquires. The remainder is reserved for commands that keep or end leases. */
export function acquireBytes({ options }: Context): number {
  return Math.ceil(options.maxUncommittedBytes * ACQUIRE_SHARE);
}

/** Proposes the Acquire of a waiter's long poll. Returns false if the proposal was rejected. */
export function proposeAcquire(context: Context, leadership: Leadership, request: LeaderRequest): boolean {
  assert(request.call.type === 'acquire', () => `expected an acquire, got ${request.call.type}`);
  const command = acquireCommand(context, request, request.call);
  return tryPropose(context, leadership, command, request).type === 'proposed';
}

/** Builds the command for an acquire call, with the leader's current wall clock. */
export function acquireCommand(context: Context, request: LeaderRequest, call: AcquireCall): AcquireCommand {
  const { domain, requestId, holder, ttlMs, waitMs, metadata, coolDownMs, slots, seenRevision } = call;
  const { principal } = request;
  return withMinHold(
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
      atUnixMs: context.time.unixMs,
      owner: ownerOf(request),
      principal: principal.name,
    },
    call.minHoldMs,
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
  if (leadership.revisions.grantsBlocked && !BEFORE_ADVANCE.has(command.type)) return undefined;
  const payload = context.codec.encode(command);
  const [effect] = step(context.raft, { type: 'propose', payload, onlyInTerm: leadership.term, exempt });
  if (effect?.type !== 'proposed') return undefined;
  const at = context.time.nowMs;
  const entry: PendingEntry = { term: effect.term, command, at, request: undefined, resume, frees, footprint: 0 };
  leadership.pending.set(effect.index, entry);
  context.meter?.proposed();
  countFreeing(leadership, frees, 1);
  return effect.index;
}
