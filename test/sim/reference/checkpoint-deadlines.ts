/** The reference model of the deadlines that one process derives from the entries that it applies. */
import type { Command } from '../../../src/lease/commands.js';
import { HoldStarts } from './hold-starts.js';
import { leaseKey } from './leader-clock.js';
import type { LeaseModel } from './lease-model.js';
import type { Live } from './lease-state.js';

/** Remembers every Checkpoint with the time at which the process applied it. */
export class CheckpointDeadlines {
  readonly holds = new HoldStarts();
  readonly #byLease = new Map<string, readonly { readonly index: number; readonly deadline: number }[]>();

  /** Records the entry that `state` has just applied. */
  applied(state: LeaseModel, command: Command | undefined, nowMs: number): void {
    this.holds.applied(state, nowMs);
    if (command?.type !== 'checkpoint') return;
    for (const lease of command.leases) {
      const known = this.#byLease.get(leaseKey(lease)) ?? [];
      this.#byLease.set(leaseKey(lease), [...known, { index: state.index, deadline: nowMs + lease.leftMs }]);
    }
  }

  /** Forgets all entries, because a snapshot replaced the state. */
  clear(): void {
    this.#byLease.clear();
    this.holds.clear();
  }

  /** Returns the earliest deadline since the lease's last ClearCheckpoint, or undefined if there is none. */
  of(lease: Live): number | undefined {
    const open = this.#byLease.get(leaseKey(lease))?.filter(({ index }) => index > (lease.cleared?.index ?? 0)) ?? [];
    return open.length === 0 ? undefined : Math.min(...open.map(({ deadline }) => deadline));
  }
}
