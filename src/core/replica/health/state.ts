/** Whether this node is fit to serve: its disk, its alarms and its shutdown. */
import type { NodeId } from '../../../base/ids.js';
import type { Member, MemberKey } from '../../raft/types.js';

/** The start times of the writes in flight, by name, and whether the Raft core was told of a disk stall. */
interface WatchdogState {
  /** Set if the last write was slow: the number of such writes in a row, and the last one's duration and end. */
  slow: { readonly count: number; readonly ms: number; readonly at: number } | undefined;
  readonly writes: Map<string, number>;
  lastWriteMs: number;
  lastStepAt: number | undefined;
  stalled: boolean;
  /** The number of this node's clients, as of the last tick that has reported it. */
  clients: number;
}

/** What a leader knows of one member's disk. */
export interface DiskReport {
  /** The leader's time since which the member has synced a write, or -Infinity. */
  readonly passed: number;
  /** See `recentWriteMs`. */
  readonly writeMs: number;
  readonly isDraining: boolean;
}

/** The tests of one term; see `disk-test.ts`. */
interface DiskTestState {
  term: number;
  /** The number of the latest test. */
  asked: number;
  /** The time at which this member learned of it. */
  askedAt: number;
  /** The test whose write is in flight. */
  pending: { readonly number: number; readonly seq: number } | undefined;
  passed: number | undefined;
  /** Only a leader has any. */
  readonly reports: Map<MemberKey, DiskReport>;
}

/** The state of every member. */
export interface HealthState {
  readonly diskTest: DiskTestState;
  /** Whether the process will soon shut down. It still serves. */
  isDraining: boolean;
  readonly watchdog: WatchdogState;
  /** Free bytes; undefined until first reported. */
  diskFree: number | undefined;
  /** Alarms by name, one line each. */
  readonly alarms: Map<string, string>;
  /** The members that reported a shorter log than they had acknowledged, with the alarm. See `alarms.ts`. */
  readonly rolledBack: Map<NodeId, { readonly member: Member; readonly text: string }>;
  /** When a client that has seen a higher revision than this node may be logged again. */
  nextRevisionWarningAt: number;
  serving: { readonly serving: boolean; readonly leader: NodeId | undefined } | undefined;
  stopping:
    | { readonly since: number; /** True until the leadership transfer ends. */ transferring: boolean; done: boolean }
    | undefined;
}

export function createState(): HealthState {
  return {
    watchdog: { writes: new Map(), lastWriteMs: 0, lastStepAt: undefined, stalled: false, slow: undefined, clients: 0 },
    diskTest: { term: -1, asked: 0, askedAt: 0, pending: undefined, passed: undefined, reports: new Map() },
    isDraining: false,
    diskFree: undefined,
    alarms: new Map(),
    rolledBack: new Map(),
    nextRevisionWarningAt: -Infinity,
    serving: undefined,
    stopping: undefined,
  };
}

/** Records that the process will soon shut down, so that the leader no longer counts on it. */
export function startDraining(health: HealthState): void {
  health.isDraining = true;
}

/** Whether the process is shutting down. */
export function isStopping({ stopping }: HealthState): boolean {
  return stopping !== undefined;
}
