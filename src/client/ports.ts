/** Builds the parts through which the client and the command line reach a cluster. */
import { Timeline } from './clock.js';
import type { ClientSettings } from './options.js';
import type { OpenChannel } from './rpc/channel.js';
import { Transport } from './rpc/retry.js';
import type { Runtime } from './runtime.js';
import type { OpenWatch } from './watch/channel.js';
import type { ObservePorts } from './watch/observe.js';

/** Creates the transport for calls and the ports for `observe`, on one timeline. `closed` ends all observers. */
export function createPorts(
  { endpoints, callTimeoutMs }: Pick<ClientSettings, 'endpoints' | 'callTimeoutMs'>,
  runtime: Runtime,
  open: OpenChannel,
  openWatch: OpenWatch,
  closed: AbortSignal,
): { readonly timeline: Timeline; readonly transport: Transport; readonly observePorts: ObservePorts } {
  const timeline = new Timeline(runtime.clocks);
  const transport = new Transport(endpoints, {
    timeline,
    timers: runtime.timers,
    random: () => runtime.random(),
    open,
  });
  const { liveness } = transport;
  return {
    timeline,
    transport,
    observePorts: { endpoints, open: openWatch, liveness, timeline, runtime, giveUpMs: callTimeoutMs, closed },
  };
}
