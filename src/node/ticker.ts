/** The only timer that drives a replica. */
import type { Event } from '../replica/types.js';

/** A tick that is later than this means that the event loop was busy or the process was paused. */
const LATE_MS = 50;

/**
 * Dispatches a tick every `everyMs`, and returns a function that stops the timer. Node.js runs due timers before it
 * reads pending input. A late tick is therefore deferred until after the poll phase, so that the node reads a heartbeat
 * that is already in the socket before it starts an election.
 */
export function startTicker(everyMs: number, now: () => number, dispatch: (event: Event) => void): () => void {
  let last = now();
  const timer = setInterval(() => {
    const late = now() - last > everyMs + LATE_MS;
    last = now();
    if (late) setImmediate(dispatch, { type: 'tick' });
    else dispatch({ type: 'tick' });
  }, everyMs);
  return () => {
    clearInterval(timer);
  };
}
