/**
 * The parameters of one run, drawn from its seed so that each run tests a different kind of cluster (swarm testing).
 * Small limits make rare paths common. Ordinary runs and mutation tests use the same distribution.
 *
 * Each parameter is drawn from the stream with its name, so a new parameter changes no other.
 * A pair of numbers is a minimum and a maximum. Probabilities are in thousandths.
 */
import type { Domain } from '../../../src/base/ids.js';
import { MAX_PAGE_BYTES, STATE_LIMITS, STEP_BUDGET, WATCH_LIMITS } from '../../../src/base/limits.js';
import { NODE_CHECKS_PER_SECOND, NODE_POLLS_PER_SECOND } from '../../../src/base/protocol-times.js';
import { nextInt, type Random } from '../../../src/base/random.js';
import type { StateLimits } from '../../../src/core/lease/types.js';
import type { ReplicaOptions } from '../../../src/core/replica/types.js';
import { FAULT_WEIGHTS, type FaultKind } from './faults/kinds.js';
import type { NetworkParameters } from './network/parameters.js';
import { type Costs, costsAt } from './processor.js';
import { between, chance, skewed, skewedInt, split, stream, type Streams, weighted } from './random.js';

/** The replica options that are the same for every member. */
export type ReplicaParameters = Omit<ReplicaOptions, 'self' | 'addresses' | 'seed' | 'limits' | 'maxClusterVersion'>;

/** Disk latencies: `syncMs` for a sync and `stepMs` for any other operation. */
export interface DiskParameters {
  readonly syncMs: readonly [number, number];
  readonly stepMs: readonly [number, number];
  /** A byte-level disk runs a recovery trial before one in this many operations. */
  readonly trialEvery: number;
}

/** The clients and their workload. */
export interface ClientParameters {
  /** The number of processes that run the production client. */
  readonly workers: number;
  /** The number of sessions that use the protocol directly, without the client library. */
  readonly rawSessions: number;
  /** Library clients and raw sessions use the production channels and admission layer, instead of direct calls. */
  readonly pipeline: boolean;
  readonly domains: number;
  /** Extra domains that only a scripted scenario uses. They are checked like the others. */
  readonly reserved?: readonly Domain[];
  readonly ttlMs: readonly [number, number];
  /** The delay between two actions of one client. */
  readonly pauseMs: readonly [number, number];
  /** The latency between a client and a node. */
  readonly latencyMs: readonly [number, number];
  /** The probability that a call or its response is lost. */
  readonly loss: number;
  /** The probability that a worker's machine is suspended during a lease. */
  readonly sleeps: number;
  /** The probability that a raw session lets a lease run out and then acts at about the time of its expiry. */
  readonly leftToExpire: number;
  /** The probability that an acquire may wait. `waitMs` says for how long. */
  readonly waits: number;
  readonly waitMs: readonly [number, number];
  /** The probability that an acquire asks for a cool-down. `coolDownMs` gives its length. */
  readonly coolDowns: number;
  readonly coolDownMs: readonly [number, number];
  /** The probability that an acquire asks for a minimum hold. `minHoldMs` gives its length. */
  readonly minHolds: number;
  readonly minHoldMs: readonly [number, number];
  /** The probability that an acquire is for one of the domains that have readers. */
  readonly readers: number;
  /** The number of slots of each domain. A domain with 1 slot is an exclusive lock, any other is a semaphore. */
  readonly slots: readonly number[];
  /** The number of processes that watch with the production client. It is small, because each receives every change. */
  readonly watchers: number;
  /** The probability that a watcher stops reading for a while after an observation. */
  readonly readPauses: number;
  /** The number of messages that can be in flight on a watch or a pipeline before the sender sees backpressure. */
  readonly window: number;
  /** The mean interval at which an operator changes the limits, or 0 for never. */
  readonly limitsEveryMs: number;
  /** The mean interval at which an operator resizes, deletes or lists semaphores. Absent or 0 for never. */
  readonly semaphoresEveryMs?: number;
  /** The mean interval at which an operator changes the membership, or 0 for never. */
  readonly membersEveryMs: number;
}

