/** The times of the minimum holds and the cool-downs. */
import { StringMap } from '../../../base/collections/string-map.js';
import type { Domain } from '../../../base/ids.js';
import type { Steps } from '../../../base/steps.js';
import { coolDowns, liveLeases } from '../../lease/lookup.js';
import type { State } from '../../lease/state.js';
import type { CoolDown } from '../../lease/types.js';
import { createTimerWheel, type Scheduled, type TimerWheel } from '../timer-wheel.js';

/** The leader's timer for one cool-down. It leaves the timer wheel when its EndCoolDown is proposed. */
export interface CoolDownTimer extends Scheduled {
  readonly coolDown: CoolDown;
  readonly until: number;
}

/** The state of every member. */
export interface HoldsState {
  /** The start of each minimum hold and cool-down, in milliseconds after `originMs`; see `elapsed.ts`. */
  readonly starts: StringMap<Domain, number>;
  /** The time at which this process applied the first entry after its snapshot. The snapshot's holds go on from then. */
  originMs: number | undefined;
}

/** The cost of looking at one lease or cool-down, and of noting a start, in approximate microseconds. */
const VISIT_COST = 0.5;
const NOTE_COST = 2;

/** Finds the holds of a loaded snapshot. */
export function* loadHolds(lease: State): Steps<HoldsState> {
  const starts = new StringMap<Domain, number>();
  for (const { domain, heldMs = 0 } of coolDowns(lease)) {
    starts.set(domain, -heldMs);
    yield VISIT_COST + NOTE_COST;
  }
  for (const { domain, minHoldMs, heldMs = 0 } of liveLeases(lease)) {
    if (minHoldMs !== undefined) starts.set(domain, -heldMs);
    yield minHoldMs === undefined ? VISIT_COST : VISIT_COST + NOTE_COST;
  }
  return { starts, originMs: undefined };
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
