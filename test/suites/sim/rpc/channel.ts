/** Chooses and assembles the channels of library clients and raw sessions. */
import type { NodeId } from '../../../../src/base/ids.js';
import type { Channel, Dialing, OpenChannel } from '../../../../src/client/rpc/channel.js';
import { Connection } from '../../../../src/client/rpc/connection.js';
import type { EventLoop } from '../../../../src/client/rpc/event-loop.js';
import { PipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { loneEndpoint } from '../../../client/rpc/lone-endpoint.js';
import { endpointOf, openDirectChannel } from '../clients/channel.js';
import type { ChannelPorts } from '../clients/client-ports.js';
import { SimLink } from './link.js';
import { Recorder } from './recorder.js';

/** Returns the channel factory of one client, for the kind of channel that the run's parameters name. */
export function simChannels(ports: ChannelPorts): OpenChannel {
  const channelsTo = ports.parameters.pipeline ? productionChannels : directChannels;
  const factories = new Map<string, (dialing?: Dialing) => Channel>();
  return (endpoint, dialing) => {
    const node = endpoint.slice(0, endpoint.lastIndexOf(':')) as NodeId;
    const open: (dialing?: Dialing) => Channel = factories.get(endpoint) ?? channelsTo(ports, node);
    factories.set(endpoint, open);
    return open(dialing);
  };
}

/** Opens an endpoint for a raw session. */
export function openChannel(ports: ChannelPorts, node: NodeId): Channel {
  return loneEndpoint(endpointOf(node), simChannels(ports), () => ports.process.machine.monotonicMs);
}

/** Direct calls share no connection that could fall silent, so a replacement continues the same channel. */
function directChannels(ports: ChannelPorts, node: NodeId): () => Channel {
  const channel = openDirectChannel(ports, node);
  let users = 0;
  return () => {
    users++;
    return {
      send: channel.send.bind(channel),
      close() {
        if (--users === 0) channel.close();
      },
    };
  };
}

function productionChannels(ports: ChannelPorts, node: NodeId): (dialing?: Dialing) => Channel {
  const { process } = ports;
  const loop: EventLoop = {
    nowMs: () => process.machine.monotonicMs,
    after: process.after.bind(process),
    afterIo: process.soon.bind(process),
  };
  let opened = 0;
  return (dialing) => {
    if (++opened > 1) ports.runtime.coverage.count('silent connection replaced');
    // A call may overtake an equal one that is still unwritten on the replaced channel, so the two share no recorder.
    const recorder = new Recorder(ports, node);
    const channel = new PipelineChannel(
      new Connection(endpointOf(node), loop, () => new SimLink(ports, node, recorder), dialing?.keepsHandshake),
    );
    return {
      send: recorder.send.bind(recorder, channel),
      connectingPhase: channel.connectingPhase.bind(channel),
      close: channel.close.bind(channel),
    };
  };
}