/** All parameters of one run. */
export interface Parameters {
  readonly seed: number;
  /** The number of initial members. */
  readonly nodes: number;
  /** The number of machines with empty disks that wait to be added. */
  readonly spares: number;
  /** Every client call and record goes through the real codecs, and the disk holds bytes. */
  readonly codecs: boolean;
  readonly replica: ReplicaParameters;
  readonly network: NetworkParameters;
  readonly disk: DiskParameters;
  readonly clients: ClientParameters;
  readonly costs: Costs;
  /** Each node's budget for liveness checks. */
  readonly checksPerSecond: number;
  readonly limits: StateLimits;
  readonly freezeMs: number;
  /** Whether every node has an access file. Only scenarios set it. */
  readonly accessFiles?: boolean;
  /** The maximum delay between the arrival of an event at a process and the executor turn that handles it. */
  readonly turnMs: number;
  /** The clock rate of each machine. The guarantees assume 0.99 to 1.01. */
  readonly rates: readonly number[];
  /** The initial error of each member's wall clock. */
  readonly wallOffsetsMs: readonly number[];
  /** All members start within this much true time. */
  readonly startsMs: number;
  /** The first member, which writes Genesis, starts after the others, so it does not have to ask any of them twice. */
  readonly firstStartsLast: boolean;
  /** The length of the safety phase in true time. */
  readonly durationMs: number;
  /**
   * The safety phase ends early after this many events; may be Infinity. Without the limit, the busiest tenth of the
   * runs would take a third of the time. The count starts again when all directories are lost or rolled back, so that
   * the cluster also grants under faults afterwards.
   */
  readonly safetyEvents: number;
  /**
   * Multiplies `durationMs` and `safetyEvents`. Faults that occur once stay within the first `durationMs`, so a stretched
   * run shows how the cluster works after them.
   */
  readonly stretch: number;
  /** The final phase also waits until all unreleased leases have expired. */
  readonly waitForAllLeases: boolean;
  /** The mean true time between two faults. */
  readonly faultEveryMs: number;
  /** The duration of a fault in true time. */
  readonly faultMs: readonly [number, number];
  readonly faultWeights: readonly (readonly [FaultKind, number])[];
  /** Faults that occur at most once. `part` is the initial fraction of the safety phase in which the fault starts. */
  readonly onceFaults: readonly (readonly [kind: FaultKind, perMille: number, part: number])[];
  /** The name of the scripted scenario that the fault kind `plot` runs. */
  readonly scenario?: string;
  /**
   * A one-way partition that is added after healing. With `leader`, the leader receives nothing until it is replaced.
   * With `follower`, one follower does not hear the leader for a while.
   */
  readonly deaf: 'leader' | 'follower' | 'nobody';
}

const NODES = [
  [3, 73],
  [5, 6],
  [1, 6],
  [2, 5],
  [4, 3],
  [7, 1],
  [6, 1],
] as const;

