/**
 * Pauses a worker that has a job, but is not at work under its lease. A queue then gives the job to another worker too.
 * Both apply it under a valid token, so no guard can reject the repeat.
 */
import type { Stage } from './stage.js';
import type { Worker } from './worker.js';
import type { JobStep } from './workload.js';

/** A pause outlasts the TTL by this much, so that another worker can take the job. */
const PAST_TTL_MS = 2_000;
/** A drill must be this many times as long as a pause, which leaves the queue time to deliver the job again. */
const DURATION_PER_PAUSE = 3;
/** The drill cannot see the queue's timeout, so its first pauses take a sixth of its duration, up to this limit. */
const MAX_LONG_PAUSE_MS = 120_000;
/** The time in which a woken worker continues its old job undisturbed. */
const WAKE_MS = 1_000;

const WORDS: Readonly<Record<JobStep, string>> = { wait: 'while it waits for', release: 'as it releases' };

/** Whether a worker was paused at a step of its job, or why none was. */
export type JobPause =
  | { readonly type: 'paused'; readonly ms: number }
  | { readonly type: 'notSeen' }
  | { readonly type: 'tooShort'; readonly neededDurationMs: number };

interface Caught {
  readonly worker: Worker;
  readonly domain: string;
  readonly ttlMs: number;
}

/** Each method leaves no worker paused. */
export class JobPauses {
  readonly #stage: Stage;
  readonly #durationMs: number;
  readonly #patienceMs: number;
  /** The steps at which the last attempt found a worker. A wait for another step would only waste the drill's time. */
  readonly #recurring = new Set<JobStep>();

  /** `patienceMs` limits the wait for a worker to reach a step. */
  constructor(stage: Stage, durationMs: number, patienceMs: number) {
    this.#stage = stage;
    this.#durationMs = durationMs;
    this.#patienceMs = patienceMs;
  }

  /** Pauses one worker at each step, for as long as the duration allows. */
  async first(): Promise<Record<JobStep, JobPause>> {
    const longMs = Math.min(Math.round(this.#durationMs / 6), MAX_LONG_PAUSE_MS);
    const release = await this.#pause('release', longMs);
    const wait = await this.#pause('wait', longMs);
    return { wait, release };
  }

  /** Repeats the pauses, each only a little longer than the TTL. */
  async repeat(): Promise<void> {
    const steps = [...this.#recurring];
    this.#recurring.clear();
    for (const step of steps) await this.#pause(step, 0);
  }

  async #pause(step: JobStep, atLeastMs: number): Promise<JobPause> {
    const { timeline, workload } = this.#stage;
    const shortestTtlMs = workload.shortestTtlMs(step);
    if (shortestTtlMs === undefined) return { type: 'notSeen' };
    const neededDurationMs = durationFor(shortestTtlMs);
    if (neededDurationMs > this.#durationMs) return { type: 'tooShort', neededDurationMs };
    const caught = await this.#catch(step);
    if (caught === undefined) return { type: 'notSeen' };

    const { worker, domain, ttlMs } = caught;
    const ms = Math.max(ttlMs + PAST_TTL_MS, atLeastMs);
    timeline.say(`${worker.name} is paused for ${ms} ms ${WORDS[step]} ${domain}`);
    await timeline.sleep(ms);
    for (const lease of worker.holdings.live()) lease.disturbed = true;
    worker.resume();
    timeline.say(`${worker.name} wakes`);
    await timeline.sleep(WAKE_MS);
    this.#recurring.add(step);
    return { type: 'paused', ms };
  }

  /** Pauses the next worker that reaches `step`. Its request is still at the relay, so it cannot have seen a response. */
  async #catch(step: JobStep): Promise<Caught | undefined> {
    const { timeline, workers } = this.#stage;
    let caught: Caught | undefined;
    const removals = workers.map((worker) => {
      const trap = (domain: string, ttlMs: number): void => {
        if (caught !== undefined || durationFor(ttlMs) > this.#durationMs) return;
        caught = { worker, domain, ttlMs };
        worker.pause();
      };
      worker.holdings.on(step, trap);
      return () => worker.holdings.off(step, trap);
    });
    await timeline.until(this.#patienceMs, () => caught);
    for (const remove of removals) remove();
    return caught;
  }
}

/** The duration of the shortest drill that has room for a pause past this TTL. */
function durationFor(ttlMs: number): number {
  return DURATION_PER_PAUSE * (ttlMs + PAST_TTL_MS);
}
