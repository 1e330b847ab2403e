/**
 * An election needs two syncs in a row, the candidate's and a voter's. On slow disks they outlast the election timeout,
 * and every new campaign cancels the last one. The timeout therefore doubles with each failed term, and stays long while
 * the disk is slow.
 */
import type { Raft } from './state.js';

/** A split vote costs a term on fast disks too, so this many terms keep the configured timeout. */
const FREE_TERMS = 2;
const MAX_FACTOR = 8;

/** Returns the factor, from 1 to {@link MAX_FACTOR}, by which this member stretches its election timeout. */
export function backoff({ timer }: Raft): number {
  return timer.terms <= FREE_TERMS ? 1 : Math.min(MAX_FACTOR, 2 ** (timer.terms - FREE_TERMS));
}

/** Ends the backoff if a leader is known, and two writes like the completed one fit into an election timeout. */
export function endBackoff({ timer, leader, ticks, options, persistence }: Raft): void {
  if (leader !== undefined && 2 * (ticks - persistence.submittedAt) < options.electionMinTicks) timer.terms = 0;
}
