/**
 * Sends the clients of a stopping node away, a few at a time. The node serves each until its turn, so the other nodes get
 * the handshakes over some seconds, and not in one burst.
 */
import { failure, type Failure } from '../../base/errors.js';
import type { IncomingCall } from './call.js';
import type { Clock } from './clock.js';

/** The error of a long poll or a stream whose connection has had its turn. */
const DISMISSED = failure('SHUTTING_DOWN', 'this node is stopping; retry the call on another node');

/** The dismissal takes this share of the fleet's pace, which is 2 ms for each client. A TLS handshake costs about that. */
const PACE_SHARE = 1 / 4;
/** Docker kills a container 10 s after SIGTERM, and the rest of a shutdown can take 3 s. */
const MAX_DISMISSAL_MS = 5_000;
const BATCH_MS = 50;

/** Calls `end` if the connection of `call` has its turn while the call is open. */
export function whenDismissed(call: IncomingCall, end: (error: Failure) => void): void {
  const unsubscribe = call.account?.connection.onDismissal(() => {
    end(DISMISSED);
  });
  if (unsubscribe !== undefined) call.onClose(unsubscribe);
}

/** Dismisses all `connections` in batches of equal size, and then calls `done`. */
export function dismissGradually(
  connections: readonly { dismiss(): void }[],
  paceMs: number,
  clock: Clock,
  done: () => void,
): void {
  const durationMs = Math.min(paceMs * PACE_SHARE, MAX_DISMISSAL_MS);
  const startMs = clock.nowMs();
  let dismissed = 0;
  const nextBatch = (): void => {
    // The clock decides, so that late timers on a slow host do not prolong the shutdown.
    const share = Math.min(1, (clock.nowMs() - startMs + BATCH_MS) / durationMs);
    const due = Math.ceil(share * connections.length);
    for (const connection of connections.slice(dismissed, due)) connection.dismiss();
    dismissed = due;
    if (dismissed === connections.length) done();
    else clock.after(BATCH_MS, nextBatch);
  };
  nextBatch();
}
