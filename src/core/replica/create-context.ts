/** Builds a member's in-memory state from the contents of its disk. */
import { assert } from '../../base/assert.js';
import { createRandom, nextUint32 } from '../../base/random.js';
import { runToEnd } from '../../base/steps.js';
import { createState } from '../lease/load.js';
import { createRaft } from '../raft/raft.js';
import type { RaftOptions } from '../raft/types.js';
import * as access from './access/state.js';
import * as expiry from './expiry/state.js';
import * as health from './health/state.js';
import { loadHolds } from './holds/state.js';
import * as membership from './membership/state.js';
import * as memory from './memory/state.js';
import type { Meter } from './metrics.js';
import * as peers from './peers/state.js';
import type { Calendar, EntryCodec } from './ports.js';
import * as reads from './reads/state.js';
import * as repair from './repair/state.js';
import { snapshotRevision } from './revisions/mapping.js';
import * as routing from './routing/state.js';
import * as snapshot from './snapshot/state.js';
import type { Context } from './state.js';
import type { Loaded, ReplicaOptions } from './types.js';
import * as watch from './watch/state.js';

/** Creates the Raft core and the lease state from `loaded`. All other state starts empty. */
export function createContext(
  options: ReplicaOptions,
  codec: EntryCodec,
  calendar: Calendar,
  loaded: Loaded,
  meter: Meter | undefined,
): Context {
  const { genesis, snapshot: meta, compactionPoint, entries, hard } = loaded;
  const last = entries.at(-1)?.index ?? compactionPoint.index;
  assert(
    meta.index >= compactionPoint.index && meta.index <= last,
    () => `snapshot at ${meta.index} is outside the log ${compactionPoint.index}–${last}`,
  );
  const seed = nextUint32(createRandom(options.seed));
  const raft = createRaft(raftOptions(options, codec, seed), { hard, snapshot: meta, compactionPoint, entries });
  const revision = snapshotRevision(genesis.numbering, meta.index, loaded.summary);
  const lease = createState(loaded.summary, genesis.numbering, revision, loaded.records);
  return {
    options,
    codec,
    calendar,
    meter,
    genesis,
    raft,
    lease,
    applied: meta.index,
    appliedTerm: meta.term,
    time: { nowMs: 0, unixMs: 0 },
    lastTickAt: undefined,
    out: [],
    leadership: undefined,
    access: access.createState(options.accessFile, loaded.summary.access?.rules),
    expiry: expiry.createState(),
    health: health.createState(),
    holds: runToEnd(loadHolds(lease)),
    membership: membership.createState(),
    memory: memory.createState(options),
    peers: peers.createState(),
    reads: reads.createState(options.stepBudget),
    repair: repair.createState(loaded.repairs ?? []),
    routing: routing.createState(),
    snapshot: snapshot.createState(meta.index, compactionPoint.index, entries),
    watch: watch.createState(revision, options.watch),
  };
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
