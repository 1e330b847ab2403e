/** Test helpers that show the refinement check an altered step, which it must reject. */
import type { Context } from '../../../src/replica/state.js';
import type { Effect, Event, Loaded } from '../../../src/replica/types.js';
import type { Observer, Process, Step } from '../observation.js';

/** Returns the step to show instead of `step`, or `step` itself if there is nothing to alter. */
export type Tamper = (step: Step) => Step;

/** An observer that alters each step before it forwards the step to another observer. */
export class Tampering implements Observer {
  /** The number of altered steps. */
  changed = 0;
  readonly #checker: Observer;
  readonly #tamper: Tamper;

  constructor(checker: Observer, tamper: Tamper) {
    this.#checker = checker;
    this.#tamper = tamper;
  }

  started(process: Process, loaded: Loaded, context: Readonly<Context>): void {
    this.#checker.started(process, loaded, context);
  }

  stepped(step: Step): void {
    const shown = this.#tamper(step);
    if (shown !== step) this.changed++;
    this.#checker.stepped(shown);
  }

  ended(process: Process): void {
    this.#checker.ended(process);
  }
}

/** Replaces each effect with the list that `change` returns. An undefined result keeps the effect. */
export function effects(change: (effect: Effect, step: Step) => readonly Effect[] | undefined): Tamper {
  return (step) => {
    const shown = mapped(step.effects, (effect) => change(effect, step));
    return shown === undefined ? step : { ...step, effects: shown };
  };
}

/** Replaces each event with the list that `change` returns. An undefined result keeps the event. */
export function events(change: (event: Event, step: Step) => readonly Event[] | undefined): Tamper {
  return (step) => {
    const shown = mapped(step.events, (event) => change(event, step));
    return shown === undefined ? step : { ...step, events: shown };
  };
}

/** Returns the replaced items, or undefined if none was replaced. */
function mapped<T>(items: readonly T[], change: (item: T) => readonly T[] | undefined): T[] | undefined {
  const changed = items.map(change);
  if (changed.every((others) => others === undefined)) return undefined;
  return items.flatMap((item, at) => changed[at] ?? [item]);
}

/** Overrides the fields of the Raft core that `change` returns. */
export function core(change: (raft: Context['raft'], step: Step) => Partial<Context['raft']> | undefined): Tamper {
  return (step) => {
    const changed = change(step.context.raft, step);
    if (changed === undefined) return step;
    return { ...step, context: { ...step.context, raft: { ...step.context.raft, ...changed } } };
  };
}
