/** The simulated `src/transport/bootstrap.ts`. Each bootstrap request uses its own connection. */
import type { NodeId } from '../../../src/base/ids.js';
import type { FormRequest, FormResponse } from '../../../src/replica/types.js';
import type { BootstrapEndpoint } from '../ports.js';
import type { Network } from './dialling.js';
import { Pipe } from './wire.js';

/** One bootstrap request. */
export interface FormCall {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly request: FormRequest;
  readonly timeoutMs: number;
  /** Is called at most once, with undefined if the connection fails or the request times out. */
  readonly done: (response: FormResponse | undefined) => void;
  /** Returns the endpoint that is listening at `to` now. */
  readonly listener: () => BootstrapEndpoint | undefined;
}

/** Sends a bootstrap request. Returns a function that cancels it, after which `done` is not called. */
export function ask(network: Network, { from, to, request, timeoutMs, done, listener }: FormCall): () => void {
  const { wire, codec } = network;
  const { scheduler, coverage, trace } = wire.runtime;
  const there = new Pipe(wire, from, to, 'bootstrap');
  const back = new Pipe(wire, to, from, 'bootstrap');
  let finished = false;
  const finish = (response: FormResponse | undefined, notify = true): void => {
    if (finished) return;
    finished = true;
    cancelTimer();
    there.close();
    back.close();
    if (notify) done(response);
  };
  const cancelTimer = scheduler.after(timeoutMs, () => {
    coverage.count('forming ask timed out');
    finish(undefined);
  });
  const packed = codec.formRequest(request);
  network.tryConnect(from, to, (connectResult) => {
    if (finished) return;
    if (connectResult === 'refused') {
      coverage.count('forming ask refused');
      finish(undefined);
      return;
    }
    there.send(() => {
      const endpoint = listener();
      trace(`${from}>${to} form ask`);
      // The listener has gone since the connect, so the connection is reset.
      if (endpoint === undefined) {
        back.send(() => {
          finish(undefined);
        });
        return;
      }
      endpoint.answer(packed(), (response) => {
        // A process that has ended cannot respond.
        if (listener() !== endpoint) return;
        const packedResponse = codec.formResponse(response);
        back.send(() => {
          if (finished) return;
          trace(`${to}>${from} form answer`);
          finish(packedResponse());
        });
      });
    });
  });
  return () => {
    finish(undefined, false);
  };
}
