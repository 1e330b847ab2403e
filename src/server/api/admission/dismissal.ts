/**
 * Sends the clients of a stopping node away, a few at a time. The node serves each until its turn, so the other nodes get
 * the handshakes over some seconds, and not in one burst.
 */
import type { Clock } from './clock.js';

/** The pause after each connection. A holder reconnects soon, whereas waiters add their own random delay. */
const HOLDER_MS = 5;
const OTHER_MS = 1;
/** The shipped units and manifests kill a node 30 s or more after SIGTERM. */
const MAX_DISMISSAL_MS = 15_000;
/** With TLS, the pauses are up to this many times as long, because each handshake costs the other nodes more. */
const TLS_SLOWDOWN = 4;
/** A slowed dismissal aims to end by then, because the connections that are left at the time limit close together. */
const SLOWED_DISMISSAL_MS = MAX_DISMISSAL_MS - 1_000;
const BATCH_MS = 50;
/** A node that has fallen behind catches up only this much. Closing connections must not delay the calls of the others. */
const MAX_BATCH_MS = 200;

interface Dismissible {
  dismiss(): void;
}

interface Clients {
  readonly holders: readonly Dismissible[];
  readonly others: readonly Dismissible[];
  readonly usesTls: boolean;
}

/**
 * Dismisses the connections, and calls `done` after the last one or at the time limit. A holder must reconnect within its
 * TTL, so its handshake must not queue behind those of the others.
 */
export function dismissGradually(clients: Clients, clock: Clock, done: () => void): void {
  const { holders, others } = clients;
  const slowdown = slowdownFor(clients);
  const connections = [...holders, ...others];
  const startMs = clock.nowMs();
  let next = 0;
  let nextAtMs = startMs;
  const dismissDue = (): void => {
    const nowMs = clock.nowMs();
    nextAtMs = Math.max(nextAtMs, nowMs - MAX_BATCH_MS);
    for (; next < connections.length && nextAtMs <= nowMs; next++) {
      connections[next]?.dismiss();
      nextAtMs += slowdown * (next < holders.length ? HOLDER_MS : OTHER_MS);
    }
    if (next === connections.length || nowMs - startMs >= MAX_DISMISSAL_MS) done();
    else clock.after(BATCH_MS, dismissDue);
  };
  dismissDue();
}

function slowdownFor({ holders, others, usesTls }: Clients): number {
  if (!usesTls) return 1;
  const plainMs = holders.length * HOLDER_MS + others.length * OTHER_MS;
  const affordable = Math.max(1, SLOWED_DISMISSAL_MS / plainMs);
  return Math.min(TLS_SLOWDOWN, affordable);
}
