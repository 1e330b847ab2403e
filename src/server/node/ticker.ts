/** The only timer that drives a replica. */
import type { Replica, SleepingReplica } from '../../core/replica/replica.js';
import type { Event } from '../../core/replica/types.js';

/** A tick that is later than this means that the event loop was busy or the process was paused. */
const LATE_MS = 50;
/** Node.js rounds timers to milliseconds, so one may fire this much before its time. */
const ROUNDING_MS = 1;

/** The dependencies of a ticker. */
export interface TickerPorts {
  /** Reads the monotonic clock, in milliseconds. */
  readonly now: () => number;
  readonly dispatch: (event: Event) => void;
  /** Estimates the number of the node's clients. */
  readonly clients: () => number;
  /** Reports how late the timer fired. */
  readonly fired: (lateMs: number) => void;
}

/** A running ticker. */
export interface Ticker {
  /** The replica for the executor to step. Each step tells the ticker when the next tick is needed. */
  readonly replica: Replica;
  readonly stop: () => void;
}

/**
 * Dispatches a tick every `tickMs`, and sleeps through the ticks for which `replica` has no work.
 *
 * Node.js runs due timers before it reads pending input. A late tick is therefore deferred until after the poll phase,
 * so that the node reads a heartbeat that is already in the socket before it starts an election.
 */
export function startTicker(replica: SleepingReplica, { now, dispatch, clients, fired }: TickerPorts): Ticker {
  const { context } = replica;
  const { tickMs } = context.options;
  let timer: NodeJS.Timeout | undefined;
  let dueAt = 0;
  let asleep = false;
  let stopped = false;

  function setTimer(at: number): void {
    if (stopped) return;
    clearTimeout(timer);
    dueAt = at;
    timer = setTimeout(fire, Math.max(0, Math.ceil(at - now())));
  }

  function fire(): void {
    const lateMs = Math.max(0, now() - dueAt);
    // The tick's step sets the next timer. Node.js would wake up for one that is set here, even after it is cleared.
    dueAt = now() + tickMs;
    fired(lateMs);
    const tick = { type: 'tick', clients: clients() } as const;
    if (lateMs > LATE_MS) setImmediate(dispatch, tick);
    else dispatch(tick);
  }

  const step: Replica['step'] = (time, events) => {
    if (asleep) replica.skipIdleTicks(time.nowMs);
    const effects = replica.step(time, events);
    const idleMs = replica.idleMs();
    const ticked = events.some(({ type }) => type === 'tick');
    if (asleep || idleMs > 0) {
      // A woken node resumes its own phase. Followers that wake together would otherwise campaign at the same instant.
      const nextTickMs = (context.lastTickAt ?? time.nowMs) + tickMs - time.nowMs;
      // The time counts from the start of the step, so that a slow step does not postpone the tick.
      const at = time.nowMs + Math.max(idleMs, nextTickMs, 0) + ROUNDING_MS;
      // Only a tick postpones the timer. A steady stream of other events could otherwise prevent all ticks.
      if (at < dueAt - ROUNDING_MS || ticked) setTimer(at);
    } else if (ticked) setTimer(dueAt);
    asleep = idleMs > 0;
    return effects;
  };

  setTimer(now() + tickMs);
  return {
    replica: { context, step },
    stop() {
      stopped = true;
      clearTimeout(timer);
    },
  };
}