/** Draws the parameters of a general run. `profiles/draw.ts` specialises them for some seeds. */
export function drawParameters(seed: number): Parameters {
  const of = split(stream(seed, 'parameters'));
  const nodes = weighted(of('nodes'), NODES);
  const scale = weighted(of('scale'), [
    [0.2, 7],
    [0.4, 1.7],
    [1, 0.3],
  ] as const);
  const replica = { ...drawReplica(split(of('replica')), scale), watch: drawWatch(of) };
  const clients = { ...drawClients(split(of('clients')), replica), ...drawWatchers(of) };
  // Tiny budgets make the nodes treat a few clients like a large fleet.
  const isCrowded = clients.pipeline && chance(of('crowded'), 300);
  const deaf = weighted(of('deaf'), [
    ['leader', 1],
    ['follower', 3],
    ['nobody', 16],
  ] as const);
  return {
    seed,
    nodes,
    spares: 0,
    codecs: chance(of('codecs'), 280),
    replica: isCrowded ? { ...replica, pollsPerSecond: skewed(of('pollsPerSecond'), 0.2, 2) } : replica,
    network: drawNetwork(split(of('network')), replica),
    disk: {
      syncMs: [0.1, skewed(of('syncMs'), 0.3, replica.electionMinMs / 12)],
      stepMs: [0.01, skewed(of('stepMs'), 0.05, 2)],
      trialEvery: skewedInt(of('trialEvery'), 20, 300),
    },
    clients: {
      ...clients,
      ...drawMinHolds(of, clients.ttlMs[0]),
      readers: chance(of('readers'), 60) ? nextInt(of('readers'), 300, 900) : 0,
      limitsEveryMs: drawLimitsEvery(of('limits operator'), clients.ttlMs[0]),
      semaphoresEveryMs: drawSemaphoresEvery(of('semaphore operator'), clients.ttlMs[0]),
      membersEveryMs: 0,
    },
    costs: costsAt(clients.pipeline && chance(of('costs'), 400) ? skewed(of('costs'), 1, 50 * scale) : 0),
    checksPerSecond: isCrowded ? skewed(of('checksPerSecond'), 1, 20) : NODE_CHECKS_PER_SECOND,
    limits: drawLimits(of),
    freezeMs: chance(of('holdMs'), 100) ? nextInt(of('holdMs'), 100, 2_000) : 0,
    turnMs: chance(of('turnMs'), 400) ? skewed(of('turnMs'), 0.1, replica.tickMs) : 0,
    rates: Array.from({ length: nodes }, () => drawRate(of('rates'))),
    wallOffsetsMs: drawWallOffsets(of('wallOffsetsMs'), nodes),
    ...drawStarts(of, replica),
    durationMs: between(of('durationMs'), 1, 1.6) * clients.ttlMs[0],
    ...drawLength(of, deaf),
    waitForAllLeases: chance(of('waitForAllLeases'), 300),
    faultEveryMs: skewed(of('faultEveryMs'), 150, 2_500),
    // From less than a heartbeat to more than a lease.
    faultMs: [replica.heartbeatMs / 2, 1.5 * clients.ttlMs[1]],
    faultWeights: FAULT_WEIGHTS.map(([kind, weight]) => [
      kind,
      chance(of(`weight of ${kind}`), 450) ? 0 : weight * skewed(of(`weight of ${kind}`), 0.3, 3),
    ]),
    onceFaults: [
      ['clone', 25, 0.3],
      ['old expiry', 150, 0.7],
      ['second leader unheard', 15, 0.3],
      ['short appends', 100, 0],
      ['term without the log', 20, 1],
      ['roll back all', 120, 0.6],
      ['restore', 150, 0.4],
    ],
    deaf,
  };
}

/**
 * Short runs heal in the middle of a bootstrap or a first election, and stretched runs make most of the grants. A run
 * without a limit on its events is not stretched, because it could then take minutes. Nor is one with a deaf
 * follower, whose check needs a run that ends before its first fault.
 */
function drawLength(of: Streams, deaf: Parameters['deaf']): Pick<Parameters, 'safetyEvents' | 'stretch'> {
  if (chance(of('length'), 100)) return { safetyEvents: Infinity, stretch: 1 };
  return { safetyEvents: 3_200, stretch: deaf !== 'follower' && chance(of('stretch'), 700) ? 3 : 1 };
}

/** Draws a machine's clock rate. The extremes of the allowed range are favoured, because bugs show there. */
export function drawRate(random: Random): number {
  const kind = weighted(random, [
    ['true', 1],
    ['fast', 2],
    ['slow', 2],
    ['some', 2],
  ] as const);
  switch (kind) {
    case 'true':
      return 1;
    case 'fast':
      return 1.01;
    case 'slow':
      return 0.99;
    case 'some':
      return between(random, 0.99, 1.01);
  }
}

/** Most runs bootstrap at once, because they test what happens afterwards. */
function drawStarts(
  of: Streams,
  { electionMaxMs }: ReplicaParameters,
): Pick<Parameters, 'startsMs' | 'firstStartsLast'> {
  return chance(of('startsMs'), 300)
    ? { startsMs: 2 * electionMaxMs, firstStartsLast: false }
    : { startsMs: 20, firstStartsLast: true };
}

