/**
 * The in-memory state of one member. Each part declares its state in the `state.ts` of its folder, and only that folder
 * uses those fields. Times are monotonic milliseconds unless a name says otherwise.
 */
import type { Header } from '../../base/api.js';
import type { Failure } from '../../base/errors.js';
import type { Revision } from '../../base/revision.js';
import type { State } from '../lease/state.js';
import type { Raft } from '../raft/raft.js';
import type { Effect as RaftEffect } from '../raft/types.js';
import { leaderOf } from '../raft/view.js';
import type { AccessLeaderState, AccessState } from './access/state.js';
import type { ExpiryLeaderState, ExpiryState } from './expiry/state.js';
import type { HealthState } from './health/state.js';
import type { HoldsLeaderState, HoldsState } from './holds/state.js';
import type { LeaderState } from './leader/state.js';
import type { LifelinesLeaderState } from './lifelines/state.js';
import type { MembershipLeaderState, MembershipState } from './membership/state.js';
import type { MemoryState } from './memory/state.js';
import type { Meter } from './metrics.js';
import type { PeersState } from './peers/state.js';
import type { Calendar, EntryCodec } from './ports.js';
import type { ReadsState } from './reads/state.js';
import type { RepairLeaderState, RepairState } from './repair/state.js';
import type { RevisionsLeaderState } from './revisions/state.js';
import type { RoutingState } from './routing/state.js';
import type { SchedulesLeaderState } from './schedules/state.js';
import type { SnapshotLeaderState, SnapshotState } from './snapshot/state.js';
import type { CallId, CallResult, Effect, Genesis, LogFields, ReplicaOptions, Time } from './types.js';
import type { WaitersLeaderState } from './waiters/state.js';
import type { WatchState } from './watch/state.js';

/** The due time of a part whose work continues at every tick or step. */
export const EVERY_TICK = -Infinity;

/** The state that the parts keep on every member. */
export interface PartStates {
  readonly access: AccessState;
  readonly expiry: ExpiryState;
  readonly health: HealthState;
  holds: HoldsState;
  readonly membership: MembershipState;
  readonly memory: MemoryState;
  readonly peers: PeersState;
  readonly reads: ReadsState;
  readonly repair: RepairState;
  readonly routing: RoutingState;
  readonly snapshot: SnapshotState;
  readonly watch: WatchState;
}

/** The state that the parts keep only on a leader. */
export interface PartLeaderStates {
  readonly access: AccessLeaderState;
  readonly expiry: ExpiryLeaderState;
  readonly holds: HoldsLeaderState;
  readonly lifelines: LifelinesLeaderState;
  readonly membership: MembershipLeaderState;
  readonly repair: RepairLeaderState;
  readonly revisions: RevisionsLeaderState;
  readonly schedules: SchedulesLeaderState;
  readonly snapshot: SnapshotLeaderState;
  readonly waiters: WaitersLeaderState;
}

/** The leader's state for one term. It is discarded at step-down, so a re-elected node cannot use outdated timers. */
export interface Leadership extends LeaderState, PartLeaderStates {
  readonly term: number;
  /** Set when the leader's no-op is applied. No request starts before that. */
  ready: { readonly since: number } | undefined;
}

/** The whole in-memory state of one member. */
export interface Context extends PartStates {
  readonly options: ReplicaOptions;
  readonly codec: EntryCodec;
  readonly calendar: Calendar;
  readonly meter: Meter | undefined;
  readonly genesis: Genesis;
  readonly raft: Raft;
  /** Replaced as a whole when a snapshot is installed. */
  lease: State;
  /** The Raft index up to which `lease` is applied. It equals the commit index after every step. */
  applied: number;
  appliedTerm: number;
  time: Time;
  lastTickAt: number | undefined;
  /** The effects of the current step. */
  out: Effect[];
  leadership: Leadership | undefined;
}

/** Carries out the effects of the Raft core, which may concern any part. */
export type RaftHandler = (context: Context, effects: readonly RaftEffect[]) => void;

/** Wraps a failure as the result of a call. */
export function failed(failure: Failure): { readonly type: 'failure'; readonly failure: Failure } {
  return { type: 'failure', failure };
}

type LogLevel = Extract<Effect, { type: 'log' }>['level'];

/** Emits a log line. */
export function log(context: Context, level: LogLevel, message: string, fields: LogFields = {}): void {
  context.out.push({ type: 'log', level, message, fields, detail: false });
}

/** Emits the result of a call of this node's client. */
export function sendResult(context: Context, id: CallId, result: CallResult): void {
  context.out.push({ type: 'answer', id, header: headerOf(context, result), result });
}

/** Returns the header for a result. A response carries the revision of the state that produced it. */
export function headerOf(context: Context, result: CallResult): Header {
  return headerAt(context, result.type === 'answer' ? result.revision : context.lease.revision);
}

/** Returns this node's header for `revision`. */
export function headerAt(context: Context, revision: Revision): Header {
  return {
    cluster: context.genesis.cluster,
    incarnation: context.genesis.incarnation,
    revision,
    node: context.options.self.node,
    leader: leaderOf(context.raft)?.node,
  };
}
