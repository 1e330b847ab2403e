/**
 * The commands that record the leader's timers in the state: Checkpoint, ClearCheckpoint, CheckpointHolds, EndCoolDown
 * and EndFreeze. No clock is read here. A checkpoint is a duration that one leader measured for later leaders.
 */
import { appended } from '../../base/collections/short-list.js';
import type { Domain } from '../../base/ids.js';
import type { CommandOf } from './commands.js';
import { grantNextAll } from './grant-next.js';
import { coolDownOf, holdOf, liveLease } from './lookup.js';
import { endFreeze, open, setCheckpoint, setHeld } from './mutate.js';
import type { State } from './state.js';
import type { ApplyEffects } from './types.js';

/**
 * Records the remaining time of each listed lease that is live. No term check is needed: a Checkpoint of an earlier
 * leader either precedes the next leader's no-op in the log or is never committed.
 */
export function checkpoint(state: State, command: CommandOf<'checkpoint'>): void {
  for (const key of command.leases) {
    const lease = liveLease(state, key);
    if (lease !== undefined) setCheckpoint(state, lease, key.leftMs);
  }
}

/**
 * Clears the checkpoint of each listed lease that is live, whichever leader wrote it. The version rises even if no
 * checkpoint was set. A renewal waits for this entry, and an Expire decided before that renewal must not end the lease.
 */
export function clearCheckpoints(state: State, command: CommandOf<'clearCheckpoint'>): void {
  for (const key of command.leases) {
    const lease = liveLease(state, key);
    if (lease !== undefined) setCheckpoint(state, lease, undefined);
  }
}

/** Records the elapsed time of each listed hold that is still the domain's current one. */
export function checkpointHolds(state: State, command: CommandOf<'checkpointHolds'>): void {
  for (const { domain, since, heldMs } of command.holds)
    if (holdOf(state, domain)?.since === since) setHeld(state, domain, heldMs);
}

/**
 * Ends each listed cool-down that is still the domain's current one. Ignored unless the entry has the proposer's term.
 */
export function endCoolDown(
  state: State,
  command: CommandOf<'endCoolDown'>,
  term: number,
  effects: ApplyEffects,
): void {
  if (command.term !== term) return;
  const freed: Domain[] = [];
  for (const key of command.domains) {
    const coolDown = coolDownOf(state, key.domain);
    if (coolDown?.since !== key.since) continue;
    open(state, coolDown);
    effects.opened = appended(effects.opened, coolDown);
    freed.push(key.domain);
  }
  grantNextAll(state, freed, command.domains, command.atUnixMs, effects);
}

/**
 * Ends the grant freeze. Ignored unless the entry has the proposer's term. This entry grants nothing:
 * a waiter is granted by its next call, or by its open long poll.
 */
export function endGrantFreeze(state: State, command: CommandOf<'endFreeze'>, term: number): void {
  if (command.term === term && state.grantsFrozen) endFreeze(state);
}
