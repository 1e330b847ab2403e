/** The order of a drill's faults. They run one at a time, and each is repaired before the next. */
import { assert } from '../../base/assert.js';
import { createRandom, nextInt, type Random } from '../../base/random.js';
import { HolderFaults, type Interleaving } from './holder-faults.js';
import { type JobPause, JobPauses } from './job-pauses.js';
import type { Stage } from './stage.js';
import type { JobStep } from './workload.js';

/**
 * The plain stale write has the widest window, so every drill opens with it. Slow work leaves time for only a few faults,
 * and each miss of a narrow window costs a whole job.
 */
const OPENING: Interleaving = ['middle', 'after'];

/** One series of forced releases. A mistake with a narrow window needs more tries than one with a wide window. */
const SERIES: readonly Interleaving[] = [
  // The old holder writes between the successor's first steps, such as a read and a late fence.
  ['middle', 'start'],
  ['middle', 'start'],
  ['middle', 'start'],
  // The old holder has passed its last check, its fence or the first of two writes.
  ['end', 'middle'],
  ['end', 'middle'],
  ['end', 'middle'],
  ['end', 'after'],
  ['start', 'after'],
  ['middle', 'before'],
  ['middle', 'middle'],
];

/** A pass needs as many overtaken holders as one series has. */
export const MIN_OVERTAKEN = SERIES.length;
/** A short drill continues for up to this time to reach that number. */
const OVERTIME_MS = 30_000;
/** A drill that is at least halfway by then gets this much more, because a second drill would take longer. */
const EXTENSION_MS = 60_000;
/** An overtaken holder costs its own minimum hold and its successor's. Each pause that comes too late costs another. */
const HOLDS_PER_FAULT = 6;
const MAX_HOLD_OVERTIME_MS = 1_200_000;
/** Each round has every kind of fault. Forced releases fill its first two thirds, and the time that the others leave. */
const ROUND_MS = 60_000;
/** The drill waits for a successor for a third of its duration, and for the first release for a sixth, but at least this long. */
const MIN_PATIENCE_MS = 10_000;
/** The time that the workers get to show which domains they compete for. The first lease may only guard their start. */
const WARM_UP_MS = 2_000;

/** The flags that choose the faults. */
export interface Schedule {
  readonly seed: number;
  readonly durationMs: number;
  readonly forceRelease: boolean;
}

/** What the faults have achieved. */
export interface Evidence extends Pick<HolderFaults, 'pauses' | 'overtaken' | 'trusting'> {
  readonly elapsedMs: number;
  readonly jobPauses: Readonly<Record<JobStep, JobPause>>;
  /** The kinds of fault that were not injected. */
  readonly omitted: readonly string[];
  /** How long the drill waited in vain for a release, before it assumed that the holders work in a loop. */
  readonly unreleasedMs: number | undefined;
}

/** Injects the faults of one seed. */
export class Faults {
  readonly holders: HolderFaults;
  readonly #omitted = new Set(['a pause past the TTL', 'a killed holder', 'a killed leader', 'a partition']);
  readonly #jobPauses: JobPauses;
  readonly #stage: Stage;
  readonly #schedule: Schedule;
  readonly #random: Random;
  readonly #series: Interleaving[];
  #endMs = 0;

  constructor(stage: Stage, schedule: Schedule) {
    const { seed, durationMs } = schedule;
    this.#stage = stage;
    this.#schedule = schedule;
    this.#random = createRandom(seed);
    this.#series = [OPENING, ...this.#shuffled(SERIES)];
    const patienceMs = Math.max(MIN_PATIENCE_MS, durationMs / 3);
    this.holders = new HolderFaults(stage, seed, patienceMs);
    this.#jobPauses = new JobPauses(stage, durationMs, Math.min(patienceMs, ROUND_MS));
  }

