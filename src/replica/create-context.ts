/** Builds a member's in-memory state from the contents of its disk. */
import { assert } from '../base/assert.js';
import { IntegerMap } from '../base/collections/integer-map.js';
import { StringMap } from '../base/collections/string-map.js';
import { createRandom, nextUint32 } from '../base/random.js';
import { createState } from '../lease/load.js';
import { createRaft } from '../raft/raft.js';
import type { RaftOptions } from '../raft/types.js';
import { createWatchdog } from './health/watchdog.js';
import type { Meter } from './metrics.js';
import type { EntryCodec } from './ports.js';
import { createLocalReads } from './requests/local-reads.js';
import { createPacedQueue } from './requests/pacing.js';
import { snapshotRevision } from './revisions/mapping.js';
import { createSnapshotState, entryApplied } from './snapshot/save.js';
import type { Context } from './state.js';
import { createTimerWheel } from './timer-wheel.js';
import type { Loaded, ReplicaOptions } from './types.js';
import { createWatchState } from './watch/state.js';

/** Creates the Raft core and the lease state from `loaded`. All other state starts empty. */
export function createContext(
  options: ReplicaOptions,
  codec: EntryCodec,
  loaded: Loaded,
  meter: Meter | undefined,
): Context {
  const { genesis, snapshot, compactionPoint, entries, hard } = loaded;
  const last = entries.at(-1)?.index ?? compactionPoint.index;
  assert(
    snapshot.index >= compactionPoint.index && snapshot.index <= last,
    () => `snapshot at ${snapshot.index} is outside the log ${compactionPoint.index}–${last}`,
  );
  const raft = createRaft(raftOptions(options, codec, nextUint32(createRandom(options.seed))), {
    hard,
    snapshot,
    compactionPoint,
    entries,
  });
  const revision = snapshotRevision(genesis.history, snapshot.index, loaded.summary);
  const context: Context = {
    options,
    codec,
    meter,
    genesis,
    raft,
    lease: createState(loaded.summary, genesis.history, revision, loaded.records),
    checkpointDeadlines: new StringMap(),
    holdStarts: undefined,
    firstAppliedAt: undefined,
    applied: snapshot.index,
    appliedTerm: snapshot.term,
    time: { nowMs: 0, unixMs: 0 },
    out: [],
    calls: new IntegerMap(),
    callsDue: createTimerWheel(),
    parked: 0,
    callFootprint: 0,
    bulkElements: { renew: 0, acquire: 0 },
    callLimitBytes: options.memoryQuotaBytes,
    memoryQuota: { node: options.self.node, bytes: options.memoryQuotaBytes },
    reads: createPacedQueue(options.stepBudget),
    localReads: createLocalReads(options.stepBudget),
    leadership: undefined,
    completed: [],
    transfers: [],
    peers: new Map(),
    incoming: undefined,
    outgoing: new Map(),
    snapshots: createSnapshotState(snapshot.index, compactionPoint.index),
    watchdog: createWatchdog(),
    watching: createWatchState(revision, options.watch),
    diskFree: undefined,
    alarms: new Map(),
    rolledBack: new Map(),
    revisionAhead: undefined,
    reportedMembers: undefined,
    serving: undefined,
    stopping: undefined,
    lastTickAt: undefined,
  };
  for (const entry of entries) if (entry.index <= snapshot.index) entryApplied(context, entry);
  context.snapshots.dirtySince = undefined;
  return context;
}

function raftOptions(options: ReplicaOptions, codec: EntryCodec, seed: number): RaftOptions {
  const ticks = (ms: number): number => Math.max(1, Math.round(ms / options.tickMs));
  const { self, maxAppendBytes, maxInflightAppends, maxInflightBytes, maxUncommittedBytes, maxUnappliedEntries } =
    options;
  return {
    self,
    heartbeatTicks: ticks(options.heartbeatMs),
    electionMinTicks: ticks(options.electionMinMs),
    electionMaxTicks: ticks(options.electionMaxMs),
    maxAppendBytes,
    maxInflightAppends,
    maxInflightBytes,
    maxUncommittedBytes,
    maxUnappliedEntries,
    immediateCommit: options.immediateCommit,
    seed,
    encodeConfiguration: (configuration) => codec.encodeConfiguration(configuration),
  };
}