function drawReplica(of: Streams, scale: number): Omit<ReplicaParameters, 'watch'> {
  const electionMinMs = 500 * scale;
  // Some runs have a very narrow range of timeouts, which causes split votes.
  const electionMaxMs = electionMinMs * (chance(of('electionMaxMs'), 100) ? 1.1 : 2);
  return {
    tickMs: 50 * scale,
    heartbeatMs: 125 * scale,
    electionMinMs,
    electionMaxMs,
    // These runs never reach the next three limits; `tight.full.io.test.ts` lowers them.
    memoryQuotaBytes: 2 ** 30,
    maxPageBytes: MAX_PAGE_BYTES,
    stepBudget: STEP_BUDGET,
    diskFloorBytes: 1_000,
    maxAppendBytes: skewedInt(of('maxAppendBytes'), 1, 100_000),
    maxInflightAppends: skewedInt(of('maxInflightAppends'), 1, 64),
    maxInflightBytes: skewedInt(of('maxInflightBytes'), 100, 1_000_000),
    maxUncommittedBytes: chance(of('maxUncommittedBytes'), 200)
      ? skewedInt(of('maxUncommittedBytes'), 200, 5_000)
      : 16 * 1024 * 1024,
    maxUnappliedEntries: chance(of('maxUnappliedEntries'), 200) ? skewedInt(of('maxUnappliedEntries'), 2, 50) : 50_000,
    // A new leader inherits more leases than this, so some are used or end before their timers have started.
    timersPerTick: 1,
    snapshotAfterBytes: skewedInt(of('snapshotAfterBytes'), 100, 5_000),
    snapshotAfterMs: skewedInt(of('snapshotAfterMs'), 5, 500),
    logKeepBytes: skewedInt(of('logKeepBytes'), 20, 4_000),
    logKeepTransferBytes: chance(of('logKeepTransferBytes'), 300)
      ? skewedInt(of('logKeepTransferBytes'), 500, 5_000)
      : 1_000_000,
    maxHeldCalls: chance(of('maxHeldCalls'), 200) ? skewedInt(of('maxHeldCalls'), 1, 10) : 10_000,
    // From less than an election to about as long as a lease.
    waiterGraceMs: skewedInt(of('waiterGraceMs'), 40, 3 * electionMaxMs),
    pollsPerSecond: NODE_POLLS_PER_SECOND,
    auditGrants: chance(of('auditGrants'), 500),
    auditReleases: chance(of('auditReleases'), 500),
  };
}

function drawNetwork(of: Streams, { electionMinMs }: Pick<ReplicaParameters, 'electionMinMs'>): NetworkParameters {
  const bad = chance(of('bad'), 600);
  return {
    latencyMs: [0.05, skewed(of('latencyMs'), 0.2, electionMinMs / 12)],
    spikeChance: chance(of('spikeChance'), 500) ? nextInt(of('spikeChance'), 0, 50) : 0,
    loss: bad && chance(of('loss'), 500) ? skewedInt(of('loss'), 1, 300) : 0,
    duplicate: bad && chance(of('duplicate'), 500) ? skewedInt(of('duplicate'), 1, 500) : 0,
    replay: bad && chance(of('replay'), 500) ? skewedInt(of('replay'), 1, 200) : 0,
    reorder: bad && chance(of('reorder'), 500),
    chunkTwice: 0,
    keepAliveMs: between(of('keepAliveMs'), 2, 10) * electionMinMs,
    chunkBytes: skewedInt(of('chunkBytes'), 1, 4_000),
    room: skewedInt(of('room'), 4, 1_000),
  };
}

function drawClients(
  of: Streams,
  { electionMaxMs }: Pick<ReplicaParameters, 'electionMaxMs'>,
): Omit<ClientParameters, keyof Watchers | keyof MinHolds | 'readers' | 'limitsEveryMs' | 'membersEveryMs'> {
  const least = 3 * electionMaxMs;
  const domains = weighted(of('domains'), [
    [1, 1],
    [8, 3],
    [20, 5],
  ] as const);
  const counts = chance(of('counts'), 450) ? 300 : 0;
  return {
    workers: nextInt(of('workers'), 1, 3),
    rawSessions: nextInt(of('rawSessions'), 1, 4),
    pipeline: chance(of('pipeline'), 330),
    domains,
    ttlMs: [least, least * skewed(of('ttlMs'), 1.1, 2)],
    pauseMs: [1, electionMaxMs * skewed(of('pauseMs'), 0.02, 0.12)],
    latencyMs: [0.05, skewed(of('latencyMs'), 0.2, electionMaxMs / 16)],
    loss: chance(of('loss'), 500) ? skewedInt(of('loss'), 1, 100) : 0,
    sleeps: chance(of('sleeps'), 400) ? skewedInt(of('sleeps'), 20, 300) : 0,
    leftToExpire: skewedInt(of('leftToExpire'), 10, 100),
    waits: chance(of('waits'), 850) ? skewedInt(of('waits'), 150, 900) : 0,
    waitMs: [20, 2 * least],
    coolDowns: chance(of('coolDowns'), 400) ? skewedInt(of('coolDowns'), 50, 600) : 0,
    coolDownMs: [1, least],
    slots: Array.from({ length: domains }, () => (chance(of('slots'), counts) ? nextInt(of('slots'), 2, 4) : 1)),
  };
}

