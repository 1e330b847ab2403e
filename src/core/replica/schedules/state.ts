/** The leader's timers for the schedules. The schedules themselves are replicated. */
import type { Domain } from '../../../base/ids.js';
import type { RunEnd } from '../../../base/schedules.js';
import { createTimerWheel, type Scheduled, type TimerWheel } from '../timer-wheel.js';

/** When the leader next looks at one schedule. Times are monotonic milliseconds. */
export interface ScheduleTimer extends Scheduled {
  readonly domain: Domain;
  /** The last failure that this leader has seen, and the time at which its delay ends. */
  retry: { readonly after: RunEnd; readonly at: number } | undefined;
  /** The terms stay until this time, because a replica that names them has just ended a run and is about to queue again. */
  keepsTermsUntil: number;
}

/** The state of one leader term. */
export interface SchedulesLeaderState {
  readonly timers: Map<Domain, ScheduleTimer>;
  readonly due: TimerWheel<ScheduleTimer>;
  /** The wall clock minus the monotonic clock, when the timers were last set. Undefined before the first scan. */
  offsetMs: number | undefined;
  /** The schedules whose timers are still to be set for that offset. */
  unscanned: Iterator<Domain> | undefined;
}

export function createLeaderState(): SchedulesLeaderState {
  return { timers: new Map(), due: createTimerWheel(), offsetMs: undefined, unscanned: undefined };
}
