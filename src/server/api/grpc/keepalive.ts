/**
 * Finds clients that have vanished without closing their connection. The keepalive of grpc-js would ping every connection,
 * even one that has just carried a call. In an idle fleet, those pings would be as many as the calls.
 */
import type { Http2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { Clock } from '../admission/clock.js';

/** With few clients, a silent connection gets a ping within two such periods, and is closed after a third. */
const MIN_PERIOD_MS = 5_000;

/** The node's timers, and the pace of its clients in milliseconds. */
export interface Pacing {
  readonly clock: Pick<Clock, 'after'>;
  readonly fleetPace: { readonly ms: number };
}

/** Pings `session` after a period in which `socket` has received nothing, and destroys it after a second such period. */
export function keepAlive(session: Http2Session, socket: Socket, { clock, fleetPace }: Pacing): void {
  let [bytesRead, wasSilent] = [socket.bytesRead, false];
  let cancel: () => void;
  const wait = (): void => {
    // A large fleet calls more rarely and responds later. To close its connections would add handshakes to the load.
    cancel = clock.after(Math.max(MIN_PERIOD_MS, fleetPace.ms), check);
  };
  const check = (): void => {
    if (session.destroyed) return;
    const isSilent = socket.bytesRead === bytesRead;
    if (isSilent && wasSilent) {
      session.destroy();
      return;
    }
    // The response counts like any other bytes.
    if (isSilent) session.ping(() => undefined);
    [bytesRead, wasSilent] = [socket.bytesRead, isSilent];
    wait();
  };
  session.once('close', () => {
    cancel();
  });
  wait();
}
