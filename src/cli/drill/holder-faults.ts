/** The faults that hit a holder: it is overtaken by a successor, or killed. */
import { forceEnd } from '../../testing/supersede.js';
import { Aim, type Holder, type Moment } from './aim.js';
import type { Holding } from './holdings.js';
import type { Stage } from './stage.js';

/** Where the old holder is paused, and how far its successor has come when it continues. */
export type Interleaving = readonly [holder: Exclude<Moment, 'before' | 'after'>, successor: Moment];

/** After a pause past the TTL, the successor gets one TTL for its writes, within these bounds. */
const MIN_WORK_MS = 1_000;
const MAX_WORK_MS = 5_000;
/** Allows for a busy machine when the work is very short. */
const SLACK_MS = 100;

const WORDS: Readonly<Record<Moment, string>> = {
  before: 'before',
  start: 'at the start of',
  middle: 'during',
  end: 'near the end of',
  after: 'after',
};

/** A paused holder, and the expected length of its work. */
interface Caught extends Holder {
  readonly workMs: number;
  /** Whether the holder keeps its lease and works in a loop, as a leader does. */
  readonly loops: boolean;
}

/** Each fault needs a holder by `endMs`, a time of `performance.now()`, and leaves no worker paused. */
export class HolderFaults {
  /** How many holders were paused in the middle of their work. */
  pauses = 0;
  /** How many of them continued after a successor's grant. */
  overtaken = 0;
  /** How many of those continued within half a TTL, when no client has reason to doubt its lease. */
  trusting = 0;
  /** The longest minimum hold of a paused holder. */
  minHoldMs = 0;
  readonly #stage: Stage;
  readonly #aim: Aim;
  readonly #patienceMs: number;

  /** `patienceMs` limits the wait for a successor, and for the work of one holder. */
  constructor(stage: Stage, seed: number, patienceMs: number) {
    this.#stage = stage;
    this.#aim = new Aim(stage, seed);
    this.#patienceMs = patienceMs;
  }

  /** How long the work under a lease may take. A lease that only announces its worker covers no work. */
  readonly finishMs = (domain: string): number => {
    const { workload } = this.#stage;
    const works = workload.isContested(domain) || workload.workMs(domain).length > 0;
    return works ? Math.max(MAX_WORK_MS, this.#limitMs(domain, 0)) : 0;
  };

  /** Takes the leases of a paused holder by force, and lets it continue before it can learn of that. */
  async forceRelease([at, successorAt]: Interleaving, endMs: number): Promise<void> {
    const holder = await this.#catch(at, endMs, Infinity);
    if (holder === undefined) return;
    const { worker, lease, workMs } = holder;
    const pausedMs = performance.now();
    const limitMs = this.#limitMs(lease.domain, workMs);
    worker.holdings.delayResponses();
    const next = await this.#successor(holder, true);
    if (next !== undefined) await this.#aim.runTo(next, successorAt, successorAt === 'after' ? limitMs : workMs);
    if (next !== undefined && !lease.finished) {
      this.overtaken++;
      if (performance.now() - pausedMs < lease.ttlMs / 2) this.trusting++;
      this.#stage.timeline.say(
        `${worker.name} loses ${lease.domain} (token ${lease.token}) ${WORDS[at]} its work, ` +
          `and resumes ${WORDS[next.lease.finished ? 'after' : successorAt]} ${next.worker.name}'s work`,
      );
    }
    if (at === 'end') {
      // The successor may wait for a lock of the old holder. It must get its turn between a commit and the next write.
      next?.worker.resume();
      await this.#aim.step(holder);
    }
    worker.resume();
    // A successor that lost its own lease in the pause could not show the damage.
    await this.#untilFinished(holder, Math.min(limitMs, lease.ttlMs / 3));
    next?.worker.resume();
    if (limitMs > lease.ttlMs / 3) await this.#untilFinished(holder, limitMs - lease.ttlMs / 3);
    worker.holdings.passResponses();
    if (next !== undefined && holder.loops) await this.#untilFinished(next, workMs);
  }

  /** Pauses a holder with a TTL below `maxTtlMs` until a successor has worked. Returns whether one has. */
  async pausePastTtl(endMs: number, maxTtlMs: number): Promise<boolean> {
    const { timeline } = this.#stage;
    const holder = await this.#catch('middle', endMs, maxTtlMs);
    if (holder === undefined) return false;
    const { worker, lease } = holder;
    const limitMs = Math.max(MIN_WORK_MS, Math.min(lease.ttlMs, MAX_WORK_MS), this.#limitMs(lease.domain, 0));
    timeline.say(`${worker.name} is paused while it holds ${describe(lease)}`);
    const next = await this.#successor(holder, false);
    if (next !== undefined) {
      timeline.say(`the lease has expired, and ${next.worker.name} is granted ${describe(next.lease)}`);
      await this.#aim.runTo(next, 'after', limitMs);
      next.worker.resume();
    }
    const overtaken = next !== undefined && !lease.finished;
    if (overtaken) this.overtaken++;
    worker.resume();
    timeline.say(`${worker.name} wakes${overtaken ? " after its successor's grant" : ''}`);
    await timeline.sleep(MIN_WORK_MS);
    if (!holder.loops) await this.#untilFinished(holder, this.#limitMs(lease.domain, 0) - MIN_WORK_MS);
    return overtaken;
  }

  /** Kills a holder, and waits until a successor has worked. `force` spares the wait for the TTL. Returns whether one was killed. */
  async kill(endMs: number, maxTtlMs: number, force: boolean): Promise<boolean> {
    const holder = await this.#catch('middle', endMs, force ? Infinity : maxTtlMs);
    if (holder === undefined) return false;
    const { worker, lease, workMs } = holder;
    const leases = worker.holdings.live();
    this.#stage.timeline.say(`${worker.name} is killed while it holds ${describe(lease)}`);
    worker.kill();
    // The restarted worker may be its own successor.
    const next = await this.#aim.nextHolder(
      (other) => succeeds(other.lease, leases),
      (found) => this.#vacate(lease, () => leases, force, found),
    );
    if (next !== undefined) await this.#aim.runTo(next, 'after', this.#limitMs(lease.domain, workMs));
    next?.worker.resume();
    return true;
  }

