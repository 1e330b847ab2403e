/**
 * Runs one seed in four phases. In the safety phase, faults are injected and no invariant may break. In the liveness
 * phase, the faults are healed and the cluster must converge and serve within a time limit. Then the clients stop and
 * nothing may be left behind. Last, the cluster must keep granting beside faults that leave a majority intact.
 */
import { ERRORS } from '../../../src/base/errors.js';
import type { Domain } from '../../../src/base/ids.js';
import { EVIDENCE_WAIT_MS } from '../../../src/base/verdict.js';
import { notReadyReasons } from '../../../src/server/monitoring/readiness.js';
import { isRepaired } from './checkers/repairs.js';
import { isIdle } from './checkers/safety/forgotten.js';
import { Actor } from './clients/actor.js';
import { FaultInjector } from './faults/inject.js';
import { planFaults } from './faults/plan.js';
import { restartAndTestMajority, survivesFault } from './faults/scripted/intact-majority.js';
import { Stage } from './faults/scripted/stage.js';
import type { SimMember } from './member.js';
import { describeMembers, isListed, isSettled, canLoseDisk } from './membership.js';
import { parametersOf } from './profiles/draw.js';
import { between, stream } from './random.js';
import type { RunOptions, RunResult } from './result.js';
import { World } from './world.js';

/** After healing, the cluster must serve within this many election timeouts plus this many TTLs. */
const LIVE_ELECTIONS = 40;
const LIVE_TTLS = 3;

/** A watcher or node gives up on a silent peer after 15 s by its own clock. This limit adds a margin. */
const WATCH_SILENCE_MS = 20_000;
/** A process listens this long after its start, unless its disk is slow. */
const LISTENING_MS = 10;
/** Clients begin to stop within this time after they are told to. */
const STOPPING_MS = 20;
/** The busy client of a stretched run acquires this many domains at once. */
const BUSY_DOMAINS = 6;
/** Far longer than the phase of partial faults takes. */
const PARTIAL_FAULTS_MS = 180_000;
/** The number of tasks per iteration of Node's event loop. */
const TURN_EVERY = 64;

/** Runs `seed`. The same seed gives the same result on the same source code. Never rejects. */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<RunResult> {
  const run = new Run(seed, options);
  const onError = (error: unknown): void => {
    run.threw(error);
  };
  process.on('unhandledRejection', onError);
  process.on('uncaughtException', onError);
  try {
    await run.execute();
  } catch (error) {
    run.threw(error);
  } finally {
    process.off('unhandledRejection', onError);
    process.off('uncaughtException', onError);
  }
  return run.result();
}

class Run {
  readonly #seed: number;
  readonly #options: RunOptions;
  readonly #world: World;
  readonly #injector: FaultInjector;
  readonly #faults: string[] = [];

