/** The times of the minimum holds and the cool-downs. */
import { StringMap } from '../../base/collections/string-map.js';
import type { Domain } from '../../base/ids.js';
import type { CoolDown } from '../../lease/types.js';
import { createTimerWheel, type Scheduled, type TimerWheel } from '../timer-wheel.js';

/** The leader's timer for one cool-down. It leaves the timer wheel when its EndCoolDown is proposed. */
export interface CoolDownTimer extends Scheduled {
  readonly coolDown: CoolDown;
  readonly until: number;
}

/** The state of every member. */
export interface HoldsState {
  /** The start of each minimum hold and cool-down; see `elapsed.ts`. Undefined until an entry follows the snapshot. */
  starts: StringMap<Domain, number> | undefined;
}

export function createState(): HoldsState {
  return { starts: undefined };
}

/** The state of one leader term. */
export interface HoldsLeaderState {
  /** The cool-down timers, by domain or slot. */
  readonly coolDownTimers: StringMap<Domain, CoolDownTimer>;
  readonly coolDownsDue: TimerWheel<CoolDownTimer>;
  /** The inherited cool-downs that have no timer yet; undefined once all have one. */
  inheritedCoolDowns: Iterator<CoolDown> | undefined;
  /** The scan for holds that need a checkpoint: its start, and the domains that it has not visited yet. */
  readonly scan: { dueAt: number; domains: Iterator<Domain> | undefined };
}

export function createLeaderState(): HoldsLeaderState {
  return {
    coolDownTimers: new StringMap(),
    coolDownsDue: createTimerWheel(),
    inheritedCoolDowns: undefined,
    scan: { dueAt: 0, domains: undefined },
  };
}
