/**
 * The replicated state: live leases, waiters and finished requests. It is held in memory. `mutate.ts` modifies it,
 * `records.ts` converts it to records for the disk, and `load.ts` rebuilds it from those records.
 */
import { FIRST_CLUSTER_VERSION } from '../../base/cluster-version.js';
import type { StringMap } from '../../base/collections/string-map.js';
import type { AccessState } from '../../base/generated/internal.js';
import type { Domain } from '../../base/ids.js';
import type { Numbering, Revision } from '../../base/revision.js';
import type { Fifo } from '../../base/collections/fifo.js';
import type { Forgettable } from './forgettable.js';
import type { NameIndex } from './name-index.js';
import type { Queue } from './queue.js';
import type { RequestTable } from './requests.js';
import type {
  CoolDown,
  Schedule,
  Semaphore,
  FinishedRequest,
  Lease,
  StateLimits,
  StateSummary,
  Waiter,
} from './types.js';

/** The state at one revision. Other modules read it through the functions of this folder where those exist. */
export interface State {
  /** The revision of the last entry applied. */
  revision: Revision;
  readonly numbering: Numbering;
  /** The number of revisions that the Advances of this incarnation have skipped. */
  skipped: number;
  /** See `base/cluster-version.ts`. */
  clusterVersion: number;
  /** Replaced, never modified, because a snapshot in flight may refer to the previous object. */
  limits: StateLimits;
  /** The cluster's access rules, if it has any. Replaced, never modified. */
  access: AccessState | undefined;
  /** True during the grant freeze, which an EndFreeze ends. It lets leases of an earlier incarnation run out. */
  grantsFrozen: boolean;
  /** By domain, or by slot. */
  readonly leases: StringMap<Domain, Lease>;
  /** By domain or semaphore. No queue is empty. */
  readonly queues: Map<Domain, Queue>;
  /** By domain, or by slot. */
  readonly coolDowns: StringMap<Domain, CoolDown>;
  /** The semaphores, by name. */
  readonly slots: Map<Domain, Slots>;
  readonly forgettable: Forgettable;
  readonly schedules: Map<Domain, Schedule>;
  /** The sorted keys of `schedules`. */
  readonly scheduleNames: NameIndex;
  /** The domains that have readers. This index of `leases` is not stored. */
  readonly shared: Map<Domain, Sharing>;
  /** The sorted keys of `leases`, `shared`, `queues` and `coolDowns`, for List. */
  readonly names: NameIndex;
  readonly requests: RequestTable;
  readonly counts: Counts;
  readonly changes: ChangeLog;
  /** The estimated heap of the leases, waiters, cool-downs, semaphores and schedules, in bytes. */
  footprint: number;
  /** The hashes that are being computed. */
  readonly scans: HashScan[];
}

/** A state hash in progress; see `hash-scan.ts`. */
export interface HashScan {
  /** All names up to this one are collected; '' before the first. */
  cursor: string;
  /** Names after the cursor that are already collected. */
  readonly early: Set<Domain>;
  /** The collected records. The caller empties these lists. */
  readonly leases: Lease[];
  readonly waiters: Waiter[];
  readonly coolDowns: CoolDown[];
  readonly semaphores: Semaphore[];
  readonly schedules: Schedule[];
  readonly finished: FinishedRequest[];
}

/** A semaphore and its taken slots. A slot is taken while it has a lease or a cool-down. */
export interface Slots {
  readonly semaphore: Semaphore;
  readonly taken: boolean[];
  /** The number of taken slots. */
  count: number;
}

/** The readers of one domain; see `shares.ts`. */
interface Sharing {
  readonly token: Revision;
  /** The numbers of the live shares. It is never empty. */
  readonly numbers: Set<number>;
}

/** The quota usage of one principal or prefix. */
export interface Usage {
  leases: number;
  waiters: number;
  coolDowns: number;
}

/** The quota usage by principal and by prefix. */
export interface Counts {
  /** The waiters of all queues. */
  waiters: number;
  /** The number of semaphores that each principal created. */
  readonly names: Map<string, number>;
  /** The number of schedules that each principal created. */
  readonly schedules: Map<string, number>;
  readonly principals: Map<string, Usage>;
  /** Replaced when the limits change. */
  prefixes: ReadonlyMap<string, Usage>;
}

/** The changes since the last snapshot. */
export interface ChangeLog {
  /** The revision of the last snapshot. Requests that finished above it are not in a record yet. */
  takenAt: Revision;
  /** The changed records, by kind and key. */
  readonly dirty: {
    readonly domain: Map<Domain, Dirty>;
    readonly waiter: Map<Waiter, Dirty>;
    readonly coolDown: Map<Domain, Dirty>;
    readonly semaphore: Map<Domain, Dirty>;
    readonly schedule: Map<Domain, Dirty>;
  };
  /** The key of every `finished` record that the table holds, ascending. */
  readonly batches: Fifo<Revision>;
  /** The keys of `finished` records whose requests are all evicted. The next snapshot removes these records. */
  outdated: Revision[];
  /** The estimated size of the next snapshot's changes, in bytes. */
  bytes: number;
}

/** A record that changed since the last snapshot. */
export interface Dirty {
  /** Whether the last snapshot has the record. If so, deleting it from the state must also delete it from the table. */
  readonly stored: boolean;
  /** The record's share of {@link ChangeLog.bytes}. */
  bytes: number;
}

/** Returns the part of the state that goes into a snapshot's meta record. */
export function summaryOf(state: State): StateSummary {
  const { clusterVersion, skipped, access } = state;
  const summary = { forgotten: state.requests.forgotten, grantsFrozen: state.grantsFrozen, limits: state.limits };
  if (clusterVersion === FIRST_CLUSTER_VERSION) return summary;
  return { ...summary, clusterVersion, skipped, ...(access !== undefined && { access }) };
}
