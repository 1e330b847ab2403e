/** The reference model of one leader's cool-down timers. */
import type { Command } from '../../../src/lease/commands.js';
import type { HoldStarts } from './hold-starts.js';
import type { LeaseModel } from './lease-model.js';

/** Tolerance for floating-point rounding. */
const EPSILON_MS = 1e-6;
/** Milliseconds that a leader may be late: it checks its timers only at ticks, and retries a rejected proposal. */
const LATE_MS = 60;

interface CoolDownTimer {
  readonly since: number;
  /** The cool-down may end from `earliest` on, and must end at `until`. They differ for an inherited one. */
  readonly earliest: number;
  readonly until: number;
  /** The index of the pending EndCoolDown. */
  endIndex: number | undefined;
  /** The step at whose end the cool-down was first found overdue. */
  overdueIn: number | undefined;
}

/**
 * Checks that each cool-down lasts its full time on this leader's clock, and no longer. Each leader term gets an
 * instance when its no-op is applied.
 */
export class CoolDowns {
  readonly #term: number;
  readonly #starts: HoldStarts;
  readonly #closed = new Map<string, CoolDownTimer>();

  constructor(term: number, leases: LeaseModel, nowMs: number, starts: HoldStarts) {
    this.#term = term;
    this.#starts = starts;
    this.follow(leases, nowMs);
  }

  /** Updates the timers after an entry was applied. */
  follow(leases: LeaseModel, nowMs: number): void {
    for (const [domain, { since }] of this.#closed) {
      if (leases.closed.get(domain)?.since !== since) this.#closed.delete(domain);
    }
    for (const { domain, since, ms } of leases.closed.values()) {
      if (this.#closed.has(domain)) continue;
      const earliest = this.#starts.of(domain, since) + ms;
      this.#closed.set(domain, { since, earliest, until: nowMs + ms, endIndex: undefined, overdueIn: undefined });
    }
  }

  /** Checks an EndCoolDown that this leader appended at `index`. */
  proposed(
    { term, domains }: Extract<Command, { readonly type: 'endCoolDown' }>,
    index: number,
    nowMs: number,
    fail: (text: string) => void,
  ): void {
    if (term !== this.#term) fail(`proposes an EndCoolDown of term ${term} in term ${this.#term}`);
    for (const { domain, since } of domains) {
      const closed = this.#closed.get(domain);
      if (closed?.since !== since) {
        fail(`ends a cool-down of ${domain} from revision ${since}, which does not exist`);
        continue;
      }
      if (nowMs < closed.earliest - EPSILON_MS)
        fail(`ends the cool-down of ${domain} ${closed.earliest - nowMs} ms early`);
      if (closed.endIndex !== undefined) fail(`ends the cool-down of ${domain} twice`);
      closed.endIndex = index;
    }
  }

  /** Runs at the end of a step. `blockedAt` is the last time at which the leader was unable to propose. */
  checkOverdue(step: number, nowMs: number, blockedAt: number, ticked: boolean, fail: (text: string) => void): void {
    for (const [domain, closed] of this.#closed) {
      const { until, endIndex, overdueIn } = closed;
      const overdue = endIndex === undefined && nowMs > Math.max(until, blockedAt) + LATE_MS;
      closed.overdueIn = overdue ? (overdueIn ?? step) : undefined;
      if (overdue && ticked && overdueIn !== undefined && overdueIn < step) {
        fail(`keeps ${domain} in cool-down ${nowMs - until} ms longer than requested`);
      }
    }
  }
}
