/** The leader's records of the waiters. The queues themselves are replicated. */
import { StringMap } from '../../../base/collections/string-map.js';
import type { Domain, RequestId } from '../../../base/ids.js';
import type { Queue } from '../../lease/queue.js';
import type { Waiter } from '../../lease/types.js';
import type { LeaderRequest } from '../leader/state.js';
import { createTimerWheel, type Scheduled, type TimerWheel } from '../timer-wheel.js';

/** The leader's record of one waiter. `dueAt` is the next end of a long poll, of its wait or of its grace period. */
export interface TrackedWaiter extends Scheduled {
  readonly waiter: Waiter;
  /** Its open long polls. Retries through different nodes can overlap, so there may be several. */
  readonly calls: Set<LeaderRequest>;
  /** The start of its grace period. It is meaningful only while `calls` is empty. */
  silentSince: number;
  /** False for an inherited waiter until one of its calls ends at this leader. */
  seen: boolean;
  /** The time at which its `waitMs` runs out, or `Infinity` after a call with `waitForever`. */
  waitUntil: number;
  /** The long poll that was proposed as an Acquire because the domain is free. */
  offered: LeaderRequest | undefined;
  /** Set while its EndWait is in flight. `timedOut` says that `waitMs` ran out; `waiting` holds the deferred calls. */
  ending: { readonly timedOut: boolean; readonly waiting: (() => void)[] } | undefined;
}

/** The queues that a new leader inherited. */
interface InheritedWaiters {
  /** A live iterator, so it may also return queues created since. */
  readonly queues: Iterator<readonly [Domain, Readonly<Queue>]>;
  /** The time at which the leader became ready. Inherited waits and grace periods count from it. */
  readonly from: number;
}

/** The leader's state for all waiters. */
export interface WaitersLeaderState {
  readonly tracked: StringMap<RequestId, TrackedWaiter>;
  /** The inherited waiters that are not tracked yet; undefined once all are. */
  found: InheritedWaiters | undefined;
  readonly due: TimerWheel<TrackedWaiter>;
  /** By name, the maximum number of domains or slots that the entries in flight may free. */
  readonly freeing: StringMap<Domain, number>;
  /** The domains and semaphores for which `offer` in `waiters/queue.ts` has to run again. */
  readonly unoffered: Set<Domain>;
  offeredAgainAt: number;
}

export function createLeaderState(): WaitersLeaderState {
  return {
    tracked: new StringMap(),
    found: undefined,
    due: createTimerWheel(),
    freeing: new StringMap(),
    unoffered: new Set(),
    offeredAgainAt: 0,
  };
}
