/**
 * An Expire of a deposed leader gets into the log of its successor (L1). No path of the product leads there, for a leader's
 * own commands are never forwarded; it is planted, so that the second defence, the term that apply compares, is tried too.
 */
import type { Command } from '../../src/lease/commands.js';
import { step } from '../../src/raft/raft.js';
import type { Context } from '../../src/replica/state.js';

/** No wall clock of a run reads this. */
const PLANTED_UNIX_MS = 1;

/** Appends to a leader's log an Expire of all its leases, of the term before; it leaves with the leader's next step. */
export function plantOldExpiry({ raft, lease, codec }: Readonly<Context>): void {
  const leases = [...lease.leases.values()].map(({ domain, token, version }) => ({
    domain,
    token,
    version,
    detached: [],
  }));
  if (leases.length === 0 || raft.hard.term === 1) return;
  const payload = codec.encode({ type: 'expire', term: raft.hard.term - 1, leases, atUnixMs: PLANTED_UNIX_MS });
  step(raft, { type: 'propose', payload, exempt: true });
}

/** Whether it is such a command, and so no decision of the leader in whose log it stands. */
export function isPlanted(command: Command): boolean {
  return command.type === 'expire' && command.atUnixMs === PLANTED_UNIX_MS;
}
