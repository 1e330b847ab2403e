import type { Channel, OpenChannel } from '../../../src/client/rpc/channel.js';
import { Endpoint } from '../../../src/client/rpc/endpoint.js';
import { Liveness } from '../../../src/client/rpc/liveness.js';

/** Returns an endpoint outside any client, as a channel that replaces its silent connections. */
export function loneEndpoint(address: string, open: OpenChannel, nowMs = (): number => performance.now()): Channel {
  const timers = { set: onlyForAttempts };
  return new Endpoint(address, {
    open,
    canReroute: true,
    nowMs,
    timers,
    liveness: new Liveness([address], timers, onlyForAttempts),
  });
}

function onlyForAttempts(): never {
  throw new Error('a lone endpoint has no timers and no liveness checks');
}
