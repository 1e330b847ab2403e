import type { Platform } from '../../../../src/server/transport/platform.js';
import { PROBE_TIMEOUT_MS } from '../../../../src/server/transport/probe.js';
import type { Machine } from '../machine.js';
import { SimClientStream } from './grpc-streams.js';
import type { SimNetwork } from './network.js';
import type { SimProcess } from './process.js';
import { call } from './unary.js';

/** Returns the connections and timers on which `process` runs the production transport. Addresses are ignored. */
export function simPlatform(network: SimNetwork, process: SimProcess, machine: Machine): Platform {
  return {
    usesTls: false,
    queueLimits: { count: network.wire.parameters.room, windowBytes: 1 },
    nowMs: () => machine.monotonicMs,
    unixMs: () => Math.floor(machine.wallMs),
    after: (ms, fire) => process.after(ms, fire),
    createListener: (service) => ({
      listen() {
        process.service = service;
        return Promise.resolve(0);
      },
      protect: () => () => undefined,
      close() {
        process.service = undefined;
        return Promise.resolve();
      },
    }),
    dial({ node }, kind) {
      const stream = new SimClientStream(network, process, node, kind);
      return { stream, connection: { close: stream.cancel.bind(stream) } };
    },
    call: (request, done) => call(network, process, request, done),
    probe({ node }, done) {
      let finished = false;
      const cancel = (): void => {
        finished = true;
        cancelTimer();
      };
      const finish = (outcome: 'refused' | 'other'): void => {
        if (finished) return;
        cancel();
        network.wire.runtime.coverage.count(`probe ${outcome}`);
        done(outcome);
      };
      const cancelTimer = process.after(PROBE_TIMEOUT_MS, () => {
        finish('other');
      });
      network.tryConnect(process.node, node, (result) => {
        process.run(() => {
          finish(result === 'refused' ? 'refused' : 'other');
        });
      });
      return { cancel };
    },
  };
}
