/** The workload of the scenarios that measure for how long a cluster grants nothing. */
import type { Domain } from '../../../../../src/base/ids.js';
import { LOG_KEEP_BYTES, SNAPSHOT_AFTER_BYTES, SNAPSHOT_AFTER_MS } from '../../../../../src/base/limits.js';
import { DISK_TEST_MS } from '../../../../../src/base/verdict.js';
import { Actor } from '../../clients/actor.js';
import type { SimMember } from '../../member.js';
import type { Parameters } from '../../parameters.js';
import { between } from '../../random.js';
import { fleetOverrides } from './fleet.js';
import { DOMAIN, type Stage } from './stage.js';

const DEFAULT_TTL_MS = 15_000;
const CYCLE_MS = 250;
const BURST_CALLS = 100;
const DOMAINS = Array.from({ length: 64 }, (_, at) => `cycle${at + 1}` as Domain);
/** This metadata needs a full packet. */
const LARGE = { filler: 'x'.repeat(2_000) };

/** The load is the only workload, and the network has no fault of its own. */
export function loadOverrides(parameters: Parameters): Partial<Parameters> {
  const network = { ...parameters.network, reorder: false, duplicate: 0, replay: 0, spikeChance: 0 };
  const fleet = fleetOverrides(parameters, [DOMAIN, ...DOMAINS], 1);
  const replica = { ...parameters.replica, ...fleet.replica, diskTestMs: DISK_TEST_MS };
  return { ...fleet, replica, network, codecs: true, costs: parameters.costs };
}

/** Like {@link loadOverrides}, but snapshots are as rare as in production, which matters on slow disks. */
export function withDefaultSnapshots(parameters: Parameters): Partial<Parameters> {
  const loaded = { ...parameters, ...loadOverrides(parameters) };
  return {
    ...loaded,
    replica: {
      ...loaded.replica,
      snapshotAfterBytes: SNAPSHOT_AFTER_BYTES,
      snapshotAfterMs: SNAPSHOT_AFTER_MS,
      logKeepBytes: LOG_KEEP_BYTES,
    },
  };
}

/** A client that reaches all nodes. It holds one lease, and keeps acquiring and releasing others. */
export class Load {
  readonly held: Awaited<ReturnType<Actor['hold']>>;
  readonly #stage: Stage;
  readonly #grantedAt: number[] = [];
  #isStopped = false;
  #isPaused = false;

  private constructor(stage: Stage, held: Load['held']) {
    this.#stage = stage;
    this.held = held;
  }

  /** Resolves once the load is steady, at a random moment between two echoes. */
  static async start(stage: Stage, largeEvery: number): Promise<Load> {
    const client = stage.world.clients.join('load', (ports) => new Actor(ports));
    const load = new Load(stage, await stage.orWaitForever(client.hold(DOMAIN, DEFAULT_TTL_MS)));
    stage.begin(load.#run(client, largeEvery));
    await stage.wait(between(stage.random, 4_000, 9_000));
    return load;
  }

  /** Acquires `count` leases with large metadata, and keeps them. */
  static async holdLarge(stage: Stage, count: number): Promise<void> {
    const client = stage.world.clients.join('large', (ports) => new Actor(ports));
    for (const domain of DOMAINS.slice(0, count)) await client.hold(domain, DEFAULT_TTL_MS, 0, LARGE);
  }

  /** Sends `leader` many acquires with large metadata at once, and returns about how many bytes their entries have. */
  static burst(stage: Stage, leader: SimMember): number {
    const metadata = Object.entries(LARGE);
    const calls = Array.from({ length: BURST_CALLS }, (_, at) =>
      stage.request({ domain: `burst${at}` as Domain, metadata }),
    );
    stage.begin(stage.holder.burst(leader.node, calls));
    return BURST_CALLS * LARGE.filler.length;
  }

  /** Leaves only the renewals, until {@link resume}. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Waits for `ms`, and returns the longest part of that time without a grant. */
  async longestGapMs(ms: number): Promise<number> {
    const { scheduler } = this.#stage.world;
    const from = scheduler.now;
    await this.#stage.wait(ms);
    const times = [from, ...this.#grantedAt.filter((at) => at > from), scheduler.now];
    return Math.max(...times.slice(1).map((at, before) => at - (times[before] ?? at)));
  }

  async #run(client: Actor, largeEvery: number): Promise<void> {
    const cycle = async (number: number): Promise<void> => {
      const domain = DOMAINS[number % DOMAINS.length] ?? DOMAIN;
      const lease = await client.hold(domain, DEFAULT_TTL_MS, 0, number % largeEvery === 0 ? LARGE : {});
      if (lease === undefined) return;
      this.#grantedAt.push(this.#stage.world.scheduler.now);
      await lease.release();
    };
    for (let number = 1; !this.#isStopped; number++) {
      if (!this.#isPaused) this.#stage.begin(cycle(number));
      await this.#stage.wait(CYCLE_MS);
    }
  }
}
