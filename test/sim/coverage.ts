/** Counts how often each fault and each rare path occurred. `expected-coverage.ts` lists those that must occur. */
export class Coverage {
  readonly counts = new Map<string, number>();

  /** Counts an occurrence. Each path has its own short lower-case name, such as `snapshot installed`. */
  count(name: string, times = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }
}
