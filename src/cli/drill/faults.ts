/** The faults of a drill. They run one at a time, and each is repaired before the next. */
import { createRandom, nextInt, type Random } from '../../base/random.js';
import type { Client } from '../../client/client.js';
import { membersPrefix, shardsName } from '../../client/group/names.js';
import type { TestCluster } from '../../testing/cluster.js';
import type { History, Tenure } from './history.js';
import type { Timeline } from './timeline.js';
import type { Worker } from './worker.js';

/** The time for a release that was sent just before a pause to take effect. */
const IN_FLIGHT_MS = 100;
/** A successor and a woken holder each get at least one TTL for their writes, within these bounds. */
const MIN_WORK_MS = 1_000;
const MAX_WORK_MS = 5_000;
/** The drill waits for a successor for a third of its duration, but at least this long. */
const MIN_PATIENCE_MS = 10_000;
/** The time that the workers get to show which domains they compete for. */
const CONTEST_MS = 1_000;
/** The assumed length of a lease until one is released, and the upper bound afterwards. */
const HELD_MS = 2_000;
/** That length includes the latency of the release, so it shrinks by this factor after each miss. */
const EARLIER = 0.9;

/** What the faults act on. */
export interface Stage {
  readonly cluster: TestCluster;
  readonly client: Client;
  readonly workers: readonly Worker[];
  readonly history: History;
  readonly timeline: Timeline;
}

interface Holder {
  readonly worker: Worker;
  /** The lease that the fault aims at. */
  readonly lease: Tenure;
  /** All leases that the worker had received before the fault. */
  readonly leases: readonly Tenure[];
}

/** Injects the faults of one seed. */
export class Faults {
  /** How many holders were paused. */
  pauses = 0;
  /** How many of them woke after a successor's grant. */
  staleWakeUps = 0;
  /** The kinds of fault that have not been injected. */
  readonly omitted = new Set(['a killed holder', 'a killed leader', 'a partition']);
  readonly #stage: Stage;
  readonly #durationMs: number;
  readonly #endMs: number;
  readonly #patienceMs: number;
  readonly #schedule: Random;
  /** The number of attempts to catch a holder depends on timing, so they must not draw from the schedule. */
  readonly #aim: Random;
  #sawContest = false;

  constructor(stage: Stage, seed: number, durationMs: number) {
    this.#stage = stage;
    this.#durationMs = durationMs;
    this.#endMs = performance.now() + durationMs;
    this.#patienceMs = Math.max(MIN_PATIENCE_MS, durationMs / 3);
    this.#schedule = createRandom(seed);
    this.#aim = createRandom(~seed);
  }

