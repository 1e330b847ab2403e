/**
 * An Expire that was decided on old knowledge gets into a leader's log (L1). No path of the product leads there: a leader's own
 * commands are never forwarded, and it answers no renewal while one is open. It is planted, so that the second defence, the
 * term and the version that apply compares, is tried too.
 */
import type { Command } from '../../../src/lease/commands.js';
import type { Lease } from '../../../src/lease/types.js';
import { step } from '../../../src/raft/raft.js';
import type { SimMember } from '../member.js';

/** No wall clock of a run reads this. */
const PLANTED_UNIX_MS = 1;

/** Appends an Expire of `seen` to the log of `leader`. Only where `turnMs` is 0: nothing may come between the entry and its write. */
export function plantExpiry(leader: SimMember, seen: readonly Lease[], of: 'this term' | 'the term before'): void {
  if (leader.replica === undefined) return;
  const { raft, codec } = leader.replica.context;
  const term = of === 'this term' ? raft.hard.term : raft.hard.term - 1;
  const leases = seen.map(({ domain, token, version }) => ({ domain, token, version, detached: [] }));
  if (leases.length > 0 && term > 0) {
    const payload = codec.encode({ type: 'expire', term, leases, atUnixMs: PLANTED_UNIX_MS });
    step(raft, { type: 'propose', payload, exempt: true });
  }
  leader.dispatch({ type: 'diskFree', bytes: leader.freeBytes });
}

/** Whether it is such a command, and so no decision of the leader in whose log it stands. */
export function isPlanted(command: Command): boolean {
  return command.type === 'expire' && command.atUnixMs === PLANTED_UNIX_MS;
}
