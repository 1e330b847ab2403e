/**
 * Pauses a holder at a chosen moment of its work. The drill sees only the grant and the release, so it aims by time.
 *
 * Most of the time of a job is a wait, and its reads and writes crowd into the milliseconds before and after that wait.
 * A uniformly random moment would hardly ever fall between two of them, so the two edges are targets of their own.
 * There the holder runs in steps that are about as short as a round trip to a local database.
 */
import { createRandom, nextInt, nextUint32, type Random } from '../../base/random.js';
import type { Holding } from './holdings.js';
import type { Stage } from './stage.js';
import type { Worker } from './worker.js';

/** `before` precedes the work, and `after` follows it. `start` and `end` are its first and last milliseconds. */
export type Moment = 'before' | 'start' | 'middle' | 'end' | 'after';

/** A worker at work under a lease. */
export interface Holder {
  readonly worker: Worker;
  readonly lease: Holding;
}

/** Each step is longer than the last, so that they suit both a compiled program and a slow one. */
const FIRST_STEP_MS = 0.02;
const STEP_GROWTH = 1.25;
/** The number of steps that cover an edge of the work, until a holder has shown that it needs fewer. */
const EDGE_STEPS = 20;
/** The time between two steps in which another worker can make a few round trips. */
const GAP_MS = 15;
/** Shorter work has no wait, and a timer would miss it. */
const SHORT_WORK_MS = 20;
/** The range of the assumed length of one turn of a holder that keeps its lease and works in a loop. */
const TURN_MS = [100, 1_000] as const;
/** A holder is paused at most this long before the end of its work, so that it keeps even the shortest lease. */
const LAST_WAIT_MS = 400;
/** The time for a message that was just written to arrive. */
const IN_FLIGHT_MS = 4;
/** The steps of this size cover a range more evenly than random draws do. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

/** The number of attempts depends on timing, so these draws are separate from those that order the faults. */
export class Aim {
  readonly #stage: Stage;
  readonly #random: Random;
  readonly #fractions = new Map<string, number>();
  /** How many steps lead from each edge to the release. */
  readonly #edgeSteps = { start: EDGE_STEPS, end: EDGE_STEPS };

  constructor(stage: Stage, seed: number) {
    this.#stage = stage;
    this.#random = createRandom(~seed);
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[nextInt(this.#random, 0, items.length - 1)];
  }

  /** Draws a length for the work under a lease that is never released. */
  turnMs(): number {
    const [low, high] = TURN_MS;
    return low * (high / low) ** this.#fraction('turn');
  }

  /**
   * Pauses the next worker that `accepts` before its work begins. `wait` decides how long to wait for one, and may cause
   * the grant. It gets a function that tells whether one was found.
   */
  async nextHolder(
    accepts: (holder: Holder) => boolean,
    wait: (found: () => boolean) => Promise<unknown>,
  ): Promise<Holder | undefined> {
    let holder: Holder | undefined;
    const removals = this.#stage.workers.map((worker) => {
      const trap = (lease: Holding): void => {
        if (holder !== undefined || !accepts({ worker, lease })) return;
        holder = { worker, lease };
        worker.pause();
      };
      worker.holdings.on('begin', trap);
      return () => worker.holdings.off('begin', trap);
    });
    await wait(() => holder !== undefined);
    for (const remove of removals) remove();
    return holder;
  }

  /** Runs a paused holder up to `moment` of work that takes `workMs`. Leaves it paused, unless it has finished. */
  async runTo(holder: Holder, moment: Moment, workMs: number): Promise<void> {
    const { worker, lease } = holder;
    const { timeline } = this.#stage;
    await timeline.sleep(IN_FLIGHT_MS);
    if (moment === 'after') await this.#runFor(holder, workMs);
    else if (moment === 'before') lease.disturbed = true;
    else if (moment === 'start' || workMs < SHORT_WORK_MS) await this.#stepInto(holder, 'start');
    else if (moment === 'middle') await this.#runFor(holder, workMs * this.#fraction(moment));
    else {
      // The holder's wait runs out during a pause, so its last reads and writes begin with its next step.
      const waitMs = Math.min(workMs, LAST_WAIT_MS) * (0.4 + 0.4 * this.#fraction('wait'));
      await this.#runFor(holder, workMs - waitMs);
      await timeline.until(waitMs + SHORT_WORK_MS, () => lease.finished);
      if (!lease.finished) await this.#stepInto(holder, 'end');
    }
    if (!lease.finished) await timeline.sleep(IN_FLIGHT_MS);
    if (lease.finished) worker.resume();
    else for (const each of worker.holdings.live()) each.disturbed = true;
  }

  /** Runs a paused holder for `count` steps, or until it has finished. Returns the number of steps. */
  async step({ worker, lease }: Holder, count = EDGE_STEPS, gapMs = GAP_MS): Promise<number> {
    lease.disturbed = true;
    let done = 0;
    for (; done < count && !lease.finished; done++) {
      worker.step(FIRST_STEP_MS * STEP_GROWTH ** done);
      await this.#stage.timeline.sleep(gapMs);
    }
    return done;
  }

  async #stepInto(holder: Holder, edge: 'start' | 'end'): Promise<void> {
    const most = this.#edgeSteps[edge];
    // Small counts are drawn more often, because a fast program is past its edge after a few steps.
    const done = await this.step(holder, Math.round(most ** this.#fraction(edge)), IN_FLIGHT_MS);
    // The bound creeps up again, because one holder may have had less to do than the next.
    this.#edgeSteps[edge] = holder.lease.finished ? (most + done) / 2 : Math.min(most + 0.1, EDGE_STEPS);
  }

  async #runFor({ worker, lease }: Holder, ms: number): Promise<void> {
    worker.resume();
    lease.begunMs = performance.now();
    if (!(await this.#stage.timeline.until(ms, () => lease.finished))) worker.pause();
  }

  #fraction(series: string): number {
    const next = ((this.#fractions.get(series) ?? nextUint32(this.#random) / 2 ** 32) + GOLDEN_RATIO) % 1;
    this.#fractions.set(series, next);
    return next;
  }
}