  /** Starts faults until the duration has passed, and completes the last one. */
  async run(): Promise<Evidence> {
    const { durationMs } = this.#schedule;
    const unreleasedMs = await this.#observe();
    // These pauses come first, so that a repeated job runs before the check. They take no time from the other faults.
    const jobPauses = await this.#jobPauses.first();
    const startMs = performance.now();
    this.#endMs = startMs + durationMs;
    while (performance.now() < this.#endMs) {
      await this.#round();
      const remainingMs = this.#endMs - performance.now();
      if (remainingMs > ROUND_MS) await this.#jobPauses.repeat();
    }
    // The opening must not take the place of a fault of the series.
    const needsMore = (): boolean => this.holders.overtaken > 0 && this.holders.overtaken < 1 + SERIES.length;
    await this.#forceReleases(performance.now() + OVERTIME_MS, needsMore);
    if (this.holders.overtaken >= MIN_OVERTAKEN / 2)
      await this.#forceReleases(performance.now() + EXTENSION_MS, needsMore);
    await this.#makeUpForHolds(needsMore);
    const { pauses, overtaken, trusting } = this.holders;
    const elapsedMs = performance.now() - startMs;
    return { pauses, overtaken, trusting, elapsedMs, jobPauses, omitted: [...this.#omitted], unreleasedMs };
  }

  /** Minimum holds make grants rare. Ending them would be faster, but would fail a check that a job runs once per period. */
  async #makeUpForHolds(needsMore: () => boolean): Promise<void> {
    const { overtaken, minHoldMs } = this.holders;
    if (!this.#schedule.forceRelease || minHoldMs === 0 || overtaken === 0 || overtaken >= MIN_OVERTAKEN) return;
    const faultsLeft = 1 + SERIES.length - overtaken;
    const limitMs = Math.min(faultsLeft * HOLDS_PER_FAULT * minHoldMs, MAX_HOLD_OVERTIME_MS);
    this.#stage.timeline.say(
      `the minimum hold of ${minHoldMs} ms allows few grants, so faults follow for up to ${Math.ceil(limitMs / 1_000)} s more; ` +
        'a shorter minimum hold makes the drill faster',
    );
    await this.#forceReleases(performance.now() + limitMs, needsMore);
  }

  /** Lets the first jobs finish undisturbed, which shows how long the work takes. Returns the time if one has not. */
  async #observe(): Promise<number | undefined> {
    const { timeline, workers, workload } = this.#stage;
    const limitMs = Math.max(MIN_PATIENCE_MS, this.#schedule.durationMs / 6);
    const isMeasured = (): boolean => {
      const live = workers.flatMap(({ holdings }) => holdings.live());
      const jobs = live.filter(({ domain, groupRole }) => groupRole === undefined && workload.isContested(domain));
      const hasWork = workload.workMs().length > 0 || live.some(({ groupRole }) => groupRole === 'shard');
      return hasWork && jobs.every(({ domain }) => workload.workMs(domain).length > 0);
    };
    await timeline.sleep(WARM_UP_MS);
    return (await timeline.until(limitMs - WARM_UP_MS, isMeasured)) ? undefined : limitMs;
  }

  async #round(): Promise<void> {
    const startMs = performance.now();
    const endMs = Math.min(startMs + ROUND_MS, this.#endMs);
    await this.#forceReleases((startMs + 2 * endMs) / 3);
    const others = this.#shuffled([this.#killHolder, this.#killLeader, this.#partition]);
    // A pause takes longest, so it comes last. Without forced releases only a pause gives evidence, so it also comes first.
    for (const fault of [...(this.#schedule.forceRelease ? [] : [this.#pauseHolder]), ...others, this.#pauseHolder]) {
      await this.#stage.timeline.sleep(nextInt(this.#random, 200, 1_000));
      if (performance.now() >= this.#lastStartMs()) return;
      await fault();
    }
    await this.#forceReleases(endMs);
  }

  async #forceReleases(endMs: number, needsMore = () => true): Promise<void> {
    while (this.#schedule.forceRelease && performance.now() < endMs && needsMore()) {
      const next = this.#series.shift();
      assert(next !== undefined, 'the series is never empty');
      if (next !== OPENING) this.#series.push(next);
      await this.holders.forceRelease(next, endMs);
    }
  }

  readonly #pauseHolder = async (): Promise<void> => {
    const { durationMs, forceRelease } = this.#schedule;
    if (forceRelease && this.#stage.history.longestTtlMs >= durationMs) return;
    do {
      if (await this.holders.pausePastTtl(this.#lastStartMs(), durationMs))
        this.#omitted.delete('a pause past the TTL');
    } while (this.holders.overtaken === 0 && performance.now() < this.#endMs);
  };

  readonly #killHolder = async (): Promise<void> => {
    const { durationMs, forceRelease } = this.#schedule;
    if (await this.holders.kill(this.#lastStartMs(), durationMs, forceRelease)) this.#omitted.delete('a killed holder');
  };

  readonly #killLeader = async (): Promise<void> => {
    const { cluster, timeline } = this.#stage;
    const killed = await cluster.killLeader();
    this.#omitted.delete('a killed leader');
    timeline.say(`the leader ${killed} is killed`);
    timeline.say(`${await cluster.leader()} is the new leader`);
    await timeline.sleep(nextInt(this.#random, 200, 1_000));
    await cluster.restart(killed);
    timeline.say(`${killed} has restarted`);
  };

  readonly #partition = async (): Promise<void> => {
    const { cluster, timeline } = this.#stage;
    const leader = await cluster.leader();
    const followers = cluster.ids.filter((id) => id !== leader);
    // Half of the draws fall on the leader.
    const id = followers[nextInt(this.#random, 0, 2 * followers.length - 1)] ?? leader;
    await cluster.partition([id]);
    this.#omitted.delete('a partition');
    timeline.say(`the ${id === leader ? 'leader' : 'follower'} ${id} is partitioned from the other members`);
    await timeline.sleep(nextInt(this.#random, 1_500, 3_000));
    await cluster.heal();
    timeline.say(`the partition is healed, and ${await cluster.leader()} is the leader`);
  };

  /** On a busy machine, the time after the forced releases would not suffice for each other fault to start once. */
  #lastStartMs(): number {
    const { durationMs, forceRelease } = this.#schedule;
    return this.#endMs + (forceRelease && this.#omitted.size > 0 ? Math.min(durationMs, ROUND_MS) / 6 : 0);
  }

  #shuffled<T>(items: readonly T[]): T[] {
    const shuffled: T[] = [];
    for (const item of items) shuffled.splice(nextInt(this.#random, 0, shuffled.length), 0, item);
    return shuffled;
  }
}
