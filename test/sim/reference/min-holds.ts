/** The reference model of the time for which one process has known each lease with a minimum hold. */
import type { Command } from '../../../src/lease/commands.js';
import { leaseKey } from './leader-clock.js';
import type { LeaseModel } from './lease-model.js';

/** Checks the `heldMs` that a leader writes into a Release or an Expire. */
export class MinHolds {
  /** The time at which the process applied each grant with a minimum hold, by its token. */
  readonly #grants = new Map<number, number>();
  /** The time at which the process applied the first entry after its snapshot. The snapshot's leases count from it. */
  #firstEntryAt: number | undefined;

  /** Records the entry that `state` has just applied. */
  applied(state: LeaseModel, nowMs: number): void {
    this.#firstEntryAt ??= nowMs;
    for (const { token, minHoldMs } of state.granted) if (minHoldMs !== undefined) this.#grants.set(token, nowMs);
  }

  /** Forgets all entries, because a snapshot replaced the state. */
  clear(): void {
    this.#grants.clear();
    this.#firstEntryAt = undefined;
  }

  /** Checks a command that the process appended at `nowMs`. */
  proposed(command: Command, state: LeaseModel, nowMs: number, fail: (text: string) => void): void {
    if (command.type !== 'release' && command.type !== 'expire') return;
    for (const end of command.type === 'release' ? [command] : command.leases) {
      const lease = state.find(end);
      if (lease === undefined) continue;
      const since = this.#grants.get(lease.token) ?? this.#firstEntryAt ?? nowMs;
      const wanted = Math.min(lease.minHoldMs ?? 0, Math.floor(nowMs - since));
      const { heldMs = 0 } = end;
      if (heldMs !== wanted) fail(`says that ${leaseKey(lease)} was held for ${heldMs} ms, not ${wanted} ms`);
    }
  }
}
