/**
 * Checks the ticks that a real node would sleep through (IDLE). A simulated node gets every tick, so any work that it
 * does in one of these would have been late.
 */
import { idleMs } from '../../../../src/core/replica/idle.js';
import type { Effect } from '../../../../src/core/replica/types.js';
import type { Coverage } from '../coverage.js';
import type { Observer, Process, Report, Step } from '../observation.js';

/** Tolerance for floating-point rounding, in milliseconds. */
const ROUNDING_MS = 0.01;
/** These effects may wait for the end of a sleep. */
const MAY_WAIT: ReadonlySet<Effect['type']> = new Set(['log', 'watchUpdate', 'watchFailed']);

export class IdleChecker implements Observer {
  readonly #report: Report;
  readonly #coverage: Coverage;
  /** When each process would wake up, on its own clock. */
  readonly #wakeAt = new Map<number, number>();

  constructor(report: Report, coverage: Coverage) {
    this.#report = report;
    this.#coverage = coverage;
  }

  started(): void {
    // A process is awake until its first step.
  }

  ended({ run }: Process): void {
    this.#wakeAt.delete(run);
  }

  stepped({ process, time, events, effects, context }: Step): void {
    const asleep = time.nowMs < (this.#wakeAt.get(process.run) ?? -Infinity) - ROUNDING_MS;
    if (!asleep || events.some(({ type }) => type !== 'tick')) {
      this.#wakeAt.set(process.run, time.nowMs + idleMs(context));
      return;
    }
    this.#coverage.count('idle tick');
    const late = effects.find(({ type }) => !MAY_WAIT.has(type));
    if (late === undefined) return;
    this.#report({
      code: 'IDLE',
      text: `${process.member.node} would sleep through a tick with the effect ${late.type}`,
    });
  }
}