/** The client parameters that concern minimum holds. */
type MinHolds = Pick<ClientParameters, 'minHolds' | 'minHoldMs'>;

/** Few runs have minimum holds, because a closed domain is not granted. The longest holds outlast an unrenewed lease. */
function drawMinHolds(of: Streams, leastTtlMs: number): MinHolds {
  return {
    minHolds: chance(of('minHolds'), 95) ? skewedInt(of('minHolds'), 150, 700) : 0,
    minHoldMs: [leastTtlMs / 10, 3 * leastTtlMs],
  };
}

/** The client parameters that concern watchers. */
type Watchers = Pick<ClientParameters, 'watchers' | 'readPauses' | 'window'>;

function drawWatchers(of: Streams): Watchers {
  return {
    watchers: weighted(of('watchers'), [
      [0, 6],
      [1, 3],
      [2, 1],
    ] as const),
    readPauses: chance(of('readPauses'), 600) ? skewedInt(of('readPauses'), 10, 400) : 0,
    window: nextInt(of('window'), 1, 3),
  };
}

/** Draws the sizes of the watch history and of watch messages. They are usually tiny. */
function drawWatch(of: Streams): ReplicaParameters['watch'] {
  // As with the real limits, any single change fits in a message. Often the changes of one entry together do not.
  const messageBytes = chance(of('messageBytes'), 600)
    ? nextInt(of('messageBytes'), 190, 350)
    : skewedInt(of('messageBytes'), 350, 10_000);
  return {
    ...WATCH_LIMITS,
    ringBytes: skewedInt(of('ringBytes'), 200, 100_000),
    batchBytes: skewedInt(of('batchBytes'), 100, messageBytes),
    messageBytes,
  };
}

/** Draws the limits of the state machine. Most runs lower only the number of remembered requests; some lower all. */
function drawLimits(of: Streams): StateLimits {
  const finishedRequests = chance(of('finishedRequests'), 700) ? skewedInt(of('finishedRequests'), 3, 40) : 65_536;
  if (!chance(of('low limits'), 150)) return { ...STATE_LIMITS, finishedRequests };
  return {
    finishedRequests,
    queue: skewedInt(of('queue'), 1, 5),
    leasesPerPrincipal: skewedInt(of('leasesPerPrincipal'), 2, 8),
    waitersPerPrincipal: skewedInt(of('waitersPerPrincipal'), 1, 5),
    semaphores: nextInt(of('semaphores'), 0, 4),
    prefixes: [{ prefix: 'd1', leases: nextInt(of('leases'), 1, 4), waiters: nextInt(of('waiters'), 0, 3) }],
  };
}

/** In some runs an operator changes the limits, from a few times to a few dozen times. */
function drawLimitsEvery(random: Random, leastTtlMs: number): number {
  return chance(random, 120) ? skewed(random, leastTtlMs / 20, leastTtlMs / 3) : 0;
}

function drawSemaphoresEvery(random: Random, leastTtlMs: number): number {
  return chance(random, 300) ? skewed(random, leastTtlMs / 20, leastTtlMs / 3) : 0;
}

/** The wall clocks are usually close together, and sometimes too far apart for a bootstrap. */
function drawWallOffsets(random: Random, nodes: number): number[] {
  const spreadMs = weighted(random, [
    [10, 5],
    [3_000, 3],
    [9_000, 2],
    [15_000, 1],
  ] as const);
  return Array.from({ length: nodes }, () => between(random, 0, spreadMs));
}
