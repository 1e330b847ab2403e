import type { Observer, Step } from '../observation.js';

/**
 * Inspects an effect that a member is about to perform, and the step that produced it. If it is the awaited effect, the
 * trigger injects its fault and returns true.
 */
export type EffectTrigger = (effect: Step['effects'][number], step: Step) => boolean;

/** Lets a fault wait for a rare effect, which it would hardly ever coincide with if it started at a random time. */
export class EffectTriggers implements Observer {
  readonly #triggers = new Map<string, EffectTrigger>();

  /** Calls `trigger` for every effect until it returns true. Replaces any trigger with the same name. */
  set(name: string, trigger: EffectTrigger): void {
    this.#triggers.set(name, trigger);
  }

  /** Removes all triggers. */
  clear(): void {
    this.#triggers.clear();
  }

  started(): void {
    // A start has no effects.
  }

  stepped(step: Step): void {
    if (this.#triggers.size === 0) return;
    for (const effect of step.effects)
      for (const [name, trigger] of this.#triggers) if (trigger(effect, step)) this.#triggers.delete(name);
  }

  ended(): void {
    // The triggers stay in place for the next process.
  }
}
