import type { BootId, NodeId } from '../../src/base/ids.js';
import type { StateLimits } from '../../src/lease/types.js';
import type { Executor } from '../../src/node/executor.js';
import type { Member } from '../../src/raft/types.js';
import type { Meter } from '../../src/replica/metrics.js';
import type { SleepingReplica } from '../../src/replica/replica.js';
import type { CallResult, Event, ReplicaOptions } from '../../src/replica/types.js';
import type { MemoryDisk, MemoryStore } from '../../src/testing/memory-store.js';

/** One node of a `MemoryCluster`. Its disk survives restarts. */
export interface ClusterNode {
  readonly member: Member;
  readonly disk: MemoryDisk;
  running:
    | {
        readonly executor: Executor;
        readonly replica: SleepingReplica;
        readonly store: MemoryStore;
        readonly boot: BootId;
      }
    | undefined;
  paused: boolean;
  /** The error of the wall clock. */
  wallOffsetMs: number;
  readonly inbox: Event[];
  readonly logs: {
    readonly level: string;
    readonly message: string;
    readonly fields: Readonly<Record<string, string | number>>;
  }[];
  failed: { readonly cause: 'disk' | 'assertion'; readonly error: Error } | undefined;
}

/** The settings of a `MemoryCluster`. */
export interface ClusterSettings {
  readonly nodes?: number;
  readonly seed?: number;
  readonly options?: Partial<ReplicaOptions>;
  readonly holdMs?: number;
  readonly limits?: Partial<StateLimits>;
  /** If false, writes complete before they are synced, so a crash loses acknowledged data. The default is true. */
  readonly sync?: boolean;
  /** Called at each start of a node. */
  readonly meter?: (name: string) => Meter;
}

/** A client's call and, once it has arrived, its result. */
export interface ClusterCall {
  readonly id: number;
  readonly node: NodeId;
  readonly sentAt: number;
  result: CallResult | undefined;
  answeredAt: number | undefined;
}
