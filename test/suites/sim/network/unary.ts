import { status } from '@grpc/grpc-js';
import { asBuffer } from '../../../../src/server/transport/channel.js';
import type { UnaryCallback, UnaryRequest } from '../../../../src/server/transport/platform.js';
import type { SimNetwork } from './network.js';
import type { SimProcess } from './process.js';
import { Pipe } from './wire.js';

/** Makes a unary call on a connection of its own. Returns a function that cancels the call. */
export function call(network: SimNetwork, caller: SimProcess, request: UnaryRequest, done: UnaryCallback): () => void {
  const { wire, callEpoch } = network;
  const { trace } = wire.runtime;
  const { peer, method, bytes, timeoutMs } = request;
  const [from, to] = [caller.node, peer.node];
  const there = new Pipe(wire, from, to, 'bootstrap');
  const back = new Pipe(wire, to, from, 'bootstrap');
  let finished = false;
  const finish = (code: status, response?: Buffer): void => {
    if (finished) return;
    finished = true;
    cancelTimer();
    there.close();
    back.close();
    caller.run(() => {
      done(code === status.OK ? null : { code, details: status[code] }, response);
    });
  };
  const cancelTimer = wire.runtime.scheduler.after(timeoutMs, () => {
    finish(status.DEADLINE_EXCEEDED);
  });
  const reply = (code: status, response?: Buffer): void => {
    back.send(() => {
      trace(`${to}>${from} ${method} ${status[code]}`);
      finish(code, response);
    });
  };
  const arrived = (): void => {
    trace(`${from}>${to} ${method} request`);
    const target = network.listenerAt(to);
    const service = target?.service;
    if (target === undefined || service === undefined || network.callEpoch !== callEpoch) {
      reply(status.UNAVAILABLE);
      return;
    }
    target.run(() => {
      // No simulated request deserves a rejection.
      service.respond(method, bytes, undefined).then((response) => {
        if (target.alive) reply(status.OK, asBuffer(response));
      }, network.raise);
    });
  };
  network.tryConnect(from, to, (result) => {
    if (result === 'refused') finish(status.UNAVAILABLE);
    else there.send(arrived);
  });
  return () => {
    finish(status.CANCELLED);
  };
}
