/** One member of a lease scenario. */
import type { Incarnation } from '../../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../../src/base/limits.js';
import type { Revision } from '../../../../src/base/revision.js';
import type { Member } from '../../../../src/core/raft/types.js';
import type { Genesis, ReplicaOptions } from '../../../../src/core/replica/types.js';
import { openMemoryStore } from '../../../../src/testing/memory-store.js';
import { ClusterNode, type NodeRuntime } from '../../../support/cluster-node.js';
import type { DiskView, NodeView } from './invariants.js';
import { viewOf } from './node-view.js';

/** The holder of every lease. */
export const HOLDER = 'client';
/** The wall clock at time 0. */
export const START_UNIX_MS = 1_800_000_000_000;
/**
 * A token is the base plus the index of its entry, and traces show only that index. The base is ahead of every wall clock
 * in a scenario, so that no Advance skips revisions.
 */
export const BASE = (START_UNIX_MS + 7 * 86_400_000) * 1_000;
/** The differences from a production node. */
const OPTIONS = {
  immediateCommit: true,
  // Only the `snap` command saves a snapshot.
  snapshotAfterMs: 1_000_000,
  maxInflightAppends: 16,
};

type OwnOptions = Pick<ReplicaOptions, 'seed' | 'logKeepBytes' | 'maxUncommittedBytes'>;

/** Returns the Genesis of a scenario that starts without a bootstrap. */
export function genesisOf(
  members: readonly Member[],
  settings: { readonly finishedRequests: number; readonly freezeMs: number },
): Genesis {
  return {
    incarnation: 'f'.repeat(32) as Incarnation,
    cluster: 'scenario',
    numbering: { base: BASE as Revision, start: 0 },
    startTerm: 0,
    freezeMs: settings.freezeMs,
    limits: { ...STATE_LIMITS, finishedRequests: settings.finishedRequests },
    members,
    stateDigest: '',
  };
}

/** A node whose disk completes a write when the scenario says so. */
export class ReplicaNode extends ClusterNode {
  /** While set, a write completes only on `fsync`. */
  stalled = false;
  /** Completes the write in flight. */
  complete: (() => void) | undefined;
  readonly #options: OwnOptions;

  constructor(member: Member, genesis: Genesis, options: OwnOptions) {
    super(member, genesis);
    this.#options = options;
  }

  /** Starts the process from its disk. `print` receives a line for each snapshot and each audit record. */
  startTraced(print: (line: string) => void, runtime: Omit<NodeRuntime, 'store' | 'startUnixMs'>): void {
    const store = openMemoryStore(this.disk, {
      schedule: (complete) => {
        this.complete = complete;
      },
    });
    const save = store.saveSnapshot.bind(store);
    store.saveSnapshot = (snapshot) => {
      save(snapshot);
      print(`${this.name} cuts at ${snapshot.meta.index}`);
    };
    const log: NodeRuntime['log'] = ({ level, message, fields: { domain, token, holder } }) => {
      if (level === 'audit') print([`${this.name}: ${message}`, domain, token, holder].join(' '));
    };
    const seed = this.#options.seed + this.run + 1;
    this.start({ ...OPTIONS, ...this.#options, seed }, { ...runtime, store, log, startUnixMs: START_UNIX_MS });
    this.stalled = false;
  }

  /** Ends the process. With `lose`, the write in flight is lost too. */
  crash(lose: boolean): void {
    this.running?.store.crash({ lose: 'unsynced', inFlight: lose ? 'lost' : 'kept' });
    this.halt();
    this.complete = undefined;
  }

  /** Returns the running member for the invariants. */
  view(): NodeView {
    const { raft, applied } = this.up().context;
    return viewOf(raft, { member: this.member, run: this.run, applied });
  }

  /** Returns the durable state for the invariants. */
  diskView(): DiskView {
    const { hard, compactionPoint, entries, table } = this.disk.image;
    return {
      member: this.member,
      hard,
      last: entries.at(-1)?.index ?? compactionPoint.index,
      snapshotIndex: table.snapshot.index,
      termAt: (index) =>
        index === compactionPoint.index ? compactionPoint.term : entries[index - compactionPoint.index - 1]?.term,
    };
  }
}
