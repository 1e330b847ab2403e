import type { Meter } from '../../../src/core/replica/metrics.js';

/** Counts how often each fault and each rare path occurred. `expected-coverage.ts` lists those that must occur. */
export class Coverage {
  readonly counts = new Map<string, number>();

  /** Counts an occurrence. Each path has its own short lower-case name, such as `snapshot installed`. */
  count(name: string, times = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }
}

/** Returns a replica's meter that counts its lifeline events, of which a pardon has no other visible effect. */
export function lifelineMeter(coverage: Coverage): Meter {
  const ignore = (): void => undefined;
  return {
    written: ignore,
    applied: ignore,
    proposed: ignore,
    rejected: ignore,
    committed: ignore,
    expired: ignore,
    confirmed: ignore,
    lifeline: (event) => {
      coverage.count(`lifeline ${event}`);
    },
  };
}
