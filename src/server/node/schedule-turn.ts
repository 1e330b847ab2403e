/**
 * Schedules the replica's turns. Node.js accepts one connection per iteration of its event loop. If each iteration also ran
 * the replica and wrote to the peers, that work would limit the rate of handshakes on a slow host.
 */

/** A turn waits for at most this many milliseconds, which is well below the interval of the heartbeats. */
const MAX_WAIT_MS = 40;

/** Returns a `setImmediate` that waits for as long as each iteration accepts a connection. `accepted` counts them. */
export function yieldingToAccepts(accepted: () => number, nowMs: () => number): (turn: () => void) => void {
  let seen = accepted();
  const runOrWait = (turn: () => void, untilMs?: number): void => {
    const hasAccepted = accepted() > seen;
    seen = accepted();
    if (hasAccepted && nowMs() < (untilMs ?? Infinity)) setImmediate(runOrWait, turn, untilMs ?? nowMs() + MAX_WAIT_MS);
    else turn();
  };
  return (turn) => {
    setImmediate(runOrWait, turn);
  };
}
