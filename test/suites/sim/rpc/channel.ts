/** Chooses and assembles the channels of library clients and raw sessions. */
import type { NodeId } from '../../../../src/base/ids.js';
import type { Channel, OpenChannel } from '../../../../src/client/rpc/channel.js';
import { Connection } from '../../../../src/client/rpc/connection.js';
import type { EventLoop } from '../../../../src/client/rpc/event-loop.js';
import { PipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { ReconnectingChannel } from '../../../../src/client/rpc/reconnecting-channel.js';
import { endpointOf, openDirectChannel } from '../clients/channel.js';
import type { ChannelPorts } from '../clients/client-ports.js';
import { SimLink } from './link.js';
import { Recorder } from './recorder.js';

/** Returns the channel factory of one process. */
export function simChannels(ports: ChannelPorts): OpenChannel {
  return (endpoint) => openChannel(ports, endpoint.slice(0, endpoint.lastIndexOf(':')) as NodeId);
}

/** Opens the kind of channel that the run's parameters name. */
export function openChannel(ports: ChannelPorts, node: NodeId): Channel {
  return ports.parameters.pipeline ? openProductionChannel(ports, node) : openDirectChannel(ports, node);
}

function openProductionChannel(ports: ChannelPorts, node: NodeId): Channel {
  const { process } = ports;
  const loop: EventLoop = {
    nowMs: () => process.machine.monotonicMs,
    after: process.after.bind(process),
    afterIo: process.soon.bind(process),
  };
  const recorder = new Recorder(ports, node);
  let opened = 0;
  const open = (): Channel => {
    if (++opened > 1) recorder.reconnected();
    return new PipelineChannel(new Connection(endpointOf(node), loop, () => new SimLink(ports, node, recorder)));
  };
  const channel = new ReconnectingChannel(open, () => loop.nowMs());
  return {
    send: recorder.send.bind(recorder, channel),
    connectingPhase: channel.connectingPhase.bind(channel),
    close: channel.close.bind(channel),
  };
}
