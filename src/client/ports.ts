/** Builds the parts through which the client and the command line reach a cluster. */
import type { Header } from '../base/api.js';
import { Timeline } from './clock.js';
import type { OpenLifeline } from './lifeline/attempts.js';
import type { ClientSettings } from './options.js';
import { streamsAfterToken } from './rpc/authentication.js';
import type { EndpointOptions } from './rpc/endpoint.js';
import { Transport } from './rpc/retry.js';
import type { Runtime } from './runtime.js';
import type { OpenStream, OpenWatch } from './watch/channel.js';
import type { ObservePorts } from './watch/observe.js';

/** How a client reaches its nodes. Tests and the simulator supply their own. */
export interface Network extends EndpointOptions {
  readonly openWatch: OpenWatch;
  /** Only `crashGraceMs` needs it. */
  readonly openLifeline?: OpenLifeline;
}

interface Ports {
  readonly timeline: Timeline;
  readonly transport: Transport;
  readonly observePorts: ObservePorts;
  readonly openLifeline: OpenLifeline | undefined;
}

/** Creates the transport for calls and the ports for `observe`, on one timeline. `closed` ends all observers. */
export function createPorts(
  { endpoints, callTimeoutMs }: Pick<ClientSettings, 'endpoints' | 'callTimeoutMs'>,
  runtime: Runtime,
  network: Network,
  closed: AbortSignal,
): Ports {
  const timeline = new Timeline(runtime.clocks);
  const transport = new Transport(endpoints, {
    ...network,
    timeline,
    timers: runtime.timers,
    random: () => runtime.random(),
  });
  const { liveness } = transport;
  const openWatch = withPreconditions(network, network.openWatch);
  return {
    timeline,
    transport,
    observePorts: { endpoints, open: openWatch, liveness, timeline, runtime, giveUpMs: callTimeoutMs, closed },
    openLifeline: network.openLifeline && withPreconditions(network, network.openLifeline),
  };
}

/** A stream has a connection of its own. Like a call, it needs a bearer token and must stay with the client's cluster. */
function withPreconditions<C, M extends { readonly header: Header }>(
  { tokens, cluster }: Network,
  open: OpenStream<C, M>,
): OpenStream<C, M> {
  const inOwnCluster = cluster?.streams(open) ?? open;
  return tokens === undefined ? inOwnCluster : streamsAfterToken(tokens, inOwnCluster);
}
