import type { Observer, Step } from '../observation.js';

/**
 * Inspects an effect that a member is about to perform, and the step that produced it. If it is the awaited effect, the
 * trigger injects its fault and returns true.
 */
export type Snare = (effect: Step['effects'][number], step: Step) => boolean;

/** Lets a fault wait for a rare effect, which it would hardly ever coincide with if it started at a random time. */
export class Snares implements Observer {
  readonly #laid = new Map<string, Snare>();

  /** Calls `trigger` for every effect until it returns true. Replaces any trigger with the same name. */
  lay(name: string, snare: Snare): void {
    this.#laid.set(name, snare);
  }

  /** Removes all triggers. */
  clear(): void {
    this.#laid.clear();
  }

  started(): void {
    // A start has no effects.
  }

  stepped(step: Step): void {
    if (this.#laid.size === 0) return;
    for (const effect of step.effects)
      for (const [name, snare] of this.#laid) if (snare(effect, step)) this.#laid.delete(name);
  }

  ended(): void {
    // The triggers stay in place for the next process.
  }
}
