/** The counts and durations of the workloads. Only the full size gives figures to publish. */

const FULL = {
  name: 'full',
  runs: 5,
  /** A node remembers 65 536 finished requests, and a cycle costs more once that table is full. */
  wideWarmUp: 70_000,
  /** Each load then runs unmeasured, because a wide warm-up leaves the code that runs once per message uncompiled. */
  loadWarmUpMs: 4_000,
  /** Scales the warm-ups of the workloads that have few cycles in flight. */
  loneWarmUp: 4_000,
  /** The length of one measurement. Figures that vary more take a multiple of it. */
  windowMs: 2_000,
  /** Closed loops split a window into turns of half a second. */
  turnsPerWindow: 4,
  /** The wait for the work that a start, a fill or an election leaves behind. */
  settleMs: 1_000,
  /** `shards` is a multiple of `workers` and of 2, so the fewest moves do not depend on ranks. */
  group: { shards: 1_000, workers: 50, ttlMs: 15_000 },
  /**
   * The recovery after a fault exceeds the TTL, so a lost lease counts for the fault that caused it.
   * Only slow hosts have the gap between the restarts of two nodes.
   */
  fleet: { clients: 3_000, ttlMs: 15_000, idleMs: 15_000, recoveryMs: 17_000, restartGapMs: 5_000 },
  /** A fault outlasts the default TTL. `health` and `can-stop` are asked after half of it. */
  halfway: { faultMs: 25_000, afterStopMs: 20_000 },
  lostDisk: { leases: 100_000 },
  /** The clusters grow from one step to the next. */
  bulk: [
    { leases: 100_000, runs: 3 },
    { leases: 1_000_000, runs: 1 },
  ],
  /** A node keeps only the latest changes for its watches. */
  reads: { leases: 100_000, changes: 10_000, tenures: 100_000, schedules: 5_000 },
  schedules: { count: 10_000, idleMs: 20_000 },
  /** A larger storm has a longer TTL, because its holder must renew the leases until all are granted. */
  storms: [
    { leases: 50_000, ttlMs: 15_000 },
    { leases: 200_000, ttlMs: 30_000 },
  ],
  liveLeases: { few: 1_000, many: 1_000_000 },
  watchers: [0, 10, 100],
  growth: { waiters: [10, 1_000], members: [3, 5, 7], leases: 100_000 },
};

/** @typedef {typeof FULL} Size */

/** @satisfies {Record<string, Size>} */
export const SIZES = {
  full: FULL,
  short: {
    ...FULL,
    name: 'short',
    runs: 3,
    wideWarmUp: 12_000,
    loadWarmUpMs: 2_000,
    loneWarmUp: 1_500,
    windowMs: 1_500,
    turnsPerWindow: 3,
    group: { ...FULL.group, ttlMs: 3_000 },
    fleet: { ...FULL.fleet, clients: 300, idleMs: 5_000 },
    storms: [{ leases: 50_000, ttlMs: 15_000 }],
    liveLeases: { few: 1_000, many: 100_000 },
    bulk: [{ leases: 100_000, runs: 3 }],
  },
  smoke: {
    name: 'smoke',
    runs: 1,
    wideWarmUp: 50,
    loadWarmUpMs: 50,
    loneWarmUp: 5,
    windowMs: 50,
    turnsPerWindow: 1,
    settleMs: 50,
    group: { shards: 12, workers: 3, ttlMs: 3_000 },
    fleet: { clients: 12, ttlMs: 12_000, idleMs: 500, recoveryMs: 1_000, restartGapMs: 100 },
    halfway: { faultMs: 3_000, afterStopMs: 500 },
    lostDisk: { leases: 500 },
    bulk: [{ leases: 500, runs: 1 }],
    reads: { leases: 500, changes: 100, tenures: 200, schedules: 5 },
    schedules: { count: 5, idleMs: 1_500 },
    storms: [{ leases: 500, ttlMs: 3_000 }],
    liveLeases: { few: 10, many: 500 },
    watchers: [0, 2],
    growth: { waiters: [2, 10], members: [1, 3], leases: 500 },
  },
};
