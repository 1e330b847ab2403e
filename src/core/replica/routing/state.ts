/** The calls that this node accepted from its clients. Their timeouts are derived on demand, as most end long before. */
import type { ForwardableCall } from '../../../base/api.js';
import { IntegerMap } from '../../../base/collections/integer-map.js';
import type { NodeId } from '../../../base/ids.js';
import {
  MAX_LONG_POLL_MS,
  MEMBER_CHANGE_POLL_MS,
  POLL_SHARE,
  RESPOND_BEFORE_DEADLINE_MS,
} from '../../../base/limits.js';
import type { LeaderRequest } from '../leader/state.js';
import { createTimerWheel, type Scheduled, type TimerWheel } from '../timer-wheel.js';
import type { CallId, CallResult, Principal } from '../types.js';

/**
 * The leader may keep a long poll open until {@link respondBy}, when other calls time out. Its response then still has
 * to reach this node. Such a call therefore times out later, by this fraction of the margin before its deadline.
 */
const LONG_POLL_MARGIN = 0.4;

/** A call that this node accepted from a client and has not responded to yet. This node need not be the leader. */
export interface ClientRequest extends Scheduled {
  readonly id: CallId;
  readonly principal: Principal;
  readonly call: ForwardableCall;
  /** The client gives up `timeoutMs` after this time. The functions below derive the call's timeouts from both. */
  readonly acceptedAt: number;
  readonly timeoutMs: number;
  /** The heap that the call takes, in bytes. */
  readonly footprint: number;
  /** Whether this poll may outlast half the TTL. See `extended-poll.ts`. */
  readonly isExtended: boolean;
  /** True once an earlier attempt may have reached a log. Every later failure then has the outcome `unknown`. */
  attempted: boolean;
  /** Where the call is. It is `new` only until it is first routed, in the step that accepts it. */
  at:
    | { readonly type: 'new' }
    | {
        readonly type: 'parked';
        readonly since: number;
        /** The earliest time at which it may be forwarded again. */
        readonly notBefore: number;
      }
    | { readonly type: 'forwarded'; readonly to: NodeId }
    | { readonly type: 'served'; readonly request: LeaderRequest };
}

/** The state of every member. */
export interface RoutingState {
  readonly calls: IntegerMap<ClientRequest>;
  readonly callsDue: TimerWheel<ClientRequest>;
  /** The number of `calls` that are parked until a leader is known. */
  parked: number;
  /** The results of leader requests that have not been returned to their origins yet. */
  readonly completed: { readonly request: LeaderRequest; readonly result: CallResult }[];
}

export function createState(): RoutingState {
  return { calls: new IntegerMap(), callsDue: createTimerWheel(), parked: 0, completed: [] };
}

/** Queues the result of a leader request. The router delivers it later in the same step. */
export function queueResult({ completed }: RoutingState, request: LeaderRequest, result: CallResult): void {
  completed.push({ request, result });
}

/** Whether a client still waits for a routed call. */
export function hasOpenCalls({ calls }: RoutingState): boolean {
  return calls.size > 0;
}

/** Returns the time at which the client gives up. */
export function clientDeadline({ acceptedAt, timeoutMs }: ClientRequest): number {
  return acceptedAt + timeoutMs;
}

/** Returns the timeout of a parked call. It is before the client's deadline, so that the response still arrives. */
export function respondBy(request: ClientRequest): number {
  return clientDeadline(request) - marginMs(request);
}

/** Returns the timeout while a leader has the call. For a long poll, it is slightly later than {@link respondBy}. */
export function giveUpAt(request: ClientRequest): number {
  const { type } = request.call;
  if (type !== 'acquire' && type !== 'changeMembers') return respondBy(request);
  return respondBy(request) + marginMs(request) * LONG_POLL_MARGIN;
}

/**
 * Returns the end of the long poll for a queued acquire or a membership change. Other calls have no long poll.
 * Forwarding the call again does not extend it.
 */
export function longPollUntil(request: ClientRequest): number {
  const { call, acceptedAt, timeoutMs } = request;
  if (call.type === 'changeMembers') return Math.min(acceptedAt + MEMBER_CHANGE_POLL_MS, respondBy(request));
  // From this time, the leader can tell how long the report of a close has been on its way.
  if (call.type === 'lifeline' && call.step === 'closed') return clientDeadline(request);
  if (call.type !== 'acquire') return acceptedAt;
  // A wait that fits into its call may have a client that calls only once.
  const latest = call.waitMs > timeoutMs ? acceptedAt + timeoutMs * POLL_SHARE : respondBy(request);
  const longestMs = request.isExtended ? MAX_LONG_POLL_MS : Math.min(call.ttlMs / 2, MAX_LONG_POLL_MS);
  return Math.min(acceptedAt + longestMs, latest);
}

function marginMs({ timeoutMs }: ClientRequest): number {
  return Math.min(RESPOND_BEFORE_DEADLINE_MS, timeoutMs / 4);
}