  /** Pauses a worker that has begun its work, and has not sent its release. */
  async #catch(moment: Interleaving[0], endMs: number, maxTtlMs: number): Promise<Caught | undefined> {
    const { history, timeline, workers, workload } = this.#stage;
    const isTarget = ({ lease }: Holder): boolean =>
      lease.ttlMs < maxTtlMs &&
      lease.groupRole !== 'member' &&
      lease.minHoldEndMs < performance.now() + this.#patienceMs &&
      (workload.isContested(lease.domain) || !workload.hasContest);
    const loops = ({ lease }: Holder): boolean =>
      lease.begunMs !== undefined &&
      workload.workMs(lease.domain).length === 0 &&
      performance.now() - lease.begunMs > 2 * Math.max(0, ...workload.workMs());
    while (performance.now() < endMs) {
      const holders = workers.flatMap((worker) => worker.holdings.live().map((lease) => ({ worker, lease })));
      // A worker may both lead and run jobs. Each kind of lease then gets half of the faults.
      const jobsTurn = workload.workMs().length > 0 && this.#aim.pick([true, false]) === true;
      const looping = jobsTurn ? undefined : this.#aim.pick(holders.filter(isTarget).filter(loops));
      let holder = looping;
      if (looping === undefined || moment === 'start')
        holder = await this.#aim.nextHolder(isTarget, async (found) => {
          // A loop starts only at a new grant.
          if (looping !== undefined) await this.#take([looping.lease]);
          await timeline.until(MIN_WORK_MS, found);
        });
      if (holder === undefined) continue;
      const { worker, lease } = holder;
      const jobMs = looping
        ? undefined
        : (this.#aim.pick(workload.workMs(lease.domain)) ?? this.#aim.pick(workload.workMs()));
      const workMs = jobMs ?? this.#aim.turnMs();
      await this.#aim.runTo(holder, moment, workMs);
      if (!lease.finished && !history.hasEnded(lease.own)) {
        this.pauses++;
        this.minHoldMs = Math.max(this.minHoldMs, lease.minHoldMs);
        return { ...holder, workMs, loops: jobMs === undefined };
      }
      worker.resume();
    }
    return undefined;
  }

  /** Waits until another worker gets a lease of the paused holder, and pauses that worker before its work. */
  async #successor({ worker, lease }: Holder, force: boolean): Promise<Holder | undefined> {
    const leases = worker.holdings.live();
    // All leases end, as in a long pause: a group moves no shard of a live member, and the holder may be the next waiter.
    const next = await this.#aim.nextHolder(
      (other) => other.worker !== worker && succeeds(other.lease, leases),
      (found) =>
        this.#vacate(
          lease,
          () => worker.holdings.live(),
          force,
          () => found() || lease.finished,
        ),
    );
    if (next === undefined && !lease.finished) this.#stage.timeline.say(`no other worker took ${lease.domain}`);
    return next;
  }

  /** Ends `leases` by force or lets them expire, and waits until `done`, or for too long after the end of `lease`. */
  async #vacate(lease: Holding, leases: () => readonly Holding[], force: boolean, done: () => boolean): Promise<void> {
    const { history, timeline, workload } = this.#stage;
    const isPointless = (): boolean => workload.hasContest && !workload.isContested(lease.domain);
    // A new leader restarts the TTL.
    if (!force) await timeline.until(2 * lease.ttlMs + this.#patienceMs, () => done() || history.hasEnded(lease.own));
    const endMs = Math.max(performance.now(), lease.minHoldEndMs) + this.#patienceMs;
    do {
      if (force) await this.#take(leases().filter(({ own }) => !history.hasEnded(own)));
    } while (!(await timeline.until(SLACK_MS, done)) && !isPointless() && performance.now() < endMs);
  }

  /** Leaves a lease alone during its minimum hold, on which a correct scheduled job relies to run only once. */
  async #take(leases: readonly Holding[]): Promise<void> {
    const due = leases.filter(({ minHoldEndMs }) => minHoldEndMs <= performance.now());
    for (const lease of due) lease.disturbed = true;
    await Promise.all(
      due.map(({ own }) => forceEnd(this.#stage.client, own.domain, own.token, 'taken by fencepost drill')),
    );
  }

  /** The time after which a holder that has not released counts as blocked, or as done. */
  #limitMs(domain: string, workMs: number): number {
    const longestMs = Math.max(workMs, ...this.#stage.workload.workMs(domain).map((ms) => 1.5 * ms));
    return Math.min(longestMs + SLACK_MS, this.#patienceMs);
  }

  async #untilFinished({ lease }: Holder, limitMs: number): Promise<void> {
    await this.#stage.timeline.until(limitMs, () => lease.finished);
  }
}

function succeeds(next: Holding, leases: readonly Holding[]): boolean {
  // The workers of a group also take turns with the lease of their roll call, which protects no work.
  if (next.groupRole === 'member') return false;
  return leases.some(({ domain, token }) => next.domain === domain && next.token > token);
}

function describe({ domain, token, ttlMs }: Holding): string {
  return `${domain} (token ${token}, TTL ${ttlMs} ms)`;
}