  constructor(seed: number, options: RunOptions) {
    this.#seed = seed;
    this.#options = options;
    const drawn = parametersOf(seed);
    const parameters = {
      ...drawn,
      stretch: options.stretch ?? drawn.stretch,
      replica: { ...drawn.replica, ...options.replica },
    };
    this.#world = new World(parameters, options.checkers ?? 'all');
    this.#injector = new FaultInjector(this.#world);
    const plan = planFaults(parameters).filter(({ number }) => options.without?.has(number) !== true);
    for (const fault of plan) {
      this.#world.scheduler.after(fault.at, () => {
        if (this.#world.healed) return;
        const { number, at, kind, ms } = fault;
        this.#faults.push(`${number}: ${kind} at ${at.toFixed(0)} ms for ${ms.toFixed(0)} ms`);
        this.#injector.inject(fault);
      });
    }
  }

  async execute(): Promise<void> {
    const world = this.#world;
    const { startsMs, firstStartsLast, stretch, replica, clients } = world.parameters;
    for (const [at, member] of world.members.entries()) {
      const ms = between(member.streams('first start'), 0, startsMs);
      world.startLater(member, firstStartsLast && at === 0 ? startsMs + LISTENING_MS : ms);
    }
    world.clients.start();
    await this.#runWithFaults(1);
    if (stretch > 1) {
      this.#startBusyClient();
      await this.#runWithFaults(stretch);
    }
    // Node reports unhandled rejections before the next immediate runs.
    await new Promise((resolve) => setImmediate(resolve));
    this.#injector.heal();
    world.trace.record('heal');
    const ttl = clients.ttlMs[1];
    const bound = LIVE_ELECTIONS * replica.electionMaxMs + LIVE_TTLS * ttl;
    const lastMs = 3 * ttl + clients.waitMs[1] + Math.max(clients.coolDownMs[1], clients.minHoldMs[1]) + bound;
    await this.#expectNewLeader(bound);
    await this.#expectWithin('a leader serves', bound, () => world.leader() !== undefined);
    if (replica.autoRepair === true && world.parameters.scenario === undefined) {
      const isRestored = (member: SimMember): boolean => member.gone || isRepaired(world.leader(), member);
      // A failing node stops only when its leader has evidence that the others work.
      const repairMs = bound + EVIDENCE_WAIT_MS;
      await this.#expectWithin('every node has repaired itself', repairMs, () => world.members.every(isRestored));
    }
    // The load of all clients may exceed the capacity of this cluster, so liveness is required for one client only.
    world.clients.stop();
    await this.#runUntil(world.scheduler.now + STOPPING_MS, () => false);
    const probe = world.clients.probe();
    // A worker retries its release for as long as the lease could be live.
    await this.#expectWithin('every client has ended', bound + 30_000, () => world.clients.idle);
    // A node that has not checked its free space since the disk was low makes the client wait for a retry delay.
    const awayMs = world.coverage.counts.has('disk low') ? ERRORS.DISK_FULL.retryDelayMs : 0;
    await this.#expectWithin('a fresh client acquires, renews and releases', bound + awayMs, () => probe.done);
    await this.#expectWithin('every call has ended', bound + 2_000, () => this.#idle());
    if (world.parameters.waitForAllLeases)
      await this.#expectWithin('every lease, wait and cool-down has ended', lastMs, () => this.#empty());
    await this.#expectStableLeader();
    const applied = world.leader()?.replica?.context.applied ?? 0;
    await this.#expectWithin('every member has applied the same entries', bound, () => this.#converged());
    this.#expectNoneStuck(applied);
    // A watcher whose connection was dropped silently receives nothing until the client times out.
    await this.#expectWithin(
      'every watcher has seen every change',
      bound + WATCH_SILENCE_MS,
      () => world.clients.watchersCaughtUp,
    );
    world.clients.endWatchers();
    await this.#expectWithin('every watcher has closed', bound, () => world.clients.watchersIdle);
    await this.#expectWithin('no node keeps a watch', WATCH_SILENCE_MS, () => this.#unwatched());
    await this.#runBesideIntactMajority();
    if (world.failure !== undefined) return;
    world.finish();
    await world.tenures.checkMembers();
  }

  threw(error: unknown): void {
    this.#world.threw(error);
  }

  result(): RunResult {
    const { failure, scheduler, trace, coverage, clients } = this.#world;
    return {
      seed: this.#seed,
      failure,
      digest: trace.digest,
      events: scheduler.count,
      grants: clients.grants,
      counts: Object.fromEntries([...coverage.counts].sort(([left], [right]) => (left < right ? -1 : 1))),
      trace: failure !== undefined || this.#options.trace === true ? trace.lines() : [],
      faults: this.#faults,
    };
  }

  /** Continues the safety phase up to `stretch` times its length. */
  #runWithFaults(stretch: number): Promise<void> {
    const world = this.#world;
    const { durationMs, safetyEvents } = world.parameters;
    return this.#runUntil(
      stretch * durationMs,
      () =>
        (world.eventsSinceLoss >= stretch * safetyEvents || world.lostLeader !== undefined || world.scenarioFinished) &&
        this.#injector.mayHeal,
    );
  }

  /** A scripted scenario has no such phase, and a run that has used copies of directories has no guarantees left. */
  async #runBesideIntactMajority(): Promise<void> {
    const world = this.#world;
    const isOrdinary = world.parameters.scenario === undefined && !world.rolledBack && !world.checksDisabled;
    if (!isOrdinary || world.failure !== undefined || !survivesFault(world)) return;
    let hasEnded = false;
    const random = stream(this.#seed, 'intact majority');
    const faults = this.#injector.stageFaults({ number: 0, at: world.scheduler.now, ms: 0, seed: this.#seed });
    const stage = new Stage(world, random, faults, () => hasEnded);
    stage.begin(restartAndTestMajority(stage).then(() => (hasEnded = true)));
    await this.#expectWithin('the partial faults have ended', PARTIAL_FAULTS_MS, () => hasEnded);
    world.clients.stop();
    await this.#runUntil(world.scheduler.now + STOPPING_MS, () => false);
    await this.#expectWithin('every call has ended', PARTIAL_FAULTS_MS, () => world.clients.idle && this.#idle());
  }

  /** Late in a run, the other clients mostly wait for held domains. This one keeps grants in flight when a fault hits. */
  #startBusyClient(): void {
    const { clients, parameters } = this.#world;
    const domains = Array.from({ length: BUSY_DOMAINS }, (_, at) => `busy${at + 1}` as Domain);
    clients
      .join('busy', (ports) => new Actor(ports))
      .cycle(domains, Math.ceil(parameters.clients.ttlMs[0]), parameters.replica.heartbeatMs)
      .catch((error: unknown) => {
        this.threw(error);
      });
  }

  /**
   * Runs tasks until `condition` holds, the run fails or true time reaches `end`. Each task runs in its own immediate.
   * Node settles all ready promises between two immediates, which costs less than an `await`.
   */
  #runUntil(end: number, condition: () => boolean): Promise<void> {
    const world = this.#world;
    return new Promise((resolve, reject) => {
      let finished = false;
      let planned = 1;
      const next = (): void => {
        if (finished) return;
        try {
          finished = world.failure !== undefined || condition() || !world.scheduler.runNext(end);
        } catch (error) {
          finished = true;
          reject(error instanceof Error ? error : new Error(String(error)));
        }
        if (finished) resolve();
        else if (--planned === 0) for (; planned < TURN_EVERY; planned++) setImmediate(next);
      };
      next();
    });
  }

  /** Reports LIVE unless `condition` holds within `limitMs`. */
  async #expectWithin(what: string, limitMs: number, condition: () => boolean): Promise<void> {
    const world = this.#world;
    if (world.failure !== undefined) return;
    await this.#runUntil(world.scheduler.now + limitMs, condition);
    if (condition()) return;
    const text = `expected within ${Math.round(limitMs)} ms after healing: ${what}`;
    world.report({ code: 'LIVE', text: `${text}\n${describeMembers(world.members)}` });
  }

  /** LIVE: a majority must elect a new leader while the old one is down, or can send but not receive. */
  async #expectNewLeader(limitMs: number): Promise<void> {
    const world = this.#world;
    const { members, network, lostLeader, parameters, coverage } = world;
    const old = lostLeader ?? (parameters.deaf === 'leader' ? world.leader() : undefined);
    if (old === undefined) return;
    if (lostLeader === undefined) {
      if (!canLoseDisk(members, old)) return;
      coverage.count('leader deaf after healing');
      for (const other of members) if (other !== old) network.partition(other.node, old.node);
    }
    // The end of an earlier fault may restore a link or restart the old leader.
    const isBack = (): boolean =>
      old.up && members.some((other) => other !== old && !network.wire.isPartitioned(other.node, old.node));
    await this.#expectWithin(
      `a new leader replaces ${old.node}`,
      limitMs,
      () => (world.leader() !== undefined && old.replica?.context.leadership === undefined) || isBack(),
    );
    if (!isBack()) coverage.count('leader replaced after healing');
    network.heal();
    old.start();
  }

  /**
   * LIVE: a single follower that does not hear the leader cannot depose it. This is checked only in runs without
   * faults, because the last step of a fault could still depose the leader.
   */
  async #expectStableLeader(): Promise<void> {
    const world = this.#world;
    const { members, network, scheduler, parameters, coverage } = world;
    if (parameters.deaf !== 'follower' || this.#faults.length > 0) return;
    const leader = world.leader();
    const follower = members.find((each) => each !== leader && canLoseDisk(members, each));
    if (leader?.replica === undefined || follower === undefined || !isIdle(leader.replica.context)) return;
    coverage.count('follower deaf after healing');
    network.partition(leader.node, follower.node);
    await this.#runUntil(scheduler.now + 2 * parameters.replica.electionMaxMs, () => world.leader() !== leader);
    if (world.leader() !== leader) {
      world.report({
        code: 'LIVE',
        text: `${leader.node} was deposed, although only ${follower.node} could not hear it`,
      });
    }
    network.heal();
  }

  /**
   * STUCK: a member that reports itself ready must catch up, even after it was started from a copy. A rolling restart
   * would otherwise count on it, and lose the quorum.
   */
  #expectNoneStuck(applied: number): void {
    const world = this.#world;
    const commit = world.leader()?.replica?.context.applied ?? 0;
    for (const member of world.members.filter((each) => this.#isActiveMember(each))) {
      const context = member.replica?.context;
      if (context === undefined || context.applied >= Math.min(applied, commit)) continue;
      if (notReadyReasons(context, commit).length === 0)
        world.report({
          code: 'STUCK',
          text: `${member.node} is ready, but stays at entry ${context.applied} of ${commit}`,
        });
    }
  }

  /** Whether the machine is still a member and still has its disk. */
  #isActiveMember(member: SimMember): boolean {
    return !member.gone && isListed(this.#world.leader(), member);
  }

  /** Whether all members have applied the same complete log, with no membership change in progress. */
  #converged(): boolean {
    const leader = this.#world.leader()?.replica?.context;
    if (leader === undefined || !isSettled(leader.raft)) return false;
    const end = leader.applied;
    return this.#world.members.every((member) => {
      if (!this.#isActiveMember(member)) return true;
      const context = member.replica?.context;
      if (context === undefined) return false;
      const { log } = context.raft;
      return context.applied === end && log.compactionPoint.index + log.entries.length === end;
    });
  }

  /** BOUND: no call, ReadIndex round or snapshot transfer is pending on any member. */
  #idle(): boolean {
    return this.#world.members.every((member) => {
      const context = member.replica?.context;
      if (context === undefined) return !this.#isActiveMember(member);
      const { leadership } = context;
      const { calls, parked: held, completed } = context.routing;
      const { transfers } = context.membership;
      const { incoming } = context.snapshot;
      const open =
        leadership === undefined ? 0 : leadership.requests.size + leadership.rounds.length + leadership.waiting.length;
      return (
        member.hasNoCalls &&
        calls.size === 0 &&
        held === 0 &&
        completed.length === 0 &&
        transfers.length === 0 &&
        open === 0 &&
        incoming === undefined
      );
    });
  }

  /** BOUND: no node keeps any state for a watcher. */
  #unwatched(): boolean {
    return this.#world.members.every(({ replica, watched }) => {
      if (replica === undefined) return true;
      const { watchers, streams, principals, byPrefix, prefixLengths, due } = replica.context.watch;
      return (
        [watchers, streams, principals, byPrefix, prefixLengths, due].every(({ size }) => size === 0) && watched === 0
      );
    });
  }

  /** LEAK: no lease, waiter or cool-down is left, and every semaphore slot is free. */
  #empty(): boolean {
    return this.#world.members.every((member) => {
      if (!this.#isActiveMember(member)) return true;
      const lease = member.replica?.context.lease;
      if (lease === undefined) return false;
      const { leases, queues, coolDowns, slots } = lease;
      const closed = leases.size + queues.size + coolDowns.size;
      return closed === 0 && [...slots.values()].every(({ count }) => count === 0);
    });
  }
}
