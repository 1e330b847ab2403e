/** The reference model of the times from which one process counts minimum holds, cool-downs and the grant freeze. */
import type { Command } from '../../../src/lease/commands.js';
import type { LeaseModel } from './lease-model.js';

/** A hold is identified by its domain and the revision that began it. */
export class HoldStarts {
  /** The time at which the process applied its first entry. */
  firstEntryAt = Infinity;
  readonly #starts = new Map<string, number>();

  /** Records the entry that `state` has just applied. The earliest start that the process has seen proof of counts. */
  applied(state: LeaseModel, nowMs: number): void {
    this.firstEntryAt = Math.min(this.firstEntryAt, nowMs);
    const note = (domain: string, since: number, heldMs = 0): void => {
      this.#starts.set(`${domain} ${since}`, Math.min(this.of(domain, since), nowMs - heldMs));
    };
    for (const { domain, since, heldMs } of state.closed.values()) note(domain, since, heldMs);
    for (const { domain, token, minHoldMs, heldMs } of state.live.values())
      if (minHoldMs !== undefined) note(domain, token, heldMs);
  }

  /** Returns the start of a hold, or Infinity for an unknown one. */
  of(domain: string, since: number): number {
    return this.#starts.get(`${domain} ${since}`) ?? Infinity;
  }

  /** Forgets all holds, because a snapshot replaced the state. */
  clear(): void {
    this.#starts.clear();
  }

  /** Checks the `heldMs` in a command that the process appended at `nowMs`. */
  proposed(command: Command, state: LeaseModel, nowMs: number, fail: (text: string) => void): void {
    const check = (domain: string, since: number, ms = 0, heldMs = 0): void => {
      const wanted = Math.max(0, Math.min(ms, Math.floor(nowMs - this.of(domain, since))));
      if (heldMs !== wanted) fail(`says that ${domain} was held for ${heldMs} ms since ${since}, not ${wanted} ms`);
    };
    if (command.type === 'checkpointHolds') {
      for (const { domain, since, heldMs } of command.holds)
        check(domain, since, state.closed.get(domain)?.ms ?? state.live.get(domain)?.minHoldMs, heldMs);
    }
    if (command.type !== 'release' && command.type !== 'expire') return;
    for (const end of command.type === 'release' ? [command] : command.leases) {
      const lease = state.find(end);
      if (lease !== undefined) check(lease.domain, lease.token, lease.minHoldMs, end.heldMs);
    }
  }
}