  /** Starts faults until the duration has passed, and completes the last one. */
  async run(): Promise<void> {
    for (;;) {
      const round = [this.#killHolder];
      for (const fault of [this.#killLeader, this.#partition])
        round.splice(nextInt(this.#schedule, 0, round.length), 0, fault);
      // Only a pause shows a missing guard, so it comes first and twice as often.
      for (const fault of [this.#pauseHolder, ...round, this.#pauseHolder]) {
        await this.#stage.timeline.sleep(nextInt(this.#schedule, 200, 1_000));
        if (this.#leftMs() <= 0) return;
        await fault();
      }
    }
  }

  /** How long the work under a lease may take. A lease that only announces its worker covers no work. */
  readonly finishMs = (domain: string): number =>
    this.#isContested(domain) || this.#stage.history.heldMs.has(domain) ? this.#workMs(domain, MAX_WORK_MS) : 0;

  readonly #pauseHolder = async (): Promise<void> => {
    const { timeline } = this.#stage;
    const holder = await this.#catchHolder();
    if (holder === undefined) return;
    const { worker, lease } = holder;
    const exits = worker.ends.length;
    this.pauses++;
    timeline.say(`${worker.name} is paused while it holds ${describe(lease)}`);
    const others = this.#stage.workers.filter((one) => one !== worker);
    const superseded = await this.#awaitSuccessor(holder, others);
    // Something else may have killed the paused process.
    if (worker.ends.length > exits) return;
    worker.signal('SIGCONT');
    timeline.say(`${worker.name} wakes${superseded ? " after its successor's grant" : ''}`);
    if (superseded) this.staleWakeUps++;
    if (lease.end !== 'released') await timeline.sleep(this.#workMs(lease.domain, lease.ttlMs));
    // Without a stale holder the drill has no result, so the other faults wait for the first one.
    if (this.staleWakeUps === 0) await this.#pauseHolder();
  };

  readonly #killHolder = async (): Promise<void> => {
    const holder = await this.#catchHolder();
    if (holder === undefined) return;
    this.#stage.timeline.say(`${holder.worker.name} is killed while it holds ${describe(holder.lease)}`);
    holder.worker.signal('SIGKILL');
    this.omitted.delete('a killed holder');
    // The restarted worker may be its own successor.
    await this.#awaitSuccessor(holder, this.#stage.workers);
  };

  readonly #killLeader = async (): Promise<void> => {
    const { cluster, timeline } = this.#stage;
    const killed = await cluster.killLeader();
    this.omitted.delete('a killed leader');
    timeline.say(`the leader ${killed} is killed`);
    timeline.say(`${await cluster.leader()} is the new leader`);
    await timeline.sleep(nextInt(this.#schedule, 200, 1_000));
    await cluster.restart(killed);
    timeline.say(`${killed} has restarted`);
  };

  readonly #partition = async (): Promise<void> => {
    const { cluster, timeline } = this.#stage;
    const leader = await cluster.leader();
    const followers = cluster.ids.filter((id) => id !== leader);
    // Half of the draws fall on the leader.
    const id = followers[nextInt(this.#schedule, 0, 2 * followers.length - 1)] ?? leader;
    await cluster.partition([id]);
    this.omitted.delete('a partition');
    timeline.say(`the ${id === leader ? 'leader' : 'follower'} ${id} is partitioned from the other members`);
    await timeline.sleep(nextInt(this.#schedule, 1_500, 3_000));
    await cluster.heal();
    timeline.say(`the partition is healed, and ${await cluster.leader()} is the leader`);
  };

  /** Pauses a worker that had received a lease before the pause, and still holds it afterwards. */
  async #catchHolder(): Promise<Holder | undefined> {
    const { client, timeline } = this.#stage;
    for (let misses = 0; this.#leftMs() > 0; misses++) {
      const startMs = performance.now();
      const holder = await timeline.until(this.#leftMs(), () => this.#choose(performance.now() - startMs));
      if (holder === undefined) break;
      const { worker, lease } = holder;
      const hasEnded = (): boolean => !worker.leases().includes(lease);
      if (await timeline.until(this.#delayMs(worker, lease.domain, misses), hasEnded)) continue;
      const leases = worker.leases();
      worker.signal('SIGSTOP');
      await timeline.until(IN_FLIGHT_MS, hasEnded);
      if ((await client.verify(lease.domain, lease.token)).current && !hasEnded()) return { worker, lease, leases };
      worker.signal('SIGCONT');
    }
    return undefined;
  }

  /** Prefers a contested domain, because a lease that only announces its worker never gets a successor. */
  #choose(searchedMs: number): Omit<Holder, 'leases'> | undefined {
    const all = this.#stage.workers
      .flatMap((worker) => worker.leases().map((lease) => ({ worker, lease })))
      .filter(({ lease }) => lease.ttlMs < this.#durationMs);
    const contested = all.filter(({ lease }) => this.#isContested(lease.domain));
    this.#sawContest ||= contested.length > 0;
    const holders = searchedMs < (this.#sawContest ? this.#patienceMs : CONTEST_MS) ? contested : all;
    return holders[nextInt(this.#aim, 0, holders.length - 1)];
  }

  #isContested(domain: string): boolean {
    const { history, workers } = this.#stage;
    return history.awaited.has(domain) || workers.filter((one) => one.tokenOf(domain) > 0n).length > 1;
  }

  /** Aims at the middle of the work, because a pause before the first read or after the last write is harmless. */
  #delayMs(worker: Worker, domain: string, misses: number): number {
    const ageMs = worker.ageMs(domain);
    const heldMs = Math.min(this.#stage.history.heldMs.get(domain) ?? HELD_MS, HELD_MS) * EARLIER ** misses;
    const aimMs = (heldMs * nextInt(this.#aim, 20, 70)) / 100;
    // An older lease is either about to end, or much longer than the last one.
    return (ageMs <= aimMs ? aimMs : 1.5 * heldMs) - ageMs;
  }

  /** Waits until a candidate has taken over an expired lease and has had time to write. Returns whether one has. */
  async #awaitSuccessor({ worker, lease, leases }: Holder, candidates: readonly Worker[]): Promise<boolean> {
    const { history, timeline } = this.#stage;
    // A new leader restarts the TTL.
    await timeline.until(2 * lease.ttlMs + MIN_PATIENCE_MS, () => lease.end);
    if (lease.end === 'released') {
      timeline.say(`${worker.name} had already sent its release`);
      return false;
    }
    const hasBetterTarget = (): boolean => !this.#isContested(lease.domain) && this.#choose(0) !== undefined;
    await timeline.until(CONTEST_MS, () => this.#successor(candidates, leases));
    await timeline.until(this.#patienceMs, () => this.#successor(candidates, leases) ?? hasBetterTarget());
    const next = this.#successor(candidates, leases);
    if (next === undefined) {
      timeline.say(`no other worker took ${lease.domain}`);
      return false;
    }
    const { name, domain, token } = next;
    timeline.say(`the lease has expired, and ${name} is granted ${domain} (token ${token})`);
    await timeline.sleep(MIN_WORK_MS);
    // The first successor shows how long the work takes, or that a holder never releases.
    const isFirst = this.staleWakeUps === 0 && !history.heldMs.has(domain) && !this.#isShard(domain);
    const workMs = isFirst ? this.#patienceMs : this.#workMs(domain, lease.ttlMs);
    await timeline.until(workMs - MIN_WORK_MS, () => history.live.get(domain)?.token !== token);
    return true;
  }

  #successor(
    candidates: readonly Worker[],
    leases: readonly Tenure[],
  ): { name: string; domain: string; token: bigint } | undefined {
    const { history } = this.#stage;
    for (const { domain, token: stale } of leases.filter(({ end }) => end === 'expired'))
      for (const worker of candidates) {
        const token = worker.tokenOf(domain);
        if (token > stale && token <= history.lastToken(domain)) return { name: worker.name, domain, token };
      }
    return undefined;
  }

  #workMs(domain: string, ttlMs: number): number {
    const heldMs = this.#isShard(domain) ? 0 : (this.#stage.history.heldMs.get(domain) ?? 0);
    const observedMs = Math.min(1.5 * heldMs, this.#patienceMs);
    return Math.max(MIN_WORK_MS, Math.min(ttlMs, MAX_WORK_MS), observedMs);
  }

  /** A group holds a shard until its members change, so that time says nothing about the length of the work. */
  #isShard(domain: string): boolean {
    const group = domain.slice(0, domain.lastIndexOf('/'));
    if (domain.split('#')[0] !== shardsName(group)) return false;
    return [...this.#stage.history.live.keys()].some((live) => live.startsWith(membersPrefix(group)));
  }

  #leftMs(): number {
    return this.#endMs - performance.now();
  }
}

function describe({ domain, token, ttlMs }: Tenure): string {
  return `${domain} (token ${token}, TTL ${ttlMs} ms)`;
}
