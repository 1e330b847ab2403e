import type { NodeId } from '../../../src/base/ids.js';
import { lastPosition } from '../../../src/core/raft/log.js';
import { outranks } from '../../../src/core/raft/replacement.js';
import type { Event } from '../../../src/core/replica/types.js';
import { PeerTransport, type Transport } from '../../../src/server/transport/transport.js';
import type { Machine } from './machine.js';
import type { SimNetwork } from './network/network.js';
import { simPlatform } from './network/platform.js';
import type { ProcessState } from './process.js';

/** Starts the production transport of a process on the simulated network, wired as in `src/server/node/node.ts`. */
export function openPeerPort(
  network: SimNetwork,
  { node, machine }: { readonly node: NodeId; readonly machine: Machine },
  state: Omit<ProcessState, 'run' | 'processor' | 'buffered'>,
  dispatch: (event: Event) => void,
  echoTimeoutMs = 1_000,
): Transport {
  const { runtime, parameters } = network.wire;
  const process = network.attach(node, state.boot, dispatch);
  if (state.paused) process.pause();
  const unexpected = (): never => {
    throw new Error(`the transport of ${node} used a part of the node that is not running`);
  };
  const transport = new PeerTransport(simPlatform(network, process, machine), {
    node,
    listener: (event) => {
      if (event.type === 'chunksEnded') runtime.coverage.count('snapshot transfer broken off');
      if (event.type === 'snapshotSent') runtime.coverage.count(`snapshot transfer ${event.ok ? 'done' : 'failed'}`);
      dispatch(event);
    },
    onForm: (request) => state.bootstrap?.respond(request) ?? unexpected(),
    onStranger: (hello) => state.bootstrap?.dialled(hello),
    onRejected: (peer) => state.bootstrap?.rejectedBy(peer),
    reporter: {
      status: unexpected,
      hash: unexpected,
      history: unexpected,
      historyBlock: unexpected,
      diverged: unexpected,
    },
    outranks: (caller, admitted) =>
      state.running !== undefined && outranks(state.running.replica.context.raft, caller, admitted),
    lastPosition: () => state.running && lastPosition(state.running.replica.context.raft.log),
    lastCallAt: () => state.lastCallAt,
    echoTimeoutMs,
    openSnapshot() {
      const reader = state.store?.openSnapshot() ?? unexpected();
      // The disk also completes the reads of a paused process, whose transfer must not continue.
      return {
        next: (maxBytes) => reader.next(Math.min(maxBytes, parameters.chunkBytes)).finally(() => process.running()),
        close: () => reader.close().finally(() => process.running()),
      };
    },
    log: () => undefined,
  });
  transport.listen().catch(network.raise);
  return transport;
}
