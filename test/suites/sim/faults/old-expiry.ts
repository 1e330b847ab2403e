/**
 * Plants an outdated Expire command in a leader's log. The production code cannot produce one: a leader's own commands
 * are never forwarded, and it acknowledges no renewal while an Expire is in flight. The planted command tests the
 * second line of defence, which compares the term and the lease version when the entry is applied.
 */
import type { Lease } from '../../../../src/core/lease/types.js';
import { step } from '../../../../src/core/raft/raft.js';
import type { SimMember } from '../member.js';

/**
 * Appends an Expire for the leases in `seen` to the leader's log. Use it only if `turnMs` is 0, because nothing may
 * happen between the append and its write.
 */
export function plantExpiry(leader: SimMember, seen: readonly Lease[], of: 'this term' | 'the term before'): void {
  if (leader.replica === undefined) return;
  const { raft, codec } = leader.replica.context;
  const term = of === 'this term' ? raft.hard.term : raft.hard.term - 1;
  const leases = seen.map(({ domain, token, version }) => ({ domain, token, version, skippedWaiters: [] }));
  if (leases.length > 0 && term > 0) {
    const payload = codec.encode({ type: 'expire', term, leases, atUnixMs: Math.floor(leader.machine.wallMs) });
    step(raft, { type: 'propose', payload, exempt: true });
  }
  leader.dispatch({ type: 'diskFree', bytes: leader.freeBytes });
}
