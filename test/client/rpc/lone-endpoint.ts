import type { Channel, OpenChannel } from '../../../src/client/rpc/channel.js';
import { ConnectionPolicy } from '../../../src/client/rpc/connection-policy.js';
import { Endpoint } from '../../../src/client/rpc/endpoint.js';
import { Liveness } from '../../../src/client/rpc/liveness.js';
import { GRPC_JS } from '../../../src/client/rpc/retry.js';

/** Returns an endpoint outside any client, as a channel that replaces its silent connections. */
export function loneEndpoint(
  address: string,
  open: OpenChannel,
  nowMs = (): number => performance.now(),
  policy = new ConnectionPolicy(1, GRPC_JS, () => 0),
): Channel {
  const timers = { set: onlyForAttempts };
  const liveness = new Liveness([address], policy, timers, onlyForAttempts);
  return new Endpoint(address, 0, { open, nowMs, timers, policy, liveness });
}

function onlyForAttempts(): never {
  throw new Error('a lone endpoint has no timers and no liveness checks');
}
